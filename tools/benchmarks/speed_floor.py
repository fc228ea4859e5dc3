"""The least that any program with torch does for a video: start, read it, perhaps estimate its flow, and write it.

python tools/benchmarks/speed_floor.py VIDEO [--flow] [--no-write]
"""

import argparse
import importlib
import io
import os

import av
import cv2


def main() -> None:
    """Read the command line, and do that."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("video")
    parser.add_argument("--flow", action="store_true", help="estimate DIS's flow for each pair of frames, in one direction")
    parser.add_argument("--no-write", action="store_true")
    options = parser.parse_args()
    importlib.import_module("torch")
    estimator, previous = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_MEDIUM), None
    with av.open(options.video) as source, av.open(io.BytesIO(), "w", "mp4") as target:
        video = source.streams.video[0]
        settings = {"crf": "15", "preset": "veryfast"}
        stream = target.add_stream("libx264", rate=24, width=video.cctx.width, height=video.cctx.height, options=settings)
        for frame in source.decode(video):
            pixels = frame.to_ndarray(format="rgb24")
            if options.flow:
                gray = cv2.cvtColor(pixels, cv2.COLOR_RGB2GRAY)
                if previous is not None:
                    estimator.calc(gray, previous, None)
                previous = gray
            if not options.no_write:
                target.mux(stream.encode(av.VideoFrame.from_ndarray(pixels)))
        target.mux(stream.encode())
    os._exit(0)  # as vidgen does, without taking torch apart


if __name__ == "__main__":
    main()
