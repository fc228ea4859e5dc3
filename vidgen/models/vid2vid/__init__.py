"""vid2vid: each frame from its condition and the frames generated before it.

    frame = mask * drawn + (1 - mask) * warp(previous frame, flow)

Start with `recurrence`, which holds this equation, and then read one file of `generators`. `model` adds the discriminators and
the losses, and `kinds` turns settings into a model. `vidgen.nn` offers the same parts as plain PyTorch modules.

Source: Wang et al., "Video-to-Video Synthesis", NeurIPS 2018, and facts of the authors' release.
Where we differ on purpose: the temporal discriminators' learning rate decays too; learning rates decay by the step
instead of the epoch; every input frame gets an output frame; a video may start from nothing, from an image or from another
translator's images. Options the original does not have are off by default: hinge loss, spectral norm, resize-convolution,
L1 loss, and corruption of the past frames (noise and dropout), which is what keeps a generator steady on its own frames.
"""
