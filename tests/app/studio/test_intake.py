"""What is dropped keeps its names, and a wrong guess about it can be overruled."""

import io
import zipfile
from pathlib import Path

import pytest
from PIL import Image

from tests.app.studio import test_jobs
from tests.app.studio.test_jobs import EXAMPLES, drop, dropped, flickering, small_maps
from tests.media_clips import smooth_frames, write_clip
from vidgen.app.studio.intake import add_path
from vidgen.app.studio.names import portable
from vidgen.app.studio.projects import Projects

folder, client, _in_an_empty_folder = test_jobs.folder, test_jobs.client, test_jobs._in_an_empty_folder


@pytest.mark.parametrize("name", ["cfg 7.5", "हिन्दी वीडियो", "می‌خواهم", "Zoë's take (2) [final], 50% & more", "🎬"])
def test_a_name_that_files_can_have_stays(name):
    assert portable(name) == name


def test_other_names_change_only_where_they_must():
    names = ["a/b: c?", "..", "-v", "nul", "f%04d", "क" * 200 + "7"]
    assert list(map(portable, names)) == ["a_b_ c_", "file", "v", "_nul", "f_04d", "क" * 59 + "7"]


def test_videos_keep_their_names_through_a_backup_and_its_unzipped_folder(client, folder):
    titles = ["cfg 7.5", "हिन्दी", "a: [b]?"]
    clips = {f"{title}.mkv": write_clip(Path(f"{n}.mkv"), smooth_frames(2 + n)) for n, title in enumerate(titles)}
    project = dropped(client, clips)
    assert project["stem"] == "cfg 7.5, हिन्दी, a_ [b]_"
    backup = client.get(f"/{project['id']}/archive").content
    with zipfile.ZipFile(io.BytesIO(backup)) as archive:
        unzipped = {f"My backup/{name}": archive.read(name) for name in archive.namelist()}
        archive.extractall("unzipped")
    opened = client.get(f"/{add_path(Projects(folder), Path('unzipped')).id}").json
    for copy in (project, opened, dropped(client, {"a.zip": backup}), dropped(client, unzipped | {"My backup/.DS_Store": b"1"})):
        assert (copy["name"], [reel["title"] for reel in copy["reels"]]) == (", ".join(titles), titles)
    assert add_path(Projects(folder), folder / project["id"]).id == project["id"]


def test_the_project_file_of_another_program_makes_no_backup(client):
    clip = write_clip(Path("a.mkv"), smooth_frames(2))
    assert dropped(client, {"app/project.json": b'{"name": "app"}', "app/intro.mkv": clip})["name"] == "intro"


@pytest.mark.parametrize(("name", "colors"), [("IMG_1.HEIC", None), ("lake.avif", None), ("lake.png", 64), ("lake.gif", 32)])
def test_a_photo_opens_as_one_however_it_was_saved(client, name, colors):
    photo = Image.open(EXAMPLES / "lake.jpg").resize((480, 270))
    (photo.quantize(colors) if colors else photo).save(name)
    project = dropped(client, {name: Path(name)})
    assert (project["frames"], project["has_maps"], project["note"]) == (1, False, None)


def test_label_maps_with_a_palette_are_still_label_maps(client):
    Image.fromarray(small_maps(1)[0]).quantize(64).save("map.png")
    assert dropped(client, {"map.png": Path("map.png")})["has_maps"]


@pytest.mark.parametrize("clean", [flickering(0)[:9], [frame[::2, ::2].copy() for frame in flickering(0)]])
def test_names_give_the_direction_of_clips_that_do_not_match(client, clean):
    project = dropped(
        client, {"clean.mkv": write_clip(Path("a.mkv"), clean), "noisy.mkv": write_clip(Path("b.mkv"), flickering(0.2))}
    )
    change = client.get(f"/{project['id']}/change").json
    assert (change["source"], change["target"], change["is_guessed"]) == ("video-2", "video-1", False)
    assert not {"/", "="} & set(change["problem"] or "")


def test_an_error_names_the_dropped_file(client):
    assert drop(client, {"My trip.mp4": b"no video"}).json["error"].startswith("My trip.mp4: ")
