"""Each format is read by its own tools, and says what the maps say."""

import configparser
import json
from dataclasses import replace

import numpy as np
import pytest
from pycocotools.coco import COCO

from tests.street_scenes import maps
from tests.streets.test_lighting import car, paint
from vidgen.media import labels
from vidgen.media.images import read_labels
from vidgen.media.imaging.masks import overlap
from vidgen.media.imaging.polygons import joined, polygons_around
from vidgen.streets.annotations.visibility import visible_share

pytestmark = pytest.mark.filterwarnings("ignore::DeprecationWarning")


@pytest.fixture(scope="module")
def truth(street_model, tmp_path_factory):
    folder = tmp_path_factory.mktemp("formats") / "my_truth"
    translation = street_model.translate(maps(5, 2, (192, 320)), table=labels.named("street"), work_size="input")
    translation.save(folder.with_name("a.mp4"), annotations=folder, annotation_format="yolo,mot,cityscapes,coco", min_box_size=16)
    return folder


def objects_in(truth):
    return [one for one in json.loads((truth / "coco.json").read_text())["annotations"] if not one["iscrowd"]]


@pytest.mark.long
@pytest.mark.parametrize("name", ["yolo", "coco"])
def test_supervision_reads_the_large_objects_with_classes_from_zero(truth, name):
    from supervision import DetectionDataset

    places = {"yolo": ("images", "labels", "data.yaml"), "coco": ("images", "annotations.json")}[name]
    dataset = getattr(DetectionDataset, f"from_{name}")(*(str(truth / name / place) for place in places), force_masks=True)
    found = dataset.annotations[min(dataset.image_paths)]
    expected = [one for one in objects_in(truth) if one["image_id"] == 1 and max(one["bbox"][2:]) >= 16]
    assert dataset.classes[:3] == ["person", "rider", "car"]
    assert found.class_id.tolist() == [one["category_id"] - 24 for one in expected] != []
    instances = read_labels(truth / "instances/00000.png")
    for box, mask, one in zip(found.xyxy, found.mask, expected, strict=True):
        assert np.allclose([*box[:2], *box[2:] - box[:2]], one["bbox"], atol=1.01)
        assert mask[instances == one["instance_value"]].mean() > 0.9


@pytest.mark.long
def test_pycocotools_reads_polygons_and_supercategories(truth):
    coco = COCO(truth / "coco/annotations.json")
    largest = max(coco.imgToAnns[1], key=lambda one: one["area"])
    assert overlap(coco.annToMask(largest) > 0, read_labels(truth / "instances/00000.png") == largest["instance_value"]) > 0.9
    assert coco.getCatIds(supNms=["human"]) == [1, 2]
    assert [file.name for file in truth.glob("*.json")] == ["coco.json"]  # converters read each of them, even hidden ones


@pytest.mark.long
def test_mot_counts_from_one_and_marks_small_boxes(truth):
    rows, expected = np.loadtxt(truth / "mot/gt/gt.txt", delimiter=","), objects_in(truth)
    assert (rows[:, :6] - [0, 0, 1, 1, 0, 0]).tolist() == [[one["image_id"], one["track_id"], *one["bbox"]] for one in expected]
    assert rows[:, 6].tolist() == [max(one["bbox"][2:]) >= 16 for one in expected]
    assert rows[:, 7].tolist() == [3 if one["category_id"] != 24 else 1 if max(one["bbox"][2:]) >= 16 else 8 for one in expected]
    sequence = configparser.ConfigParser()
    sequence.read(truth / "mot/seqinfo.ini")
    assert (truth / "mot" / "{imdir}/{seqlength:0>6}{imext}".format(**sequence["Sequence"])).is_file()


@pytest.mark.long
def test_cityscapesscripts_paint_the_labels_from_the_polygons(truth, tmp_path):
    from cityscapesscripts.helpers.csHelpers import getCsFileInfo
    from cityscapesscripts.preparation.json2labelImg import json2labelImg

    polygons = min(truth.glob("cityscapes/gtFine/train/*/*_polygons.json"))
    json2labelImg(str(polygons), str(tmp_path / "painted.png"))
    written = read_labels(polygons.with_name(polygons.name.replace("polygons.json", "labelIds.png")))
    assert (read_labels(tmp_path / "painted.png") == written).mean() > 0.999
    assert getCsFileInfo(str(polygons)).city == "my-truth"


def test_the_parts_of_a_mask_become_one_polygon_of_their_area():
    mask = np.zeros((20, 30), bool)
    mask[2:10, 3:12] = mask[2:10, 14:30] = mask[19, 0] = True
    x, y = joined(polygons_around(mask)).T
    assert abs(x @ np.roll(y, 1) - y @ np.roll(x, 1)) / 2 == mask.sum()
    assert (x.min(), y.min(), x.max(), y.max()) == (0, 2, 30, 20)


@pytest.mark.long
def test_another_car_and_the_edge_of_the_frame_lower_the_visible_share():
    def share(*vehicles):
        (painting,) = paint(vehicles=vehicles)
        return visible_share(painting.ids == 1, painting)

    assert share(*car(0, 16)) > 0.95
    assert 0.25 < share(*car(0, 16), replace(car(0.9, 10)[0], identity=2)) < 0.75
    assert 0.2 < share(*car(4, 8)) < 0.7
