"""A result does not tell where it was filmed, and keeps what is harmless."""

import io
from fractions import Fraction

import av
import pytest
from PIL import ExifTags, Image

from tests.media.test_footage import clip
from vidgen.media.anonymity import anonymized, retouched
from vidgen.media.frames import open_source, write_edited
from vidgen.media.positions import states_position

POSITIONS = [
    "GPS (2.2945, 48.8584, 19)",
    "[latitude: 48.8] [longitude: 2.2]",
    "+48.85+002.29/",
    "48,8584 2,2945",
    "$GPRMC,123519,A,4851.504,N,00217.670,E",
    "48°51'30\"N 2°17'40\"E",
    "N48 51 30 E2 17 40",
    "48 51 30 N, 2 17 40 E",
    "8FW4V75V+8Q",
    "48.85, 2.29",
    'exif:GPSLatitude="48,51.504N"',
    "Shot at -33.857, 151.215",
    '<trkpt lat="48.8584" lon="2.2945">',
    "48°51'30\"N".encode("cp1252"),
    "lat 48.8584".encode("utf-16"),
]


@pytest.mark.parametrize("text", POSITIONS)
def test_coordinates_are_recognized_in_their_usual_notations(text):
    assert states_position(text)


@pytest.mark.parametrize(
    "text",
    [
        "Take 3",
        "F/2.8, ISO 100, H 30.1m",
        "2024-05-06T07:08:09.000000Z",
        "It is 20°C, 1,000 feet up",
        "Heute kamen 3.000 Besucher.",
        "1.500, 2.000 oder 2.250 Euro",
        "Pi is 3.14159.",
        "S01 E02",
        "a 180° Spin",
        "od lat 90. XX wieku",
        "It costs 12.50, 13.99 with tax.",
    ],
)
def test_other_numbers_are_no_position(text):
    assert not states_position(text)


def subtitles(out, *lines):
    cues = b"".join(b"%d\n00:00:00,%d00 --> 00:00:00,%d90\n%s\n\n" % (n + 1, n, n, line) for n, line in enumerate(lines))
    with av.open(io.BytesIO(cues), format="srt") as text:
        stream, packets = out.add_stream_from_template(text.streams[0]), [packet for packet in text.demux() if packet.size]
    for packet in packets:
        packet.stream = stream
    return packets


def from_a_drone(out):
    out.metadata.update(title="Take 3", genre="Travel", comment="lat 48.8584 lon 2.2945", flight_log="NDguODU4NA==")
    out.set_chapters([{"id": 1, "start": 0, "end": 200, "time_base": Fraction(1, 1000), "metadata": {"title": "48.8584 N"}}])
    packets = subtitles(out, b"ISO 100, GPS (2.2945, 48.8584, 19)") + subtitles(out, b"Hello", b"3.000 Besucher")
    packets[-1].stream.metadata["title"] = "at 48.8584"
    return packets


def rewritten(tmp_path, add, name="b.mkv", mark=lambda source: source):
    source = open_source(clip(tmp_path / "a.mkv", codec="ffv1", layout="yuv420p", count=9, add=add))
    write_edited(mark(source), (frame.pixels for frame in source), tmp_path / name)
    return (tmp_path / name).read_bytes()


@pytest.mark.parametrize("name", ["b.mkv", "b.mp4"])
@pytest.mark.parametrize("mark", [anonymized, retouched])
def test_a_result_loses_the_position_in_tags_chapters_and_subtitles_and_keeps_the_rest(tmp_path, caplog, name, mark):
    content = rewritten(tmp_path, from_a_drone, name, mark)
    assert b"48.8584" not in content
    assert all(text in content for text in (b"Take 3", b"Travel", b"Hello", b"3.000 Besucher"))
    assert (b"NDguODU4NA" in content) == ("camera tags" not in caplog.text) == (mark is retouched)
    assert "location" in caplog.text


def test_one_subtitle_with_a_position_goes_and_its_track_stays(tmp_path):
    content = rewritten(tmp_path, lambda out: subtitles(out, b"Where are we?", b"At 48.8584, 2.2945.", b"Thanks."))
    assert [text in content for text in (b"Where are we?", b"48.8584", b"Thanks.")] == [True, False, True]


def test_the_digits_of_the_location_are_recognized_in_any_text(tmp_path):
    def add(out):
        out.metadata.update(location="+48.8584+002.2945/", title="From 48.86 north and 2.29 east", comment="Gain 12.3456")
        return ()

    content = rewritten(tmp_path, add)
    assert [text in content for text in (b"48.86", b"Gain 12.3456")] == [False, True]


def test_an_attached_route_goes_and_a_font_stays(tmp_path):
    def add(out):
        out.add_attachment("route.gpx", "application/gpx+xml", b'<trkpt lat="48.8584" lon="2.2945"/>')
        out.add_attachment("flight.fit", "application/octet-stream", b"\0binary log")
        out.add_attachment("font.ttf", "font/ttf", b"\0glyphs")
        return ()

    content = rewritten(tmp_path, add)
    assert [text in content for text in (b"48.8584", b"binary log", b"glyphs")] == [False, False, True]


def test_the_comments_of_a_photo_keep_no_position(tmp_path):
    exif = Image.Exif()
    exif[ExifTags.Base.Make], exif[ExifTags.Base.ImageDescription] = "Canon", "At 48.8584, 2.2945"
    exif[ExifTags.IFD.Exif] = {ExifTags.Base.UserComment: b"ASCII\0\0\0lat 48.8584"}
    Image.new("RGB", (16, 16)).save(tmp_path / "a.jpg", exif=exif)
    source = open_source(tmp_path / "a.jpg")
    write_edited(source, (frame.pixels for frame in source), tmp_path / "b.png")
    assert [text in (tmp_path / "b.png").read_bytes() for text in (b"48.8584", b"Canon")] == [False, True]
