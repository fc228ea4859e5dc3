"""Damaged, malicious and endless input, full disks and forks: nothing crashes, hangs, leaks or is shortened in silence."""

import gc
import http.server
import io
import os
import random
import resource
import signal
import sys
import tempfile
import threading
from collections import Counter
from collections.abc import Callable, Iterator
from fractions import Fraction
from pathlib import Path

import av
import numpy as np
import pytest

from tests import media_clips
from vidgen.errors import DamagedVideoError, InputError, OutputError, VidgenError
from vidgen.media import frames
from vidgen.system import cpus
from vidgen.system.threads import prefetch

CLOCK = {"time_base": Fraction(1, 25), "frame_rate": Fraction(25)}


def in_child(task: Callable[[], str], seconds: int = 20, *, collects: bool = False) -> str:
    """What `task` returns in a forked process, or how that process ended: a signal, or the alarm of a hang."""
    reading, writing = os.pipe()
    child = os.fork()
    if child == 0:
        signal.signal(signal.SIGALRM, signal.SIG_DFL)  # a handler in Python would not end a hang inside a codec
        signal.alarm(seconds)
        if collects:
            gc.collect()
        gc.freeze()  # other tests leave PyAV's objects behind, which wait for the parent's threads when they are collected
        try:
            os.write(writing, task().encode())
        except BaseException as error:
            os.write(writing, f"leaked {error!r}".encode()[:4000])
        os._exit(0)
    os.close(writing)
    with os.fdopen(reading, "rb") as pipe:
        answer = pipe.read().decode()
    status = os.waitpid(child, 0)[1]
    return answer if os.WIFEXITED(status) and answer else f"died of signal {status & 127}"


# Truncation and flipped bits

CLIPS = {
    "index_last.mp4": {"with_sound": True},
    "index_first.mp4": {"container_options": {"movflags": "faststart"}, "with_sound": True},
    "intra.mov": {"codec": "mjpeg", "pixel_format": "yuvj420p", "container_options": {"movflags": "faststart"}},
    "fragmented.mp4": {"container_options": {"movflags": "frag_keyframe+empty_moov"}, "codec_options": {"g": "8"}},
    "plain.mkv": {},
    "sound.mkv": {"with_sound": True},
    "vp9.webm": {"codec": "libvpx-vp9"},
    "mpeg4.avi": {"codec": "mpeg4"},
    "gif.gif": {"codec": "gif", "pixel_format": "rgb8"},
}


def reading_result(path: Path, reading: str, expected: list[np.ndarray]) -> str:
    """How reading a damaged copy of a clip went."""
    try:
        source = frames.open_source(path, kind=reading)
        found = [frame.pixels for frame in source]
    except InputError as error:
        return "refused" if path.name in str(error) else f"unnamed: {error}"
    if source.damage is not None:
        return "told" if path.name in source.damage else f"unnamed: {source.damage}"
    if len(found) != len(expected):
        return "short" if len(found) < len(expected) else "long"
    return "same" if all(np.array_equal(*pair) for pair in zip(found, expected, strict=True)) else "different"


def damaged_results(path: Path, reading: str, contents: Iterator[bytes]) -> Counter[str]:
    """Outcomes of reading each of `contents` under the name of `path`; one child reads them all, for speed."""
    expected = [frame.pixels for frame in frames.open_source(path, kind=reading)]
    copy = path.with_name(f"damaged_{path.name}")

    def task() -> str:
        results = []
        for content in contents:
            copy.write_bytes(content)
            signal.alarm(20)
            results.append(reading_result(copy, reading, expected))
        return "\n".join(results)

    return Counter(in_child(task).splitlines())


