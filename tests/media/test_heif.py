"""Photos in HEIC and AVIF, as phones and browsers save them."""

import numpy as np
import pytest
from PIL import ExifTags, Image

from tests.media_clips import psnr, smooth_frames
from vidgen.errors import InputError
from vidgen.media import images
from vidgen.media.color import make_profile
from vidgen.media.frames import open_source

PHOTO = smooth_frames(1, 64, 96)[0]
DISPLAY_P3 = 12
each_format = pytest.mark.parametrize("name", ["IMG_1.HEIC", "photo.avif"])


def saved(path, pixels=PHOTO, **options):
    Image.fromarray(pixels).save(path, quality=95, **options)
    return path


@each_format
def test_a_photo_opens_upright_and_its_location_is_noticed(tmp_path, name):
    exif = Image.Exif()
    exif[ExifTags.Base.Orientation] = 6
    exif[ExifTags.IFD.GPSInfo] = {ExifTags.GPS.GPSLatitudeRef: "N"}
    path = saved(tmp_path / name, np.rot90(PHOTO).copy(), exif=exif.tobytes())
    (frame,) = source = open_source(path)
    assert source.size == images.read_size(path) == PHOTO.shape[:2]
    assert psnr(frame.pixels, PHOTO) > 33
    assert images.lost_exif(path, is_kept=True) == ["location"]
    path.write_bytes(images.encode_like(path, PHOTO // 2))
    assert psnr(images.read_image(path), PHOTO // 2) > 33


@each_format
def test_the_profile_of_a_photo_is_obeyed(tmp_path, name):
    flat, profile = np.full((64, 64, 3), (200, 90, 70), np.uint8), make_profile(DISPLAY_P3, None)
    as_png = images.read_image(saved(tmp_path / "photo.png", flat, icc_profile=profile))
    assert as_png[9, 9, 0] > 210
    assert images.read_image(saved(tmp_path / name, flat, icc_profile=profile))[9, 9] == pytest.approx(as_png[9, 9], abs=3)


@each_format
def test_the_color_codes_of_a_photo_are_obeyed(tmp_path, name):
    path = saved(tmp_path / name, np.full((64, 64, 3), (200, 90, 70), np.uint8))
    path.write_bytes(path.read_bytes().replace(b"colrnclx\0\1", b"colrnclx\0" + bytes([DISPLAY_P3])))
    assert images.read_image(path)[9, 9, 0] > 210


def test_a_burst_opens_at_its_main_image_whatever_its_name(tmp_path):
    burst = saved(tmp_path / "burst.heic", PHOTO // 2, save_all=True, append_images=[Image.fromarray(PHOTO)], primary_index=1)
    assert psnr(images.read_image(burst.rename(tmp_path / "burst.jpg")), PHOTO) > 33


@each_format
def test_half_a_photo_is_refused(tmp_path, name):
    path = saved(tmp_path / name)
    path.write_bytes(path.read_bytes()[: path.stat().st_size // 2])
    with pytest.raises(InputError, match=r"damaged|not a readable image"):
        images.read_image(path)
