"""Measure `vidgen label --street` on drives with label maps, beside labeling each frame alone.

    python tools/benchmarks/bench_street_labels.py DRIVES

DRIVES has images/, labels/ and instances/, each with a folder of frames for each drive. Labels are Cityscapes' ids; instances
are a number for each object and 255 elsewhere, as in the vid2vid release.

- IoU: over all pixels of all drives whose true class the labeler knows. Lane markings count as road.
- Flicker: the share of pixels whose class differs from that of the previous frame, along a flow that is consistent there.
- Objects: the share of true vehicles and people, at least 1/25 of the frame high, that an object overlaps with an IoU over 0.5;
  and how often such an object has another number than the one that the flow brings from the previous frame.
- CPU: seconds per frame, and in passes of DINOv2 over one frame.
"""

import argparse
import time
from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path

import cv2
import numpy as np
import torch

from vidgen.labeling.street import TABLE, StreetLabeler, StreetLabels, find_fixed
from vidgen.labeling.street.classes import FAMILIES, KNOWN, LANE_MARKING, ROAD
from vidgen.labeling.street.drives import NUM_STILLS
from vidgen.labeling.street.motion import View
from vidgen.labeling.street.network import HEAD_FILE, Backbones, StreetHead, StreetNetwork
from vidgen.media.frames import open_source
from vidgen.media.imaging.areas import box_of
from vidgen.media.imaging.masks import overlap
from vidgen.media.imaging.motion import flow_both_ways, warp
from vidgen.system import heap

NO_OBJECT = 255
LEAST_HEIGHT = 1 / 25
LEAST_SHARE = 0.0005
"""Rarer classes are not listed."""


@dataclass
class Scores:
    """Sums over the frames of one method."""

    confusion: np.ndarray = field(default_factory=lambda: np.zeros((TABLE.num_classes,) * 2, np.int64))
    counts: Counter[str] = field(default_factory=Counter)
    seconds: float = 0.0

    def add_frame(self, labels: StreetLabels, true_classes: np.ndarray, true_objects: np.ndarray) -> list[int]:
        """Count classes and objects; returns the numbers of the objects that are right."""
        known = np.isin(true_classes, KNOWN)
        pairs = true_classes[known].astype(np.int64) * TABLE.num_classes + without_markings(labels)[known]
        self.confusion += np.bincount(pairs, minlength=self.confusion.size).reshape(self.confusion.shape)
        right = []
        counted = np.isin(true_classes, np.concatenate(FAMILIES)) & (true_objects != NO_OBJECT)
        for true_id in np.unique(true_objects[counted]):
            mask = counted & (true_objects == true_id)
            if len(mask[box_of(mask)]) >= LEAST_HEIGHT * len(mask):
                number = np.bincount(labels.instances[mask]).argmax()
                right += [number] if number and overlap(mask, labels.instances == number) > 0.5 else []
                self.counts["objects"] += 1
        self.counts["found"] += len(right)
        self.counts["frames"] += 1
        return right

    def add_step(self, before: StreetLabels, now: StreetLabels, right: list[int], flow: np.ndarray, followed: np.ndarray) -> None:
        """Count what changes from one frame to the next."""
        changed = warp(without_markings(before), flow, cv2.INTER_NEAREST) != without_markings(now)
        self.counts["changed"] += int(changed[followed].sum())
        self.counts["followed"] += int(followed.sum())
        expected = warp(before.instances.astype(np.uint16), flow, cv2.INTER_NEAREST)
        self.counts["renumbered"] += sum(np.bincount(expected[now.instances == number]).argmax() != number for number in right)

    def rows(self, pass_seconds: float) -> dict[str, str]:
        """The results by name."""
        right, true = self.confusion.diagonal(), self.confusion.sum(axis=1)
        ious = right / (true + self.confusion.sum(axis=0) - right).clip(min=1)
        seconds = self.seconds / self.counts["frames"]
        listed = [label for label in KNOWN if true[label] > LEAST_SHARE * true.sum()]
        return {
            **{f"IoU of {TABLE.names[label]}": f"{ious[label]:.2f}" for label in listed},
            "mean IoU": f"{ious[listed].mean():.3f}",
            "flicker": f"{self.counts['changed'] / self.counts['followed']:.2%}",
            "objects found": f"{self.counts['found']} of {self.counts['objects']}",
            "of these, with another number": str(self.counts["renumbered"]),
            "CPU s a frame": f"{seconds:.2f}",
            "in passes of DINOv2": f"{seconds / pass_seconds:.2f}",
        }


def without_markings(labels: StreetLabels) -> np.ndarray:
    """The classes as Cityscapes has them."""
    return np.where(labels.classes == LANE_MARKING, np.uint8(ROAD), labels.classes)


def measure(labeler: StreetLabeler, root: Path, drive: str, num_frames: int | None, scores: dict[str, Scores]) -> None:
    """Add a drive to the scores of both methods."""
    images = [frame.pixels for frame in open_source(root / "images" / drive)][:num_frames]
    classes, objects = (
        [frame.pixels for frame in open_source(root / kind / drive, kind="labels")] for kind in ("labels", "instances")
    )
    began = time.process_time()
    stills = [labeler.still(image) for image in images]
    scores["each frame alone"].seconds += time.process_time() - began
    some = slice(None, None, -(-len(images) // NUM_STILLS))
    fixed = find_fixed(images[some], stills[some])
    began = time.process_time()
    video = list(labeler.video(images, fixed))
    scores["video"].seconds += time.process_time() - began

    for index, image in enumerate(images):
        motion = flow_both_ways(image, images[index - 1])[0] if index else None
        for method, labels in (("video", video), ("each frame alone", stills)):
            right = scores[method].add_frame(labels[index], classes[index], objects[index])
            if motion is not None:
                scores[method].add_step(labels[index - 1], labels[index], right, motion.flow, motion.confidence > 0.5)


def seconds_of_a_pass(image: np.ndarray) -> float:
    """CPU seconds of DINOv2 for one frame."""
    backbones, work, seconds = Backbones(), View.of(image).work, []
    for _ in range(3):
        began = time.process_time()
        backbones.patches(work)
        seconds.append(time.process_time() - began)
    return float(np.median(seconds))


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("drives", type=Path)
    parser.add_argument("--head", type=Path, default=HEAD_FILE)
    parser.add_argument("--num-frames", type=int, help="of each drive; by default all")
    options = parser.parse_args()
    heap.keep_freed_memory()  # as the command does
    torch.set_num_threads(1)
    cv2.setNumThreads(1)
    labeler, scores = StreetLabeler(StreetNetwork(StreetHead.load(options.head))), {"video": Scores(), "each frame alone": Scores()}
    drives = sorted((options.drives / "images").iterdir())
    for drive in drives:
        measure(labeler, options.drives, drive.name, options.num_frames, scores)
    pass_seconds = seconds_of_a_pass(open_source(drives[0]).read(0, 1)[0].pixels)
    columns = [one.rows(pass_seconds) for one in scores.values()]
    print(f"| | {' | '.join(scores)} |\n|---|---|---|")
    for name in columns[0]:
        print(f"| {name} | {' | '.join(column[name] for column in columns)} |")


if __name__ == "__main__":
    main()
