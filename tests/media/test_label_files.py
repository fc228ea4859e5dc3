"""A label table is read as Windows, spreadsheets and annotation tools save it; a wrong cell is named with its line."""

from pathlib import Path

import pytest

from vidgen.errors import InputError
from vidgen.media import label_files, labels
from vidgen.media.labels import LabelTable

TABLE = "name,id,r,g,b\nsky,0,70,130,180\nroad,1,128,64,128\ncar,2,0,0,142\nignore,255,0,0,0\n"
RIGHT = LabelTable(("sky", "road", "car"), ((70, 130, 180), (128, 64, 128), (0, 0, 142)), (0, 1, 2), (255,))


@pytest.mark.parametrize(
    "changed",
    [
        TABLE.replace(",", ";"),
        TABLE.replace(",", "\t"),
        TABLE.replace(",", " , "),
        TABLE.replace("name,id,r,g,b", "Name,ID,R,G,B"),
        TABLE.replace("name,id,r,g,b", "Class Name,Pixel Value,Red,Green,Blue"),
        TABLE.replace("ignore,", "Ignore,"),
        TABLE.replace("\n", "\n,,,,\n") + ",,,,\n\n",
        TABLE.replace("\n", "\r\n"),
        "My classes,,,,\n\n" + TABLE,
        "sep=;\n" + TABLE.replace(",", ";"),
        TABLE.replace("128,64,128", "128.0,64.0,128.0"),
        TABLE.replace(",", ";").replace("128;64;128", "128,0;64,0;128,0"),
    ],
)
@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le"])
def test_a_table_is_read_as_spreadsheets_save_it(tmp_path: Path, changed: str, encoding: str) -> None:
    (tmp_path / "a.csv").write_bytes(changed.encode(encoding))
    assert LabelTable.from_file(tmp_path / "a.csv") == RIGHT


@pytest.mark.parametrize(
    ("cells", "message"),
    [
        ("bus,x,0,60,100", "line 6: id is 'x'; expected a whole number from 0 to 65535"),
        ("bus,3,0,60,", "line 6: b is empty; expected a whole number from 0 to 255"),
        ("bus,3,0,60,1.5", r"line 6: b is '1\.5'"),
        ("bus,3,0,60,300", "line 6: b is '300'"),
        (",3,0,60,100", "line 6: has no name"),
    ],
)
def test_a_wrong_cell_is_named_with_its_line(tmp_path: Path, cells: str, message: str) -> None:
    (tmp_path / "a.csv").write_text(TABLE + cells + "\n")
    with pytest.raises(InputError, match=message):
        LabelTable.from_file(tmp_path / "a.csv")


def test_lists_of_annotation_tools_are_tables(tmp_path: Path) -> None:
    files = {
        "labelmap.txt": "# label:color_rgb:parts:actions\nbackground:0,0,0::\nmy car:250,50,83::\n",
        "label_colors.txt": "0 0 0\t\tbackground\n250 50 83\tmy car\n",
        "class_names.txt": "__ignore__\nbackground\nmy car\n",
        "_classes.csv": "Pixel Value, Class\n0, background\n1, my car\n",
    }
    for name, text in files.items():
        (tmp_path / name).write_text(text)
        table = LabelTable.from_file(tmp_path / name)
        assert table.names == ("background", "my car")
        assert table.values == (None if "color" in text or "colors" in name else (0, 1))
        if table.values is None:
            assert table.colors == ((0, 0, 0), (250, 50, 83))


def test_a_cvat_line_without_a_color_is_refused(tmp_path: Path) -> None:
    (tmp_path / "labelmap.txt").write_text("background:0,0,0::\ncar:::\n")
    with pytest.raises(InputError, match="line 2: 'car:::' states no color"):
        LabelTable.from_file(tmp_path / "labelmap.txt")


def test_colors_of_lists_of_names_are_those_of_pascal_voc() -> None:
    assert tuple(map(label_files.voc_color, range(21))) == labels.named("voc").colors
    assert label_files.voc_color(255) == (224, 224, 192)


def test_the_description_of_label_maps_leads_to_their_table(tmp_path: Path) -> None:
    (tmp_path / "labels.json").write_text('{"vidgen": "1", "input": "clip", "table": "out/labels.table.json", "head": "x"}')
    with pytest.raises(InputError, match="describes label maps") as caught:
        LabelTable.from_file(tmp_path / "labels.json")
    assert caught.value.hint == "their label table is labels.table.json"
