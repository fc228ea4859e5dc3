"""All commands with their file and class in `vidgen.app.commands` and a line of help, grouped in the order of a workflow.

`vidgen --help` reads only this.
"""

from collections.abc import Mapping
from dataclasses import dataclass


@dataclass(frozen=True)
class Row:
    """A command.

    Attributes:
        task: `file:Class`; empty for `completion`.
        help: the first line of the class's docstring.
    """

    task: str
    help: str


@dataclass(frozen=True)
class Table:
    """A group of commands.

    Attributes:
        default: the command to use if none is given.
    """

    help: str
    commands: Mapping[str, Row]
    default: str | None = None
    details: str = ""


HEADINGS: Mapping[str, Mapping[str, Row | Table]] = {
    "Start": {
        "demo": Row("demo:Demo", "Translate a drive, animate a photo, and measure both."),
        "translate": Row("translate:Translate", "Make a street of label maps, or run a model of your own."),
        "animate": Row("animate:Animate", "Animate a still image, loop a clip, or learn one (SinGAN)."),
        "evaluate": Row("evaluate:Evaluate", "Check whether a video is steady, and measure its quality."),
        "report": Row("report:Report", "Put scores, findings and training curves on one page."),
        "studio": Row("studio:Studio", "Make streets, animate photos, check and edit clips in the browser."),
    },
    "Edit a clip": {
        "label": Row("label:Label", "Label a whole clip from a name, a click, a box or a painted frame."),
        "edit": Row("edit_clip:Edit", "Remove, move, blur or cut out the objects of a clip."),
        "keyframes": Row("keyframes:Keyframes", "Give a whole clip the style of a few frames that you painted over."),
        "deflicker": Row("deflicker:Deflicker", "Steady the brightness, color and texture of a video."),
    },
    "Work with one image": {
        "sample": Row("images:Sample", "Generate new images in the style of a single image."),
        "super-resolve": Row("images:SuperResolve", "Enlarge an image with detail from the image itself."),
        "edit-image": Row("images:EditImage", "Hide the seams in a photo whose parts you moved by hand."),
        "harmonize": Row("images:Harmonize", "Blend a pasted object into an image."),
        "paint": Row("images:Paint", "Render a rough painting in the style of an image."),
    },
    "Compare and measure": {
        "compare": Row("compare:Compare", "Play videos side by side, to judge them by eye."),
        "class-scores": Row("evaluate:ClassScores", "Count the generated images that a classifier recognizes."),
        "study": Table(
            "Run perceptual studies with people.",
            {
                "build": Row("study:Build", "Create a page with questions about generated images or clips."),
                "score": Row("study:Score", "Summarize the answers to a study."),
            },
            default="build",
            details="'vidgen study INPUT... -o PAGE' is short for 'vidgen study build'.",
        ),
        "flow": Table(
            "Estimate, evaluate and train optical flow.",
            {
                "estimate": Row("flow:Estimate", "Estimate the optical flow between two images or along a video."),
                "eval": Row("flow:Eval", "Measure engines (comma-separated) against ground-truth flow."),
                "table": Row("flow:Table", "Compare the accuracy, robustness and speed of flow engines."),
                "train": Row("flow:Train", "Train the flow network, or continue training it."),
            },
            default="estimate",
            details="'vidgen flow A [B] -o OUT' is short for 'vidgen flow estimate'.",
        ),
    },
    "Train a model": {
        "train": Row("train:Train", "Train a model on your own clips, or from a configuration file."),
        "data": Table(
            "Generate, check, import, pack and preview data.",
            {
                "check": Row("data:CheckData", "Check a data set by reading every file as in training."),
                "drive": Row("drive:GenerateDrive", "Generate the label and instance maps of a drive."),
                "import": Row("data:ImportData", "Convert a well-known data set for training."),
                "pack": Row("data:PackData", "Pack a data set into tar shards for training."),
                "preview": Row("data:PreviewData", "Draw a contact sheet, with label maps in color."),
            },
        ),
        "condition": Row("condition:Condition", "Draw the edges, lines, poses or faces of a video."),
        "config": Table(
            "List, check, print and create configuration files.",
            {
                "list": Row("config:ListConfigurations", "List the included configurations."),
                "check": Row("config:CheckConfiguration", "Validate a configuration file and list every error."),
                "show": Row("config:ShowConfiguration", "Print all settings, with inherited ones and defaults."),
                "new": Row("config:NewConfiguration", "Write a commented configuration template."),
                "schema": Row("config:Schema", "Print the JSON schema, for completion in editors."),
            },
        ),
        "styles": Row("styles:StylesOfClasses", "Cluster the styles of each class in a data set."),
    },
    "Use a model": {
        "models": Table(
            "List translators; import and inspect model weights.",
            {
                "list": Row(
                    "models:ListModels",
                    "List translators with their configurations, and the included models.",
                ),
                "download": Row("download:Download", "Download the pretrained networks, to work offline later."),
                "slim": Row("models:SlimModel", "Write a model file with only what translation needs, a fraction of the size."),
                "import": Row("models:ImportModel", "Convert published weights to a weights file of vidgen."),
                "info": Row("models:Info", "Describe a weights file or run."),
            },
        ),
        "edit-labels": Row("edit:EditLabels", "Change objects in label maps, and let a model draw them."),
        "live": Row("live:Live", "Translate a camera or a stream in real time."),
        "export": Row("export:Export", "Export one step of a model to run without vidgen."),
        "bench": Row("bench:Bench", "Measure the speed and accuracy of every backend."),
        "jobs": Table(
            "Follow and repeat batches of many inputs.",
            {
                "status": Row("jobs:Status", "Show the finished, failed and remaining inputs of a batch."),
                "retry": Row("jobs:Retry", "Rerun a batch for all unfinished inputs."),
            },
        ),
    },
    "Setup": {
        "doctor": Row("doctor:Doctor", "Show versions and devices for bug reports, or check a run."),
        "completion": Row("", "Print the shell completion script."),
    },
}

ACTIVITIES: Mapping[str, str] = {
    "demo": "preparing the demo",
    "translate": "loading the model",
    "animate": "preparing the animation",
    "evaluate": "preparing the measurements",
    "studio": "starting the studio",
    "label": "preparing to label",
    "edit": "preparing the edit",
    "deflicker": "preparing to deflicker",
    "condition": "preparing to draw",
    **dict.fromkeys(("train", "keyframes", "flow train"), "preparing the training"),
    **dict.fromkeys(("sample", "super-resolve", "edit-image", "harmonize", "paint"), "preparing the model of the image"),
    **dict.fromkeys(("export", "styles", "bench"), "loading the model"),
}
"""What a job says at once, since loading its libraries takes seconds."""
