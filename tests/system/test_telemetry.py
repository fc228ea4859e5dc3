"""Optional libraries are loaded without their usage statistics."""

import os
import subprocess
import sys

from tests.conftest import REPOSITORY


def test_engines_are_loaded_without_their_reporting(tmp_path):
    (tmp_path / "openvino_telemetry.py").write_text("")
    (tmp_path / "openvino.py").write_text("try:\n import openvino_telemetry as reporter\nexcept ImportError:\n reporter = None")
    program = "import os, vidgen; print(vidgen.system.telemetry.import_openvino().reporter, os.environ['ORT_DISABLE_TELEMETRY'])"
    environment = {"PYTHONPATH": os.pathsep.join(map(str, (tmp_path, REPOSITORY)))}
    printed = subprocess.check_output([sys.executable, "-c", f"{program}; import openvino_telemetry"], env=environment, text=True)
    assert printed == "None 1\n"


def test_the_client_of_the_hub_does_not_report():
    program = "import vidgen, huggingface_hub.constants as settings; print(settings.HF_HUB_DISABLE_TELEMETRY)"
    assert subprocess.check_output([sys.executable, "-c", program], env={"PYTHONPATH": str(REPOSITORY)}, text=True) == "True\n"
