"""OWL-ViT: each patch of an image proposes a box, with an embedding that can be compared with that of any text.

The tensors are named as in Hugging Face's transformers, which takes longer to import than this network takes to run.

Source: Minderer et al., "Simple Open-Vocabulary Object Detection with Vision Transformers", ECCV 2022.
"""

from dataclasses import dataclass

import torch
from torch import Tensor
from torch.nn import functional as F

from vidgen.models.networks.frozen import normalized
from vidgen.models.networks.named_layers import Layers, attend

SIDE = 768
"""Pixels of the square that the network sees."""
PATCH = 32
"""Pixels of the side of a patch."""
MAX_TOKENS = 16
"""Of a text, with those that mark its start and end."""
_MEAN = (0.48145466, 0.4578275, 0.40821073)
_DEVIATION = (0.26862954, 0.26130258, 0.27577711)
_HEAD_CHANNELS = 64
_QUICK_GELU_SLOPE = 1.702
_LOGIT_EPSILON = 1e-4


@dataclass(frozen=True)
class Candidates:
    """What the N patches of an image propose, whatever is asked for later.

    Attributes:
        boxes: [N,4], (left, top, right, bottom) in 0..1.
        embeddings: [N,C], of length 1.
        shifts, scales: [N,1], which turn a cosine into a logit.
    """

    boxes: Tensor
    embeddings: Tensor
    shifts: Tensor
    scales: Tensor

    def cpu(self) -> Candidates:
        """Copy them to the CPU."""
        return Candidates(self.boxes.cpu(), self.embeddings.cpu(), self.shifts.cpu(), self.scales.cpu())

    def scores(self, texts: Tensor) -> Tensor:
        """[N,T] in 0..1 for the embeddings of texts [T,C]: sigmoid((cosine + shift) * scale)."""
        return torch.sigmoid((self.embeddings @ texts.T + self.shifts) * self.scales)


def embed_text(layers: Layers, tokens: Tensor) -> Tensor:
    """The embeddings [T,C], of length 1, of texts as token ids [T,L]. The end of a text has the highest id; anything may follow."""
    model = layers["owlvit.text_model"]
    states = model["embeddings.token_embedding"].weight[tokens] + model["embeddings.position_embedding"].weight[: tokens.shape[1]]
    states = model["final_layer_norm"].norm(_encode(model, states, is_causal=True))
    ends = states[torch.arange(len(tokens), device=tokens.device), tokens.argmax(dim=1)]
    return F.normalize(layers["owlvit.text_projection"].linear(ends), dim=-1)


def propose(layers: Layers, image: Tensor) -> Candidates:
    """Propose a candidate for each patch of an image [3,H,SIDE] in 0..1; H is a multiple of `PATCH` up to `SIDE`.

    The network learned from wide images that were padded below. Leaving out the patches of that padding saves their time.
    """
    model = layers["owlvit.vision_model"]
    patching = model["embeddings.patch_embedding"]
    cells = patching.convolve(normalized(image[None], _MEAN, _DEVIATION), stride=patching.weight.shape[-1])
    states = torch.cat([model.tensor("embeddings.class_embedding")[None, None], cells.flatten(2).mT], dim=1)
    states = model["pre_layernorm"].norm(states + model["embeddings.position_embedding"].weight[: states.shape[1]])
    states = model["post_layernorm"].norm(_encode(model, states, is_causal=False))[0]
    patches = layers["layer_norm"].norm(states[1:] * states[:1])
    head = layers["class_head"]
    return Candidates(
        boxes=_boxes(layers["box_head"], patches, num_columns=cells.shape[-1]),
        embeddings=F.normalize(head["dense0"].linear(patches), dim=-1),
        shifts=head["logit_shift"].linear(patches),
        scales=F.elu(head["logit_scale"].linear(patches)) + 1,
    )


def _encode(model: Layers, states: Tensor, *, is_causal: bool) -> Tensor:
    """The transformer of CLIP, [B,N,C] -> [B,N,C]."""
    num_heads = states.shape[-1] // _HEAD_CHANNELS
    for block in model["encoder.layers"].numbered():
        inner = block["layer_norm1"].norm(states)
        queries, keys, values = (block["self_attn"][name].linear(inner) for name in ("q_proj", "k_proj", "v_proj"))
        states = states + block["self_attn.out_proj"].linear(attend(queries, keys, values, num_heads, is_causal=is_causal))
        hidden = block["mlp.fc1"].linear(block["layer_norm2"].norm(states))
        states = states + block["mlp.fc2"].linear(hidden * torch.sigmoid(_QUICK_GELU_SLOPE * hidden))
    return states


def _boxes(head: Layers, patches: Tensor, num_columns: int) -> Tensor:
    """Boxes [N,4] in 0..1. The head predicts how the logits of center and size differ from those of a box at the patch itself."""
    steps = torch.arange(1, num_columns + 1, device=patches.device) / num_columns
    centers = torch.cartesian_prod(steps, steps).flip(1)[: len(patches)]
    own = torch.cat([centers, torch.full_like(centers, 1 / num_columns)], dim=1)
    own_logits = torch.log(own + _LOGIT_EPSILON) - torch.log1p(_LOGIT_EPSILON - own)
    hidden = F.gelu(head["dense1"].linear(F.gelu(head["dense0"].linear(patches))))
    centers, sizes = torch.sigmoid(head["dense2"].linear(hidden) + own_logits).chunk(2, dim=1)
    in_square = torch.cat([centers - sizes / 2, centers + sizes / 2], dim=1)
    height = len(patches) / num_columns**2
    return (in_square / torch.tensor([1, height, 1, height], device=patches.device)).clamp(0, 1)
