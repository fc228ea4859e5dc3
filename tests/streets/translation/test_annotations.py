"""Annotations are read with the tools of their conventions, and say what was drawn."""

from types import SimpleNamespace

import numpy as np
import pytest
from pycocotools import mask as coco_masks
from pycocotools.coco import COCO
from pycocotools.cocoeval import COCOeval

from flow.files import read_flow
from tests.street_scenes import CAR, CLASSES, MARKING, PEDESTRIAN, SKY, plain_street
from tests.streets.test_lighting import plans
from vidgen.inference.annotation_options import AnnotationOptions
from vidgen.media.coco import describe_mask
from vidgen.media.images import read_labels
from vidgen.media.sources import ArraySource
from vidgen.streets.annotations.writing import AnnotationWriter
from vidgen.system import durable

pytestmark = pytest.mark.filterwarnings("ignore::DeprecationWarning:pycocotools")


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    """A car moves 4 pixels to the right on canvases of half the video's size. The third frame follows a cut."""
    root, pixels = tmp_path_factory.mktemp("annotations"), np.zeros((192, 320, 3), np.uint8)
    writer = AnnotationWriter(root / "work", CLASSES, ArraySource([pixels]), AnnotationOptions())
    for index in range(3):
        labels, car = plain_street(), np.s_[50:60, 20 + 4 * index : 40 + 4 * index]
        ids, flow = np.zeros(labels.shape, np.int32), np.zeros((*labels.shape, 2), np.float32)
        labels[car], ids[car], flow[car] = CAR, 1234, (-4, 0)
        labels[90], labels[50:60, 100:104] = MARKING, PEDESTRIAN
        painting = SimpleNamespace(
            labels=labels, ids=ids, flow=flow, depth_m=np.where(labels == SKY, np.inf, 12.5), is_cut=index != 1
        )
        painting.drawing = SimpleNamespace(plan=next(iter(plans())))
        writer.write(SimpleNamespace(pixels=pixels, painting=painting, given_maps=None))
    writer.publish(durable.Output(root / "truth", "folder"))
    return root / "truth"


def test_maps_have_the_values_of_cityscapes_and_kitti(folder):
    labels, instances, depth = (read_labels(folder / kind / "00000.png") for kind in ("labels", "instances", "depth"))
    assert np.unique(labels).tolist() == [7, 11, 23, 24, 26]
    assert np.array_equal(instances, np.where(labels == 26, 26000, labels.astype(int)))
    assert np.array_equal(depth, np.where(labels == 23, 0, 3200))


def test_flow_goes_both_ways_and_is_invalid_where_it_is_occluded(folder):
    forward, stays_visible = read_flow(folder / "flow" / "00000.png")
    backward, was_visible = read_flow(folder / "flow_backward" / "00001.png")
    assert (forward[:, 110, 44].tolist(), backward[:, 110, 84].tolist()) == ([8, 0], [-8, 0])
    assert stays_visible[0, 110, [20, 44, 84]].tolist() == [True, True, False]
    assert was_visible[0, 110, [20, 44, 84]].tolist() == [True, False, True]
    assert not read_flow(folder / "flow" / "00001.png")[1].any()


def test_boxes_have_tracks_and_can_be_scored(folder):
    coco = COCO(folder / "coco.json")
    cars = coco.loadAnns(coco.getAnnIds(iscrowd=False))
    assert [(car["track_id"], car["bbox"]) for car in cars] == [(1234, [left, 100, 40, 20]) for left in (40, 48, 56)]
    scores = COCOeval(coco, coco.loadRes([{**car, "score": 1} for car in cars]), "segm")
    scores.evaluate()
    scores.accumulate()
    scores.summarize()
    assert scores.stats[0] == pytest.approx(1)


@pytest.mark.parametrize("share", [0, 0.002, 0.5, 0.99, 1])
def test_masks_are_encoded_as_pycocotools_does(share):
    mask = np.random.default_rng(0).random((70, 90)) < share
    expected, found = coco_masks.encode(np.asfortranarray(mask, np.uint8)), describe_mask(mask)
    assert found["segmentation"]["counts"].encode() == expected["counts"]
    assert (found["bbox"], found["area"]) == (coco_masks.toBbox(expected).tolist(), coco_masks.area(expected))


@pytest.mark.long
@pytest.mark.parametrize("num_frames", [1, 4])
def test_the_masks_of_a_street_are_those_of_its_instance_maps(street_model, drive_file, num_frames):
    truth = drive_file.with_name("truth")
    for _ in range(2):
        street_model.translate(drive_file, end=f"{num_frames}f", work_size="input").save("a.mp4", annotations=truth, overwrite=True)
    coco = COCO(truth / "coco.json")
    assert len(coco.imgs) == len(coco.imgToAnns) == num_frames
    for one in coco.anns.values():
        instances = read_labels(truth / "instances" / coco.imgs[one["image_id"]]["file_name"])
        assert np.array_equal(coco.annToMask(one), instances == one["instance_value"])
