"""A history of generated images for discriminators."""

import torch
from torch import Tensor

from vidgen.models.networks.references import Filled


class ImagePool(Filled):
    """Returns each image or, once `size` images are stored, with probability 1/2 an earlier one instead.

    Source: Shrivastava et al., CVPR 2017, as pix2pixHD uses it. The images are part of checkpoints, and random numbers come from
    `torch.manual_seed`, so resumed training is identical to uninterrupted training. Images of a new shape start a new history.

    Buffers:
        pictures: [up to size, C, H, W].
    """

    pictures: Tensor

    def __init__(self, size: int) -> None:
        super().__init__()
        self.size = size
        self.register_buffer("pictures", torch.empty(0))

    def forward(self, images: Tensor) -> Tensor:
        """[N,C,H,W] -> the same shape, without gradient."""
        images = images.detach()
        if self.size == 0:
            return images
        if self.pictures.shape[1:] != images.shape[1:]:
            self.pictures = images.new_empty((0, *images.shape[1:]), dtype=torch.float32)
        return torch.cat([self._exchange(image.unsqueeze(0)) for image in images])

    def _exchange(self, image: Tensor) -> Tensor:
        if len(self.pictures) < self.size:
            self.pictures = torch.cat([self.pictures, image.float()])
            return image
        if torch.rand(()) < 0.5:
            return image
        chosen = int(torch.randint(self.size, ()))
        earlier = self.pictures[chosen : chosen + 1].clone()
        self.pictures[chosen] = image[0]
        return earlier