def truncations(content: bytes, count: int) -> Iterator[bytes]:
    return (content[: len(content) * index // (count + 1)] for index in range(1, count + 1))


def flips(content: bytes, count: int, seed: int = 0) -> Iterator[bytes]:
    generator = random.Random(seed)
    for _ in range(count):
        damaged = bytearray(content)
        for _ in range(generator.choice([1, 1, 4, 16])):
            damaged[generator.randrange(len(content))] ^= 1 << generator.randrange(8)
        yield bytes(damaged)


def label_video(path: Path) -> Path:
    with frames.open_sink(path, **CLOCK, kind="labels") as sink:
        for index, labels in enumerate(media_clips.label_frames(20)):
            sink.write(labels, index)
    return path


@pytest.mark.parametrize("count", [10, pytest.param(40, marks=pytest.mark.slow)])
@pytest.mark.parametrize("name", [*CLIPS, "labels.mkv"])
@pytest.mark.mostly_long
def test_a_truncated_clip_is_refused_wherever_it_ends(tmp_path, name, count):
    reading = "labels" if name == "labels.mkv" else "pictures"
    path = tmp_path / name
    if reading == "labels":
        label_video(path)
    else:
        media_clips.write_clip(path, media_clips.smooth_frames(20), **CLIPS[name])
    assert damaged_results(path, reading, truncations(path.read_bytes(), count)) == {"refused": count}


@pytest.mark.parametrize("kept_bytes", [0, 6])
def test_a_clip_that_ends_before_the_frames_of_a_fragment_is_refused(tmp_path, kept_bytes):
    path = media_clips.write_clip(tmp_path / "a.mp4", media_clips.smooth_frames(20), **CLIPS["fragmented.mp4"])
    content = path.read_bytes()
    assert damaged_results(path, "pictures", iter([content[: content.rindex(b"mdat") - 4 + kept_bytes]])) == {"refused": 1}


@pytest.mark.parametrize("count", [25, pytest.param(150, marks=pytest.mark.slow)])
@pytest.mark.parametrize("name", CLIPS)
@pytest.mark.mostly_long
def test_flipped_bits_never_crash_or_hang_and_lose_frames_in_silence_at_most_rarely(tmp_path, name, count):
    """No decoder sees every flipped bit of an image; a lost frame shows unless the times themselves were changed."""
    path = media_clips.write_clip(tmp_path / name, media_clips.smooth_frames(20), **CLIPS[name])
    results = damaged_results(path, "pictures", flips(path.read_bytes(), count))
    assert set(results) <= {"refused", "told", "same", "different", "short"}
    assert results["short"] <= 0.06 * count + 1


@pytest.mark.long
@pytest.mark.parametrize("count", [60, pytest.param(600, marks=pytest.mark.slow)])
def test_flipped_bits_never_change_labels_in_silence(tmp_path, count):
    path = label_video(tmp_path / "a.mkv")
    results = damaged_results(path, "labels", flips(path.read_bytes(), count))
    assert set(results) <= {"refused", "same"}
    assert results["refused"] > 0.8 * count


def test_a_changed_frame_size_or_a_lost_last_label_map_is_refused(tmp_path):
    path = label_video(tmp_path / "a.mkv")
    content = path.read_bytes()
    with av.open(str(path)) as container:
        last = max(packet.pos for packet in container.demux() if packet.size)
    wider, shorter = content.replace(b"\xb0\x81\x40\xba", b"\xb0\x81\x41\xba", 1), bytearray(content)
    shorter[last - 2] |= 0x20  # the length of its block
    assert damaged_results(path, "labels", iter([wider, bytes(shorter)])) == {"refused": 2}


@pytest.mark.parametrize("name", ["index_first.mp4", "intra.mov", "plain.mkv", "fragmented.mp4", "gif.gif"])
@pytest.mark.mostly_long
def test_the_frames_before_the_damage_are_used_on_demand_and_the_damage_is_told(tmp_path, caplog, name):
    path = media_clips.write_clip(tmp_path / name, media_clips.smooth_frames(40), **CLIPS[name])
    whole = np.stack([frame.pixels for frame in frames.open_source(path)])
    content = path.read_bytes()
    for sixteenth in range(9, 16):
        path.write_bytes(content[: len(content) * sixteenth // 16 - 7])
        with pytest.raises(DamagedVideoError, match="truncated"):
            frames.open_source(path)
        source = frames.open_source(path, allow_truncated=True)
        found = [frame.pixels for frame in source]
        assert 2 < len(found) == source.count() < 40
        assert np.array_equal(np.stack(found), whole[: len(found)])
        assert source.damage is not None
        assert path.name in source.damage
        assert source.damage in caplog.text
        assert len(source.read(0, len(found))) == len(found)
        with pytest.raises(InputError, match=path.name):
            source.read(0, 40)


def test_a_clip_without_one_good_frame_is_an_error_even_then(tmp_path):
    path = media_clips.write_clip(tmp_path / "a.mkv", media_clips.smooth_frames(20))
    path.write_bytes(path.read_bytes()[:700])
    with pytest.raises(InputError, match=r"a\.mkv"):
        list(frames.open_source(path, allow_truncated=True))


@pytest.mark.parametrize("name", CLIPS)
def test_bytes_after_the_end_are_no_damage(tmp_path, name):
    path = media_clips.write_clip(tmp_path / name, media_clips.smooth_frames(3), **CLIPS[name])
    path.write_bytes(path.read_bytes() + bytes(100))
    assert len(list(frames.open_source(path))) == 3


# Files that name other files and addresses


@pytest.fixture
def visits() -> Iterator[tuple[str, list[str]]]:
    """The address of a local server, and the list of what was asked of it."""
    asked: list[str] = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            asked.append(self.path)
            self.send_error(404)

        def log_message(self, *_: object) -> None:
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield f"127.0.0.1:{server.server_port}", asked
        server.shutdown()


HOSTILE = {
    "concat.mp4": "ffconcat version 1.0\nfile secret.mp4\n",
    "concat_http.mkv": "ffconcat version 1.0\nfile http://{server}/concat\n",
    "playlist.mp4": "#EXTM3U\n#EXT-X-TARGETDURATION:1\n#EXTINF:1,\nfile://{folder}/secret.mp4\n#EXT-X-ENDLIST\n",
    "playlist.m3u8": "#EXTM3U\n#EXT-X-TARGETDURATION:1\n#EXTINF:1,\nhttp://{server}/hls.ts\n#EXT-X-ENDLIST\n",
    "dash.mp4": '<?xml version="1.0"?><MPD xmlns="urn:mpeg:dash:schema:mpd:2011" type="static"><Period>'
    '<AdaptationSet mimeType="video/mp4"><Representation id="1" bandwidth="1"><BaseURL>http://{server}/dash.mp4</BaseURL></Representation></AdaptationSet></Period></MPD>',
    "session.avi": "v=0\no=- 0 0 IN IP4 127.0.0.1\ns=x\nc=IN IP4 127.0.0.1\nt=0 0\nm=video 9 RTP/AVP 96\na=rtpmap:96 H264/90000\n",
    "subtitles.mkv": "1\n00:00:00,000 --> 00:00:01,000\n<img src=http://{server}/subtitle.png>\n",
    "picture.png": '<svg xmlns="http://www.w3.org/2000/svg"><image href="http://{server}/picture.png"/></svg>',
    "vector.jpg": "push graphic-context\nfill 'url(http://{server}/vector)'\npop graphic-context\n",
}


@pytest.mark.parametrize("name", HOSTILE)
def test_a_file_cannot_make_vidgen_read_other_files_or_addresses(tmp_path, monkeypatch, visits, name):
    server, asked = visits
    monkeypatch.chdir(tmp_path)
    media_clips.write_clip(tmp_path / "secret.mp4", media_clips.smooth_frames(3))
    (tmp_path / name).write_text(HOSTILE[name].format(server=server, folder=tmp_path))
    for where in (name, str(tmp_path / name)):
        with pytest.raises(InputError, match=name):
            list(frames.open_source(where))
    assert asked == []


def test_a_reference_inside_a_quicktime_file_is_not_followed(tmp_path, visits):
    server, asked = visits
    path = media_clips.write_clip(tmp_path / "a.mov", media_clips.smooth_frames(3))
    content = path.read_bytes()
    reference = f"http://{server}/external.mov".encode()
    alias = len(reference) + 13
    entry = alias.to_bytes(4, "big") + b"url \0\0\0\0" + reference + b"\0"
    where = content.index(b"dref") - 4
    old = int.from_bytes(content[where : where + 4], "big")
    dref = (16 + len(entry)).to_bytes(4, "big") + b"dref" + b"\0\0\0\0\0\0\0\1" + entry
    path.write_bytes(content[:where] + dref + content[where + old :])
    with pytest.raises(InputError):
        list(frames.open_source(path))
    assert asked == []


@pytest.mark.parametrize(
    "name", ["http:x.mp4", "concat:q.mp4", "a:b.mp4", "-rf.mp4", "%03d.mp4", "$(touch pwned).mp4", "a b.mp4", "[1].mp4"]
)
def test_names_are_never_taken_for_protocols_patterns_or_commands(tmp_path, monkeypatch, name):
    monkeypatch.chdir(tmp_path)
    media_clips.write_clip(tmp_path / "clip.mp4", media_clips.smooth_frames(3)).rename(tmp_path / name)
    assert len(list(frames.open_source(name))) == 3
    with frames.open_sink(f"out {name}", **CLOCK) as sink:
        sink.write(media_clips.smooth_frames(1)[0], 0)
    assert sorted(os.listdir(tmp_path)) == sorted([name, f"out {name}"])


# Bombs


@pytest.mark.long
@pytest.mark.parametrize("name", ["a.mp4", "a.mkv"])
def test_a_video_bomb_is_refused_from_its_header(tmp_path, name):
    path = tmp_path / name

    def make() -> str:
        with av.open(str(path), "w") as container:
            stream = container.add_stream("libx264", rate=25, options={"preset": "ultrafast"})
            stream.cctx.width = stream.cctx.height = 8192
            stream.cctx.pix_fmt = "yuv420p"
            frame = av.VideoFrame(8192, 8192, "yuv420p")
            for plane in frame.planes:
                plane.update(bytes(plane.buffer_size))
            container.mux(stream.encode(frame))
            container.mux(stream.encode(None))
        return "made"

    def peak_growth() -> str:
        before = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
        try:
            frames.open_source(path)
        except InputError as error:
            grown = (resource.getrusage(resource.RUSAGE_SELF).ru_maxrss - before) / 1024
            return f"refused: {error}" if grown < 40 else f"took {grown} MiB"
        return "opened"

    assert in_child(make, 60) == "made"
    answer = in_child(peak_growth)
    assert answer.startswith("refused")
    assert "64 million pixels" in answer or "64 are read" in answer


# Resources


needs_proc = pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")


def resources() -> tuple[int, int]:
    """Threads and open files of this process."""
    return len(os.listdir("/proc/self/task")), len(os.listdir("/proc/self/fd"))


def resident_mib() -> float:
    with open("/proc/self/statm") as file:
        return int(file.read().split()[1]) * os.sysconf("SC_PAGE_SIZE") / 2**20


def read_and_write(folder: Path, num_frames: int) -> str:
    """The largest growth in MiB while `num_frames` are read from one video into another."""
    written = folder / "long.mp4"
    pixels = media_clips.smooth_frames(10, 128, 256)
    with frames.open_sink(written, **CLOCK, quality="draft", overwrite=True) as sink:
        for index in range(num_frames):
            sink.write(pixels[index % 10], index)
    before = resident_mib()
    peak = 0.0
    source = frames.open_source(written)
    with frames.open_sink(folder / "copy.mp4", **CLOCK, quality="draft", overwrite=True) as sink:
        for index, frame in enumerate(source):
            sink.write(frame.pixels, index)
            if index % 50 == 0:
                peak = max(peak, resident_mib() - before)
    return f"{peak:.1f}"


@pytest.mark.parametrize("num_frames", [1000, pytest.param(10000, marks=pytest.mark.slow)])
@pytest.mark.long
@needs_proc
def test_memory_does_not_grow_with_the_length_of_a_video(tmp_path, num_frames):
    short = float(in_child(lambda: read_and_write(tmp_path, 100), 300))
    long = float(in_child(lambda: read_and_write(tmp_path, num_frames), 600))
    assert long - short <= 32


@pytest.mark.long
@needs_proc
def test_sources_leave_no_threads_and_no_files_open(tmp_path):
    path = media_clips.write_clip(tmp_path / "a.mp4", media_clips.smooth_frames(8), with_sound=True)
    broken = tmp_path / "broken.mp4"
    broken.write_bytes(path.read_bytes()[:1000])
    source = frames.open_source(path)
    before = resources()
    for index in range(300):
        source = frames.open_source(path)
        next(iter(source))
        if index % 10 == 0:
            source.read(3, 5)
            with pytest.raises(InputError):
                list(frames.open_source(broken))
    assert resources() == before


@needs_proc
def test_sinks_leave_no_threads_and_no_files_open_also_after_a_failure(tmp_path):
    sound = media_clips.write_clip(tmp_path / "a.mp4", media_clips.smooth_frames(8), with_sound=True)

    def fail() -> None:
        with frames.open_sink(tmp_path / "b.mp4", **CLOCK, audio=sound, overwrite=True) as sink:
            for index, pixels in enumerate(media_clips.smooth_frames(3)):
                sink.write(pixels, index)
            raise RuntimeError

    before = resources()
    for _ in range(20):
        with pytest.raises(RuntimeError):
            fail()
    assert resources() == before
    assert os.listdir(tmp_path) == ["a.mp4"]


@pytest.mark.parametrize("name", ["b.gif", "b.mkv", "b.webm"])
@pytest.mark.mostly_long
def test_a_child_forked_after_reading_writing_and_errors_can_collect_garbage_and_read_on(tmp_path, monkeypatch, name):
    monkeypatch.setattr(cpus, "codec_threads", lambda: 2)
    path = media_clips.write_clip(tmp_path / "a.mp4", media_clips.smooth_frames(8))
    damaged = label_video(tmp_path / "labels.mkv")
    content = bytearray(damaged.read_bytes())
    content[len(content) // 2 : len(content) // 2 + 40] = bytes(40)
    damaged.write_bytes(content)

    def parent() -> str:
        gc.disable()
        source = frames.open_source(path)
        next(iter(source))
        source.read(2, 4)
        frames.write_like(source, source, tmp_path / name, quality="draft" if name == "b.gif" else "lossless")
        with pytest.raises(DamagedVideoError):
            list(prefetch(frames.open_source(damaged, kind="labels").__iter__))
        return in_child(lambda: str(len(list(source))), collects=True)

    assert in_child(parent, 60) == "8"


# Full disks


def limit_file_size(num_bytes: int) -> None:
    """Make larger writes of this process fail, as a full disk does."""
    signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
    resource.setrlimit(resource.RLIMIT_FSIZE, (num_bytes, num_bytes))


@pytest.mark.parametrize("name", ["a.mkv", "a.mp4", "a.webm", "a.gif", "out", "a.png"])
@pytest.mark.mostly_long
def test_a_full_disk_is_told_and_leaves_no_litter(tmp_path, name):
    noise = np.random.default_rng(0).integers(0, 256, (3, 128, 256, 3), dtype=np.uint8)

    def task() -> str:
        limit_file_size(20_000)
        try:
            with frames.open_sink(tmp_path / name, **CLOCK) as sink:
                for index in range(1 if name == "a.png" else 60):
                    sink.write(noise[index % 3], index)
        except OutputError as error:
            return f"{error} | {sorted(os.listdir(tmp_path))}"
        return "written"

    answer = in_child(task, 60)
    assert "the file is larger than" in answer
    assert str(tmp_path / name) in answer
    assert answer.endswith("| []")


def test_a_full_disk_while_standard_input_is_kept_is_told(tmp_path):
    clip = media_clips.write_clip(tmp_path / "a.mkv", media_clips.smooth_frames(20))
    spool = tmp_path / "spool"
    spool.mkdir()

    def task() -> str:
        tempfile.tempdir = str(spool)
        sys.stdin = io.TextIOWrapper(io.BytesIO(clip.read_bytes()))
        limit_file_size(1000)
        try:
            frames.open_source("-")
        except OutputError as error:
            return f"{error} | {os.listdir(spool)}"
        return "opened"

    answer = in_child(task)
    assert "the file is larger than" in answer
    assert answer.endswith("| []")


def test_whatever_a_source_raises_is_an_error_of_vidgen(tmp_path):
    """Random bytes behind every signature that is recognised."""
    generator = random.Random(0)
    heads = [
        b"\x1aE\xdf\xa3",
        b"RIFF\0\0\0\0AVI ",
        b"GIF89a",
        b"\0\0\0\x18ftypisom",
        b"\x89PNG\r\n\x1a\n",
        b"\xff\xd8\xff",
        b"BM",
        b"II*\0",
        b"P6\n9 9\n",
    ]
    for index in range(120):
        head = heads[index % len(heads)]
        path = tmp_path / ("a.png" if index % len(heads) > 3 else "a.mp4")
        path.write_bytes(head + generator.randbytes(generator.choice([1, 20, 500])))
        for reading in ("pictures", "labels"):
            with pytest.raises(VidgenError):
                list(frames.open_source(path, kind=reading))


# Silent shortness


def structured_clip(path: Path) -> Path:
    """24 frames; a fragmented file where the name says so."""
    codecs = {".gif": ("gif", "rgb8"), ".webm": ("libvpx-vp9", "yuv420p"), ".avi": ("mpeg4", "yuv420p")}
    codec, pixel_format = codecs.get(path.suffix, ("libx264", "yuv420p"))
    options = {"movflags": "frag_keyframe+empty_moov+default_base_moof"} if "fragments" in path.name else {}
    with av.open(str(path), "w", options=options) as container:
        stream = container.add_stream(codec, rate=25, options={"g": "6"} if options else {})
        stream.cctx.width, stream.cctx.height, stream.cctx.pix_fmt = 64, 48, pixel_format
        for index, picture in enumerate(media_clips.smooth_frames(24)):
            frame = av.VideoFrame.from_ndarray(picture, "rgb24").reformat(format=pixel_format)
            frame.pts = index
            container.mux(stream.encode(frame))
        container.mux(stream.encode(None))
    return path


def mangled(content: bytes, count: int, seed: int) -> Iterator[bytes]:
    """Flipped bits, zeroed, repeated and missing stretches, early ends."""
    generator = random.Random(seed)
    for _ in range(count):
        data, place, length = bytearray(content), generator.randrange(len(content)), generator.randrange(1, 200)
        match generator.choice(["flip", "flip", "cut", "zero", "repeat"]):
            case "flip":
                for _ in range(generator.choice([1, 1, 2, 8])):
                    data[generator.randrange(len(data))] ^= 1 << generator.randrange(8)
            case "cut":
                del data[place:]
            case "zero":
                data[place : place + length] = bytes(len(data[place : place + length]))
            case "repeat":
                data[place:place] = data[place : place + length]
        yield bytes(data)


@pytest.mark.parametrize(("count", "seed"), [(40, 5), pytest.param(180, 2026, marks=pytest.mark.slow)])
@pytest.mark.parametrize("name", ["a.gif", "fragments.mp4", "a.mp4", "a.mkv", "a.webm", "a.avi"])
@pytest.mark.mostly_long
def test_damage_to_a_container_seldom_makes_a_video_shorter_in_silence(tmp_path, name, count, seed):
    path = structured_clip(tmp_path / name)
    copy = tmp_path / f"copy{path.suffix}"
    assert len(list(frames.open_source(path))) == 24
    short = []
    for index, content in enumerate(mangled(path.read_bytes(), count, seed)):
        copy.write_bytes(content)
        try:
            source = frames.open_source(copy)
            num_frames = len(list(source))
        except InputError:
            continue
        if num_frames < 24 and source.damage is None:
            short.append((index, num_frames))
    # What FFmpeg decodes is the video: it says nothing of parts that it does not recognize any more.
    assert len(short) <= 0.08 * count


@pytest.mark.parametrize(
    "change",
    [
        lambda data: data + b"\0\0\0\x10sefdSAMPLE12",
        lambda data: data + b"\0\0\0\x10GPMF" + bytes(8) + b"as a dash camera ends its files",
        lambda data: data + bytes(5000),
    ],
)
def test_what_phones_and_cameras_add_to_a_file_is_no_damage(tmp_path, caplog, change):
    path = structured_clip(tmp_path / "a.mp4")
    path.write_bytes(change(path.read_bytes()))
    assert len(list(frames.open_source(path))) == 24
    assert caplog.messages == []


def test_a_frame_that_cannot_be_decoded_is_refused_or_on_demand_repeats_the_one_before(tmp_path, caplog):
    path = media_clips.write_clip(tmp_path / "a.mov", media_clips.smooth_frames(20), codec="mjpeg", pixel_format="yuvj420p")
    whole = [frame.pixels for frame in frames.open_source(path)]
    with av.open(str(path)) as container:
        place, size = next((packet.pos, packet.size) for index, packet in enumerate(container.demux(video=0)) if index == 7)
    content = path.read_bytes()
    path.write_bytes(content[:place] + bytes(size) + content[place + size :])
    for read in (list, lambda source: source.check(), lambda source: source.read(5, 9)):
        with pytest.raises(DamagedVideoError, match=r"a\.mov: damaged after 0\.24 s"):
            read(frames.open_source(path))
    assert [len(list(frames.open_source(f"{path}{cut}"))) for cut in ("[:7]", "[8:]")] == [7, 12]
    source = frames.open_source(path, allow_truncated=True)
    for found in (list(source), list(source), source.read(0, 20)):
        assert [frame.pts for frame in found] == [512 * index for index in range(20)]
        expected = [whole[6 if index == 7 else index] for index in range(20)]
        assert all(np.array_equal(frame.pixels, pixels) for frame, pixels in zip(found, expected, strict=True))
    assert caplog.messages == [f"{source.damage}; the frames that can be decoded are used"]


@pytest.mark.parametrize(
    ("name", "codec"),
    [("a.mp4", "libx264"), ("a.mkv", "libx264"), ("a.ts", "libx264"), ("a.webm", "libvpx-vp9"), ("a.avi", "mpeg4")],
)
def test_a_stretch_of_zeros_is_refused(tmp_path, name, codec):
    path = media_clips.write_clip(tmp_path / name, media_clips.smooth_frames(40), codec=codec, codec_options={"g": "10"})
    content = bytearray(path.read_bytes())
    content[len(content) // 2 : len(content) * 2 // 3] = bytes(len(content) * 2 // 3 - len(content) // 2)
    path.write_bytes(content)
    with pytest.raises(DamagedVideoError):
        frames.open_source(path).check()
    accepted = frames.open_source(path, allow_truncated=True)
    assert len(list(accepted)) == accepted.count()


def test_a_recording_that_begins_between_keyframes_is_not_damaged(tmp_path):
    path = media_clips.write_clip(tmp_path / "a.ts", media_clips.smooth_frames(40), codec_options={"g": "10"})
    content = path.read_bytes()
    path.write_bytes(content[len(content) // 188 // 7 * 188 :])
    assert len(list(frames.open_source(path))) == 30


def test_a_gif_that_ends_within_an_image_is_truncated(tmp_path):
    path = structured_clip(tmp_path / "a.gif")
    content = path.read_bytes()
    path.write_bytes(content[:-20])
    with pytest.raises(DamagedVideoError, match="truncated"):
        frames.open_source(path)
    path.write_bytes(content[:-1])
    assert len(list(frames.open_source(path))) == 24


@pytest.mark.parametrize("name", ["a.mp4", "frames"])
def test_a_clip_that_is_replaced_while_it_is_open_is_refused(tmp_path, name):
    def write(count):
        with frames.open_sink(tmp_path / name, **CLOCK, overwrite=True) as sink:
            for index, pixels in enumerate(media_clips.smooth_frames(count, seed=count)):
                sink.write(pixels, index)

    write(6)
    source = frames.open_source(tmp_path / name)
    begun = iter(source)
    next(begun)
    write(7)
    for read in (lambda: list(begun), lambda: list(source.native()), source.check):
        with pytest.raises(InputError, match="has changed while it was read"):
            read()
