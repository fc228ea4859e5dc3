"""What the help shows first, how it groups the rest, and what a mistaken command is pointed to."""

from collections.abc import Mapping

USUAL_HEADING = "Usual options"

_GROUPS: Mapping[str, Mapping[str, str]] = {
    "translate": {
        USUAL_HEADING: "out like frames light weather instances label_encoding start end seed open overwrite",
        "Further inputs of a model": "depth depth_encoding first_frame input class unedited invert styles style reference",
    },
    "animate": {
        USUAL_HEADING: "out loop like num_frames camera motion arrow find aspect seed open overwrite",
        "What moves in a photo": "weather only depth click mask freeze save_mask direction flow",
        "Methods and training": "method vary start_scale alpha beta score time_limit run max_size dry_run",
    },
    "evaluate": {
        USUAL_HEADING: "open table consistency rank_by source target csv paper fail_if fail_on_findings out overwrite",
        "Other metrics": "protocol metrics list_metrics identity melting reference_set styles pretrained strict fail_on_melting",
        "Optical flow": "fast flow flow_weights flow_from strides cache no_cache",
        "Label maps, depth and mattes": "kind flow_files backward_flow_files depth_scale max_depth valid_masks cameras",
        "Segmentation": "instances annotations label_maps label_encoding segmenter segmenter_range segmenter_classes",
    },
    "label": {USUAL_HEADING: "out find click not box street preview overlay instances open overwrite"},
    "edit": {USUAL_HEADING: "out remove blur pixelate background move select cutout preview open overwrite"},
    "edit-labels": {USUAL_HEADING: "out remove move scale set_class paint instances over open overwrite"},
    "keyframes": {USUAL_HEADING: "out at time_limit quality start end open overwrite"},
    "deflicker": {USUAL_HEADING: "out kind source strength quality start end open overwrite"},
    "sample": {USUAL_HEADING: "out num_samples size aspect method time_limit seed overwrite"},
    "train": {
        USUAL_HEADING: "out time_limit steps resume street with_frames init set dry_run device overwrite",
        "Several processes and machines": "devices hosts rendezvous restarts requeue",
    },
    "condition": {USUAL_HEADING: "to out points people line_width crop start end overwrite"},
    "live": {USUAL_HEADING: "source out to apply label_encoding port time_limit overwrite"},
}
"""For the commands with many options. The others show all of theirs in one list."""
UNLISTED_OPTIONS = {"animate": ("strength",)}
"""Stored batches and studio projects hold these, but another option does the same."""
_SHARED_GROUPS = {"Speed and hardware": "device precision threads backend compile"}

_SUGGESTIONS = {
    "street drive": "translate street-hd LABELS -o street.mp4",
    "upscale enlarge sr": "super-resolve PHOTO -o large.png",
    "loop cinemagraph animation": "animate PHOTO_OR_CLIP --loop",
    "blur anonymize": "edit CLIP --blur faces",
    "remove erase": "edit CLIP --remove OBJECT",
    "segment track": "label CLIP --find OBJECT",
    "rank check measure": "evaluate VIDEO...",
    "restyle stylize": "keyframes CLIP PAINTED_FRAME",
    "test inference predict": "translate MODEL LABELS -o result.mp4",
    "harmonization": "harmonize PASTED --image PHOTO -o result.png",
    "editing": "edit-image PHOTO EDITED -o result.png",
    "paint2image": "paint PAINTING --image PHOTO -o result.png",
    "singan main_train random_samples": "sample PHOTO --method singan -o samples.png",
    "vid2vid pix2pixhd pix2pix": "config list",
}
"""By the words that people try as commands."""


def option_headings(command: str) -> dict[str, str]:
    """Map the options of a command to their headings, in the order of the help; empty if it has few."""
    headings: dict[str, str] = {}
    if command in _GROUPS:
        for heading, names in {**_GROUPS[command], **_SHARED_GROUPS}.items():
            headings |= {name: heading for name in names.split() if name not in headings}
    return headings


def suggest_line(word: str) -> str | None:
    """Find the command line that does what a mistaken command asks for."""
    return next(
        (f"vidgen {line}" for words, line in _SUGGESTIONS.items() if word.lower().removesuffix(".py") in words.split()), None
    )
