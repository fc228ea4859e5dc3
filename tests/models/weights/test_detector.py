"""OWL-ViT finds things by name."""

import numpy as np
import pytest
import torch
from skimage import data

from vidgen.errors import ConfigError
from vidgen.media.imaging.association import box_overlaps
from vidgen.media.imaging.conditions import resize_image
from vidgen.models.weights import hub

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("real_weights")]


def test_things_are_found_once_each_and_absent_ones_are_not():
    found = hub.load(hub.OWL_VIT).detect(data.astronaut()[:400], ["face", "giraffe"])
    assert [one.name for one in found] == ["face"]
    assert box_overlaps(np.array(found[0].box), np.array([178, 70, 272, 176])) > 0.6


def test_a_whole_sentence_is_refused():
    with pytest.raises(ConfigError, match="too long"):
        hub.load(hub.OWL_VIT).detect(data.astronaut(), ["the woman in the orange suit who smiles at us from the left"])


def test_boxes_and_scores_are_those_of_transformers():
    from transformers import CLIPTokenizer, OwlViTConfig, OwlViTForObjectDetection
    from transformers.image_utils import OPENAI_CLIP_MEAN, OPENAI_CLIP_STD

    name = "Astronaut's café-2"
    folder = hub.fetch(hub.OWL_VIT)
    square = resize_image(data.astronaut(), (768, 768))
    image = torch.tensor((square / 255 - OPENAI_CLIP_MEAN) / OPENAI_CLIP_STD).permute(2, 0, 1)[None].float()
    text = CLIPTokenizer.from_pretrained(folder)([f"a photo of a {name}"], return_tensors="pt")
    with torch.inference_mode():
        expected = OwlViTForObjectDetection.from_pretrained(folder, config=OwlViTConfig())(pixel_values=image, **text)
    x, y, width, height = expected.pred_boxes[0, expected.logits.argmax()].numpy() * 768
    best = hub.load(hub.OWL_VIT).detect(square, [name], min_score=0)[0]
    assert best.score == pytest.approx(float(expected.logits.max().sigmoid()), rel=1e-3)
    assert best.box == pytest.approx(np.clip([x - width / 2, y - height / 2, x + width / 2, y + height / 2], 0, 768), abs=0.1)
