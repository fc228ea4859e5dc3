"""Each track of a clip arrives whole in its result, or there is no result."""

from fractions import Fraction

import av
import numpy as np
import pytest

from tests.media.test_anonymity import subtitles
from tests.media.test_footage import clip
from tests.media.test_planning import copied
from vidgen.errors import InputError, OutputError
from vidgen.media import quicktime, tracks
from vidgen.media.containers import packets_of
from vidgen.media.frames import open_source
from vidgen.media.planning import Request, default_suffix

RATE = 48000


def with_sound(path, *codecs, seconds=0.4, frame_samples=RATE):
    def add(out):
        tone, packets = np.sin(np.arange(round(seconds * RATE), dtype=np.float32) / 17) / 2, []
        for stream in [out.add_stream(codec, rate=RATE, layout="mono") for codec in codecs]:
            for start in range(0, len(tone), frame_samples):
                frame = av.AudioFrame.from_ndarray(tone[None, start : start + frame_samples], "fltp", "mono")
                frame.rate, frame.pts, frame.time_base = RATE, start, Fraction(1, RATE)
                packets += stream.encode(frame)
            packets += stream.encode(None)
        return packets

    return clip(path, codec="libx264", layout="yuv420p", count=10, add=add)


def sound_seconds(path):
    with av.open(str(path)) as file:
        return sum(frame.samples for frame in file.decode(audio=0)) / RATE


def packets(path, track):
    with av.open(str(path)) as file:
        return [(packet.pts * packet.time_base, bytes(packet)) for packet in file.demux(audio=track) if packet.size]


@pytest.mark.parametrize("name", ["b.mkv", "b.mp4", "b.mov", "b.webm"])
def test_packets_that_share_a_millisecond_all_arrive(tmp_path, name):
    copied(open_source(with_sound(tmp_path / "a.mkv", "pcm_s16le", frame_samples=40)), tmp_path / name)  # as TrueHD's
    assert sound_seconds(tmp_path / name) == pytest.approx(0.4, abs=0.03)


def test_lossless_sound_is_not_compressed_by_default(tmp_path):
    assert default_suffix(open_source(with_sound(tmp_path / "a.mkv", "flac")), Request(), ".webm") == ".mp4"


def test_joined_recordings_keep_the_sound_and_the_pace_of_both(tmp_path):
    (tmp_path / "joined.mpg").write_bytes(2 * with_sound(tmp_path / "a.mpg", "ac3", seconds=0.38).read_bytes())
    result = copied(open_source(tmp_path / "joined.mpg"), tmp_path / "b.mp4")
    assert np.diff([float(frame.pts * result.time_base) for frame in result]) == pytest.approx([0.04] * 19)
    assert len(packets(result.path, 0)) == len(packets(tmp_path / "joined.mpg", 0))


def test_sound_that_outlasts_the_images_is_kept_if_the_file_states_no_durations(tmp_path):
    path = with_sound(tmp_path / "a.mkv", "flac", seconds=1)
    path.write_bytes(path.read_bytes().replace(b"DURATION", b"ANYTHING"))
    assert sound_seconds(copied(open_source(path), tmp_path / "b.mkv").path) == 1


@pytest.mark.parametrize(("name", "cut"), [("b.mov", ""), ("b.mp4", ""), ("b.mov", "[3:]")])
def test_sound_in_an_unknown_codec_is_copied_with_its_description(tmp_path, name, cut):
    path = with_sound(tmp_path / "a.mov", "aac", "alac")
    path.write_bytes(path.read_bytes().replace(b"alac", b"apac"))
    result = copied(open_source(f"{path}{cut}"), tmp_path / name)
    start = Fraction(3, 25) * bool(cut)
    assert packets(result.path, 1) == [(time - start, content) for time, content in packets(path, 1) if time >= start]
    assert b"apac" in quicktime.sample_description(path, 2) == quicktime.sample_description(result.path, 2)
    assert len(list(result)) == 10 - 3 * bool(cut)
    with pytest.raises(InputError, match="would lose its unknown sound") as refusal:
        copied(open_source(path), tmp_path / "b.mkv")
    assert refusal.value.hint.startswith("write .mp4")


def test_subtitles_that_cannot_be_converted_are_refused(tmp_path):
    path = clip(tmp_path / "a.mkv", codec="ffv1", layout="yuv420p", count=9, add=lambda out: subtitles(out, b"Caf\xe9", b"Tea"))
    with pytest.raises(InputError, match="would lose its damaged parts of the subtitles"):
        copied(open_source(path), tmp_path / "b.mp4")
    assert b"Tea" in copied(open_source(path), tmp_path / "b.mp4", allow_loss=True).path.read_bytes()


@pytest.mark.parametrize(("milliseconds", "suffix"), [(90, ".mp4"), (150, ".mkv")])
def test_subtitles_that_are_shown_together_get_a_format_that_can(tmp_path, milliseconds, suffix):
    def add(out):
        cues = subtitles(out, b"Anna", b"Ben")
        cues[0].duration = milliseconds
        return cues

    assert default_suffix(open_source(clip(tmp_path / "a.mkv", codec="libx264", layout="yuv420p", add=add)), Request()) == suffix


def test_a_result_that_lacks_packets_is_not_published(tmp_path, monkeypatch):
    finish = tracks.TrackCopy.finish

    def losing_a_packet(self, end):
        finish(self, end)
        self.num_packets, self.num_bytes = self.num_packets + 1, self.num_bytes + 1

    monkeypatch.setattr(tracks.TrackCopy, "finish", losing_a_packet)
    with pytest.raises(OutputError, match="has kept only"):
        copied(open_source(with_sound(tmp_path / "a.mp4", "aac")), tmp_path / "b.mp4")
    assert [path.name for path in tmp_path.iterdir()] == ["a.mp4"]


def test_sound_whose_reading_breaks_off_is_not_published(tmp_path, monkeypatch):
    def breaking_in_the_sound(container, *streams):
        for number, packet in enumerate(packets_of(container, *streams)):
            if packet.stream.type == "audio" and number == 5:
                broken = av.Packet()
                broken.is_corrupt = True
                yield broken
                return
            yield packet

    monkeypatch.setattr(tracks, "packets_of", breaking_in_the_sound)
    with pytest.raises(InputError, match="its audio track cannot be read to its end"):
        copied(open_source(with_sound(tmp_path / "a.mp4", "aac")), tmp_path / "b.mp4")
    assert not (tmp_path / "b.mp4").exists()
