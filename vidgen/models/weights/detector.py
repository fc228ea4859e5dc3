"""Finds things in an image by their English names: `hub.load(hub.OWL_VIT).detect(image, ["dog", "flag"])`."""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import torch
from tokenizers import Regex, Tokenizer, models, normalizers, pre_tokenizers
from torch import Tensor

from vidgen.errors import ConfigError
from vidgen.media.imaging.association import box_overlaps
from vidgen.media.imaging.conditions import resize_image
from vidgen.models.networks import owl_vit
from vidgen.models.networks.named_layers import Layers
from vidgen.models.networks.owl_vit import Candidates

MIN_SCORE = 0.1
"""The usual threshold for OWL-ViT. Its scores are no probabilities: a plain view of a thing has 0.2 to 0.8."""
_SAME_BOX_OVERLAP = 0.5
_CAPTION = "a photo of a {}"
_START, _END = "<|startoftext|>", "<|endoftext|>"
_PIECES = r"'s|'t|'re|'ve|'m|'ll|'d|[\p{L}]+|[\p{N}]|[^\s\p{L}\p{N}]+"
"""Where CLIP splits a text before it encodes pairs of bytes."""


@dataclass(frozen=True)
class Detection:
    """A thing in an image: what was asked for, a score in 0..1, and its box (left, top, right, bottom) in pixels."""

    name: str
    score: float
    box: tuple[float, float, float, float]


class Detector:
    """OWL-ViT with its tokenizer, whose files are in `folder`; `hub.load(hub.OWL_VIT)` gives the published one."""

    def __init__(self, layers: Layers, folder: Path) -> None:
        self._layers = layers
        self._tokenizer = _clip_tokenizer(folder)
        self._texts: dict[str, Tensor] = {}

    def detect(self, pixels: np.ndarray, names: Sequence[str], min_score: float = MIN_SCORE) -> list[Detection]:
        """The things of some names in an image, uint8 [H,W,3] in RGB; the best first. Further names take almost no time.

        Names do not compete: the same box may be found as "dog" and as "animal".

        Raises:
            ConfigError: a name has more than about ten words.
        """
        return self.select(self.propose(pixels), pixels.shape[:2], names, min_score)

    @torch.inference_mode()
    def propose(self, pixels: np.ndarray, *, keep_aspect: bool = False) -> Candidates:
        """Run the slow half of `detect`, which does not depend on the names.

        Args:
            keep_aspect: do not stretch a wide image to a square. One that is twice as wide as high then takes half the time.
        """
        aspect = min(1, pixels.shape[0] / pixels.shape[1]) if keep_aspect else 1
        height = owl_vit.PATCH * math.ceil(aspect * owl_vit.SIDE / owl_vit.PATCH)
        image = torch.tensor(resize_image(pixels, (height, owl_vit.SIDE))).to(self._layers.device)
        return owl_vit.propose(self._layers, image.permute(2, 0, 1) / 255).cpu()

    @torch.inference_mode()
    def select(
        self, candidates: Candidates, size: Sequence[int], names: Sequence[str], min_score: float = MIN_SCORE
    ) -> list[Detection]:
        """The quick half of `detect`, for an image of (height, width)."""
        height, width = size
        boxes = candidates.boxes.numpy() * (width, height, width, height)
        found = []
        for name in names:
            scores = candidates.scores(self._embedding(name))[:, 0].numpy()
            found += [Detection(name, float(scores[i]), tuple(boxes[i].tolist())) for i in _local_best(boxes, scores, min_score)]
        return sorted(found, key=lambda detection: -detection.score)

    @torch.inference_mode()
    def scores(self, candidates: Candidates, names: Sequence[str]) -> np.ndarray:
        """How well each of N candidates fits each of T names, [N,T] in 0..1."""
        return candidates.scores(torch.cat([self._embedding(name) for name in names])).numpy()

    def _embedding(self, name: str) -> Tensor:
        if name not in self._texts:
            caption = self._tokenizer.encode(_CAPTION.format(name)).ids
            tokens = [self._tokenizer.token_to_id(_START), *caption, self._tokenizer.token_to_id(_END)]
            if len(tokens) > owl_vit.MAX_TOKENS:
                raise ConfigError(f"{name!r} is too long for the detector; expected a few English words, such as 'red car'")
            self._texts[name] = owl_vit.embed_text(self._layers, torch.tensor([tokens]).to(self._layers.device)).cpu()
        return self._texts[name]


def _local_best(boxes: np.ndarray, scores: np.ndarray, min_score: float) -> list[int]:
    """Non-maximum suppression: the indices of the boxes that no better one overlaps much."""
    kept: list[int] = []
    for index in np.argsort(-scores)[: np.count_nonzero(scores >= min_score)].tolist():
        if not (box_overlaps(boxes[kept], boxes[index]) > _SAME_BOX_OVERLAP).any():
            kept.append(index)
    return kept


def _clip_tokenizer(folder: Path) -> Tokenizer:
    pairs = models.BPE.from_file(str(folder / "vocab.json"), str(folder / "merges.txt"), end_of_word_suffix="</w>")
    tokenizer = Tokenizer(pairs)
    tokenizer.normalizer = normalizers.Sequence([normalizers.NFC(), normalizers.Lowercase()])
    words = pre_tokenizers.Split(Regex(_PIECES), behavior="removed", invert=True)
    tokenizer.pre_tokenizer = pre_tokenizers.Sequence([words, pre_tokenizers.ByteLevel(add_prefix_space=False)])
    return tokenizer
