"""Classes are matched by what their names mean."""

import pytest

from vidgen.media import labels
from vidgen.media.label_names import is_street, nearest_classes

FINE = (
    *labels.CAMVID.names,
    *("terrain", "traffic light", "truck", "bus", "train", "motorcycle", "bicycle", "wall", "lane marking", "ego vehicle"),
)


def mapped(names, known=FINE):
    return {names[index]: known[place] for index, place in nearest_classes(names, known).items()}


@pytest.mark.parametrize(
    ("table", "expected"),
    [
        ("cityscapes", {"rider": "cyclist", "traffic sign": "sign", "caravan": "truck", "guard rail": "fence", "parking": "road"}),
        ("cityscapes_train_ids", {"vegetation": "tree", "person": "pedestrian", "sidewalk": "pavement"}),
        ("camvid_32", {"LaneMkgsDriv": "lane marking", "Truck_Bus": "truck", "TrafficLight": "traffic light", "Wall": "wall"}),
        ("camvid_32", {"MotorcycleScooter": "motorcycle", "SUVPickupTruck": "car", "Bicyclist": "cyclist", "Train": "train"}),
        ("mapillary", {"On Rails": "train", "Car Mount": "ego vehicle", "Motorcyclist": "cyclist", "Pothole": "road"}),
        ("mapillary", {"Lane Marking - General": "lane marking", "Crosswalk - Plain": "lane marking", "Sand": "terrain"}),
        ("carla", {"road line": "lane marking", "rider": "cyclist", "static": "unlabelled"}),
    ],
)
def test_the_classes_of_streets_stay_apart_where_a_model_has_them(table, expected):
    names = labels.named(table).names
    assert mapped(names).items() >= (expected | {name: name for name in names if name in FINE}).items()


def test_a_model_without_fine_classes_gets_the_general_ones():
    expected = ["tree", "sign", "car", "car", "car", "cyclist", "cyclist", "building", "road", "road"]
    assert list(mapped(FINE[12:], labels.CAMVID.names).values()) == expected


def test_plurals_and_other_spellings_are_the_same_class():
    names = ["Roads", "Buses", "TrafficSigns", "RoadLines", "traffic-lights", "Lane Marking - Dashed Line", "Grass", "boats"]
    assert list(mapped(names).values()) == ["road", "bus", "sign", "lane marking", "traffic light", "lane marking", "terrain"]


def test_the_same_standard_name_comes_before_a_relative():
    assert mapped(["Bicyclist"], ["person", "bicycle", "Riders"]) == {"Bicyclist": "Riders"}


def test_tables_of_all_sorts_of_things_are_no_streets():
    assert [name for name in ("ade20k", "coco_stuff", "voc", "mapillary") if is_street(labels.named(name).names)] == ["mapillary"]
