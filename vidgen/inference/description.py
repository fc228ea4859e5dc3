"""Describe a weights file. Imports torch only when one is read."""

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from vidgen.errors import CheckpointError
from vidgen.system import durable


def info(file: Path) -> dict[str, Any]:
    """Describe a weights file, the latest checkpoint of a run folder, or a file of styles.

    Raises:
        CheckpointError: it is not a weights file of vidgen.
    """
    from vidgen.inference.styles import KIND as STYLES_KIND
    from vidgen.models.conditions.settings import ConditionSettings
    from vidgen.models.weights.checkpoints import find_weights
    from vidgen.models.weights.model_file import ModelCard, fill
    from vidgen.system import config

    weights, path = find_weights(file)
    if weights.metadata.get("kind") == STYLES_KIND:
        return _styles_info(path)
    card = ModelCard.read(weights.metadata, str(path))
    translator = card.build_for(weights, path)
    fill(translator, weights, path)
    table, (height, width) = card.table, card.size
    condition = config.from_data(card.condition, ConditionSettings, str(path))
    return {
        "file": str(path),
        "kind": card.kind,
        "size": f"{width}x{height}",
        "parameters": sum(parameter.numel() for parameter in translator.parameters()),
        "generator_parameters": sum(parameter.numel() for parameter in translator.generator.parameters()),
        "condition": {
            "labels": table.num_classes if table else None,
            "pictures": list(condition.pictures) or None,
            "edges": bool(condition.edges) or None,
            "instances": bool(condition.instances) or None,
        },
        "labels": list(table.names) if table else None,
        "past_frames": translator.num_past_frames,
        "imported": _imported(weights.metadata, path),
        "pretrained": dict(card.pretrained) or None,
        "vidgen": card.version,
        **_identity(path),
    }


def _imported(metadata: Mapping[str, str], path: Path) -> Any:
    """The source of imported weights, as recorded by `import_weights`."""
    try:
        return json.loads(metadata.get("imported", "null"))
    except (ValueError, RecursionError) as error:
        raise CheckpointError(f"{path}: its metadata about where the weights were imported from is damaged") from error


def _styles_info(path: Path) -> dict[str, Any]:
    from vidgen.inference.styles import KIND, Styles

    styles = Styles.read(path)
    counts = {f"class {label}": f"{len(centers)} styles" for label, centers in styles.centers.items()}
    return {
        "file": str(path),
        "kind": KIND,
        "channels": styles.num_channels,
        "classes": counts,
        "origin": dict(styles.origin),
        **_identity(path),
    }


def _identity(path: Path) -> dict[str, Any]:
    return {"bytes": path.stat().st_size, "sha256": durable.fingerprint(path).sha256}
