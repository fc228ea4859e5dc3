"""Paint over one frame of a clip with brushstrokes, as a key frame to try and measure `vidgen keyframes` with.

    python tools/benchmarks/brushwork.py CLIP 40 styled/40.png

Source: Litwinowicz, "Processing Images and Video for an Impressionist Effect", SIGGRAPH 1997, in layers from coarse to fine.
"""

import argparse
from pathlib import Path

import cv2
import numpy as np

from vidgen.media.frames import open_source
from vidgen.media.images import write_png

TONES = np.array([(18, 20, 80), (30, 95, 160), (225, 120, 70), (250, 205, 90), (255, 250, 215)])
"""Paint for shadows up to highlights."""


def painted(pixels: np.ndarray) -> np.ndarray:
    """uint8 [H,W,3] in blue shadows and orange lights, with strokes along its edges."""
    hand, (height, width) = np.random.default_rng(0), pixels.shape[:2]
    gray = cv2.cvtColor(pixels, cv2.COLOR_RGB2GRAY).astype(np.float32)
    wanted = 0.4 * pixels + 0.6 * np.dstack([np.interp(gray, np.linspace(0, 255, len(TONES)), tone) for tone in TONES.T])
    dx, dy = (cv2.Sobel(cv2.GaussianBlur(gray, (0, 0), 2), cv2.CV_32F, *order) for order in ((1, 0), (0, 1)))
    angles = np.arctan2(*(cv2.GaussianBlur(part, (0, 0), height / 80) for part in (2 * dx * dy, dx * dx - dy * dy))) / 2
    canvas = cv2.GaussianBlur(wanted, (0, 0), 6).astype(np.uint8)
    for share, tolerance in ((70, 0), (130, 17), (260, 24)):
        radius = max(1, round(height / share))
        colors = cv2.GaussianBlur(wanted, (0, 0), radius / 2)
        wrong = cv2.GaussianBlur(np.abs(colors - canvas).mean(-1), (0, 0), radius)
        for y, x in hand.integers(0, (height, width), (height * width // (2 * radius**2), 2)).tolist():
            if wrong[y, x] >= tolerance:
                color = (colors[y, x] + hand.normal(0, 10) + hand.normal(0, 6, 3)).clip(0, 255).tolist()
                angle = 90 + float(np.degrees(angles[y, x])) + hand.normal(0, 8)
                cv2.ellipse(canvas, (x, y), (3 * radius, max(1, radius * 2 // 3)), angle, 0, 360, color, -1, cv2.LINE_AA)
    return canvas


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("clip")
    parser.add_argument("frame", type=int)
    parser.add_argument("out", type=Path)
    options = parser.parse_args()
    write_png(options.out, painted(open_source(options.clip).read(options.frame, options.frame + 1)[0].pixels))
