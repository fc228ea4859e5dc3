"""Train vid2vid with a plain PyTorch loop, on a folder with images/ and labels/, or with train_A/ and train_B/.

python examples/train_vid2vid.py DATA model.safetensors
vidgen translate model.safetensors LABELS -o result.mp4
"""

import argparse

import torch
from torch.utils.data import DataLoader, RandomSampler

from vidgen import nn

SIZE = (64, 128)


def main(data: str, out: str, steps: int, workers: int) -> None:
    """Train the generator against both discriminators, and save it."""
    torch.manual_seed(0)
    clips = nn.ClipDataset(data, num_frames=4, size=SIZE)
    loader = DataLoader(clips, sampler=RandomSampler(clips, num_samples=steps), num_workers=workers)

    generator = nn.SequentialGenerator(clips.num_labels, size="small")
    image_discriminator = nn.ImageDiscriminator(clips.num_labels, base_channels=16)
    video_discriminator = nn.VideoDiscriminator(base_channels=16)
    discriminators = torch.nn.ModuleList([image_discriminator, video_discriminator])
    temporal_loss = nn.TemporalConsistencyLoss()
    generator_optimizer = torch.optim.Adam(generator.parameters(), 1e-3, betas=(0.5, 0.999))
    discriminator_optimizer = torch.optim.Adam(discriminators.parameters(), 2e-4, betas=(0.5, 0.999))

    for step, batch in enumerate(loader, 1):
        labels, real, flow, confidence = batch["labels"], batch["target"], batch["flow"], batch["confidence"]
        output, _ = generator(labels)
        fake = output.frames
        real_images = image_discriminator(real, labels)
        real_motion = video_discriminator(real, flow)

        l1 = (fake - real).abs().mean()  # stands in for the paper's VGG loss, which needs a download
        loss = nn.generator_loss(image_discriminator(fake, labels), real_images)
        loss += nn.generator_loss(video_discriminator(fake, flow), real_motion)
        loss += 10 * nn.flow_loss(output.flow, flow, confidence, real)
        loss += 10 * temporal_loss(fake, flow=flow, confidence=confidence)
        loss += 10 * l1
        generator_optimizer.zero_grad()
        loss.backward()
        generator_optimizer.step()

        loss = nn.discriminator_loss(image_discriminator(fake.detach(), labels), real_images)
        loss += nn.discriminator_loss(video_discriminator(fake.detach(), flow), real_motion)
        discriminator_optimizer.zero_grad()
        loss.backward()
        discriminator_optimizer.step()

        if step in (1, steps) or step % 25 == 0:
            print(f"step {step} of {steps}: L1 {l1.item():.3f}, discriminators {loss.item():.3f}")
    generator.save(out, size=SIZE, table=clips.table, overwrite=True)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("data")
    parser.add_argument("out", help="the weights file; it is replaced if it exists")
    parser.add_argument("--steps", type=int, default=200)
    parser.add_argument("--workers", type=int, default=2)
    main(**vars(parser.parse_args()))
