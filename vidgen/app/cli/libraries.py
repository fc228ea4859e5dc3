"""Tells a broken installation from a bug."""

import sys

from vidgen.errors import VidgenError

_MIN_OPENCV = 5


def opencv_fault(error: BaseException) -> VidgenError | None:
    """Blame an unexpected error on OpenCV if that is too old or gone.

    All its packages fill the folder `cv2`, so installing or removing one for another program changes ours without a conflict.
    """
    if isinstance(error, ImportError) and error.name == "cv2":
        found = "cannot be loaded"
    elif "cv2" not in sys.modules:
        return None
    elif (version := getattr(sys.modules["cv2"], "__version__", None)) is None:
        found = "is incomplete"
    elif int(version.partition(".")[0]) < _MIN_OPENCV:
        found = f"is version {version}"
    else:
        return None
    return VidgenError(
        f"OpenCV {_MIN_OPENCV} is needed, but the installed one {found} ({error})",
        hint=f'pip install --force-reinstall --no-deps "opencv-python-headless>={_MIN_OPENCV}"',
    )
