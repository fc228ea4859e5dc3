"""An anonymized result does not tell where it was filmed, and keeps what is harmless."""

import io
from fractions import Fraction

import av
import pytest

from tests.media.test_footage import clip
from vidgen.media.anonymity import anonymized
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
]


@pytest.mark.parametrize("text", POSITIONS)
def test_coordinates_are_recognized_in_their_usual_notations(text):
    assert states_position(text)


@pytest.mark.parametrize("text", ["Take 3", "F/2.8, ISO 100, H 30.1m", "2024-05-06T07:08:09.000000Z", "It is 20°C, 1,000 feet up"])
def test_other_numbers_are_no_position(text):
    assert not states_position(text)


def from_a_drone(out):
    out.metadata.update(title="Take 3", comment="lat 48.8584 lon 2.2945", flight_log="NDguODU4NA==")
    out.set_chapters([{"id": 1, "start": 0, "end": 200, "time_base": Fraction(1, 1000), "metadata": {"title": "48.8584 N"}}])
    packets = []
    for line in (b"GPS (2.2945, 48.8584, 19)", b"Hello"):
        with av.open(io.BytesIO(b"1\n00:00:00,000 --> 00:00:00,100\n" + line + b"\n"), format="srt") as text:
            packets.append(next(text.demux()))
            packets[-1].stream = out.add_stream_from_template(text.streams[0])
            packets[-1].stream.metadata["title"] = "at 48.8584"
    return packets


@pytest.mark.parametrize("name", ["b.mkv", "b.mp4"])
def test_only_an_anonymized_result_loses_the_position_in_tags_chapters_and_subtitles(tmp_path, name):
    source = open_source(clip(tmp_path / "a.mkv", codec="ffv1", layout="yuv420p", count=6, add=from_a_drone))
    write_edited(anonymized(source), (frame.pixels for frame in source), tmp_path / name)
    content = (tmp_path / name).read_bytes()
    assert [text in content for text in (b"48.8584", b"NDguODU4NA", b"Take 3", b"Hello")] == [False, False, True, True]
    write_edited(source, (frame.pixels for frame in source), tmp_path / f"plain-{name}")
    assert b"GPS (2.2945" in (tmp_path / f"plain-{name}").read_bytes()
