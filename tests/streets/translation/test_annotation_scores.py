"""Scored against itself with the tools of each format, the ground truth is perfect and has the right number of objects."""

import json

import numpy as np
import pytest
from PIL import Image
from pycocotools.coco import COCO
from pycocotools.cocoeval import COCOeval

from vidgen.media import labels

pytestmark = [pytest.mark.long, pytest.mark.filterwarnings("ignore::DeprecationWarning", "ignore::RuntimeWarning")]

ROAD, HOUSE, POLE, SKY, PERSON, RIDER, CAR, BICYCLE = 7, 11, 17, 23, 24, 25, 26, 33
NUM_FRAMES = 3
OBJECTS = [  # class, instance, place
    (CAR, 0, np.s_[62:84, 160:215]),  # behind a pole
    (CAR, 1, np.s_[62:76, 40:66]),  # behind a person who is larger
    (PERSON, 2, np.s_[55:100, 47:59]),
    (PERSON, 3, np.s_[63:71, 118:121]),  # too small to be a target
    (RIDER, 4, np.s_[58:76, 90:100]),
    (BICYCLE, 4, np.s_[76:92, 90:100]),
]


@pytest.fixture(scope="module")
def truth(street_model, tmp_path_factory):
    """Footage with a segmenter's instance maps: the background is 255, and the ids change in each frame."""
    classes, ids = np.full((128, 256), ROAD, np.uint8), np.full((128, 256), 255, np.uint8)
    classes[:66], classes[:20] = HOUSE, SKY
    for label, number, place in [*OBJECTS, (POLE, 255, np.s_[20:92, 186:190]), (ROAD, 255, np.s_[82:86, 93:97])]:
        classes[place], ids[place] = label, number
    instances = [np.where(ids == 255, ids, (ids + index) % 5) for index in range(NUM_FRAMES)]
    table, folder = labels.named("cityscapes"), tmp_path_factory.mktemp("scores") / "truth"
    frames = [table.colorize(classes)] * NUM_FRAMES
    translation = street_model.translate([classes] * NUM_FRAMES, instances=instances, frames=frames, table=table, work_size="input")
    translation.save(folder.with_name("a.mp4"), annotations=folder, annotation_format="mot,cityscapes,coco")
    return folder


@pytest.mark.parametrize(("only_pedestrians", "num_tracks"), [(True, 1), (False, 5)])
def test_trackeval(truth, tmp_path, only_pedestrians, num_tracks):
    trackeval = pytest.importorskip("trackeval")
    rows = np.loadtxt(truth / "mot/gt/gt.txt", delimiter=",")
    objects = json.loads((truth / "coco.json").read_text())["annotations"]
    people = [one["track_id"] for one in objects if one["category_id"] in (PERSON, RIDER)]
    found = rows[np.isin(rows[:, 1], people) if only_pedestrians else rows[:, 6] == 1]
    (tmp_path / "exact/data").mkdir(parents=True)
    np.savetxt(tmp_path / "exact/data/mot.txt", found[:, :7], "%d", ",")
    places = {"GT_FOLDER": str(truth), "TRACKERS_FOLDER": str(tmp_path), "SKIP_SPLIT_FOL": True, "SEQ_INFO": {"mot": None}}
    dataset = trackeval.datasets.MotChallenge2DBox({**places, "DO_PREPROC": only_pedestrians})
    data = dataset.get_preprocessed_seq_data(dataset.get_raw_seq_data("exact", "mot"), "pedestrian")
    assert (data["num_gt_ids"], data["num_gt_dets"]) == (num_tracks, NUM_FRAMES * num_tracks)
    assert trackeval.metrics.CLEAR().eval_sequence(data)["MOTA"] == 1
    assert trackeval.metrics.HOTA().eval_sequence(data)["HOTA"].mean() == pytest.approx(1)


@pytest.mark.parametrize("kind", ["bbox", "segm"])
@pytest.mark.parametrize(("file", "num_objects"), [("coco.json", 6), ("coco/annotations.json", 5)])
def test_pycocotools(truth, file, num_objects, kind):
    coco = COCO(truth / file)
    scores = COCOeval(coco, coco.loadRes([{**one, "score": 1} for one in coco.anns.values()]), kind)
    scores.evaluate()
    scores.accumulate()
    scores.summarize()
    assert scores.stats[0] == pytest.approx(1)
    assert len(coco.anns) == NUM_FRAMES * num_objects
    assert min(coco.cats) > 0


def test_cityscapesscripts(truth, tmp_path, monkeypatch):
    """The predictions are what its own tool paints from the polygons."""
    from cityscapesscripts.evaluation import evalInstanceLevelSemanticLabeling as evaluation  # noqa: N813
    from cityscapesscripts.preparation.json2instanceImg import json2instanceImg

    polygons = str(min(truth.glob("cityscapes/gtFine/train/*/*_polygons.json")))
    written = polygons.replace("polygons.json", "instanceIds.png")
    monkeypatch.chdir(tmp_path)
    json2instanceImg(polygons, "painted.tif")
    painted, expected = (np.array(Image.open(file)) for file in ("painted.tif", written))
    values = np.unique(painted[painted >= 1000])
    assert len(values) == len(OBJECTS)
    assert len(set(zip(painted.flat, expected.flat, strict=True))) == len(np.unique(expected))  # equal but for their numbering

    for value in values:
        Image.fromarray(painted == value).save(f"{value}.png")
    (tmp_path / "found.txt").write_text("".join(f"{value}.png {value // 1000} 1\n" for value in values))
    for name, setting in {"predictionPath": str(tmp_path), "gtInstancesFile": "gt.json", "JSONOutput": False}.items():
        monkeypatch.setattr(evaluation.args, name, setting)
    monkeypatch.setattr(np, "in1d", lambda values, others: np.isin(values, others).ravel(), raising=False)  # gone from NumPy
    monkeypatch.setattr(evaluation, "writeDict2JSON", lambda *_: None)  # it fails on the integers of NumPy 2
    scores = evaluation.evaluateImgLists([str(tmp_path / "found.txt")], [written], evaluation.args)
    assert scores["averages"]["allAp"] == pytest.approx(1)
