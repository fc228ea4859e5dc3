"""Answers the flags of NVIDIA's vid2vid and pix2pixHD, and those of SinGAN, with their equivalents in vidgen."""

from collections.abc import Collection, Mapping, Sequence
from pathlib import Path

from vidgen.system.platforms import quoted

_SCHEDULE = "--set model.schedules.0"
"""In an answer, 0 becomes the last schedule of the recipe: the originals train one scale in a call, the finest so far."""
_LABELS = "data.condition.labels"

TRAINING = {
    "--dataroot": "--set data.root={}",
    "--name": "-o runs/{}",
    "--checkpoints_dir": "-o {}/NAME",
    "--continue_train": "--resume",
    "--load_pretrain": "--init MODEL, after 'vidgen models import'",
    "--gpu_ids": "--device cuda:N or cpu, or --devices COUNT",
    "--n_gpus_gen": "not needed; each of --devices has the whole model",
    "--fp16": "--precision bf16",
    "--tf_log": "--set train.tensorboard=true",
    "--batchSize": "--set train.batch_size={}",
    "--nThreads": "--set data.workers={}",
    "--dataset_mode": "the configuration: vid2vid/street, vid2vid/face or vid2vid/pose",
    "--label_nc": f"follows from {_LABELS}.table; for 0, see --input_nc",
    "--input_nc": '--set "data.condition={pictures: [train_A]}"; for vid2vid add "model.generator.foreground_labels=[]"',
    "--use_instance": "not needed; train_inst is read if it exists",
    "--no_instance": "--set data.condition.instances=null",
    "--instance_feat": "--set model.encoder.regions=instances",
    "--label_feat": "--set model.encoder.regions=labels",
    "--feat_num": "--set model.encoder.num_features={}",
    "--nef": "--set model.encoder.base_channels={}",
    "--n_downsample_E": "--set model.encoder.num_downsamplings={}",
    "--loadSize": "--set data.width={} data.height=null",
    "--fineSize": "--set data.crop_width={} data.crop_height={}",
    "--resize_or_crop": "follows from data.width, data.crop_width and data.enlarge",
    "--no_flip": "--set data.flip=false",
    "--max_t_step": "--set data.max_frame_step={}",
    "--ngf": "--set model.generator.base_channels={}",
    "--n_blocks": "--set model.generator.num_blocks={}",
    "--n_blocks_global": "--set model.generator.num_blocks={}",
    "--n_blocks_local": "--set model.generator.num_local_blocks={}",
    "--n_downsample_G": "--set model.generator.num_downsamplings={}",
    "--n_downsample_global": "--set model.generator.num_downsamplings={}",
    "--n_scales_spatial": "--set model.generator.num_scales={}",
    "--n_local_enhancers": "--set model.generator.num_enhancers={}",
    "--netG": "the configuration: pix2pixhd/street is global, and pix2pixhd/street_2048 is local",
    "--n_frames_G": "--set model.num_input_frames={}",
    "--no_first_img": "--set model.first_frame=zeros",
    "--no_flow": "--set model.generator.flow=none",
    "--fg": "not needed; vid2vid/street has the foreground branch",
    "--fg_labels": '--set "model.generator.foreground_labels=[{}]"',
    "--ndf": "--set model.discriminators.base_channels={}",
    "--num_D": "--set model.discriminators.num_scales={}",
    "--n_layers_D": "--set model.discriminators.num_layers={}",
    "--n_frames_D": "--set model.discriminators.num_temporal_frames={}",
    "--n_scales_temporal": "--set model.discriminators.num_temporal_scales={}",
    "--pool_size": "--set model.discriminators.pool_size={}",
    "--no_ganFeat_loss": "--set model.losses.feature_matching_weight=0",
    "--no_vgg": "--set model.losses.perceptual_weight=0",
    "--no_vgg_loss": "--set model.losses.perceptual_weight=0",
    "--lambda_feat": "--set model.losses.feature_matching_weight={} model.losses.perceptual_weight={}",
    "--lambda_F": "--set model.losses.flow_weight={}",
    "--lambda_T": "--set model.losses.warp_weight={} model.losses.flow_warp_weight={}",
    "--TTUR": "--set model.two_time_scales=true",
    "--lr": _SCHEDULE + ".learning_rate={}",
    "--niter": _SCHEDULE + ".epochs={}",
    "--niter_decay": _SCHEDULE + ".decay_epochs={}",
    "--niter_step": _SCHEDULE + ".grow_every_epochs={}",
    "--niter_fix_global": _SCHEDULE + ".finest_only_epochs={}",
    "--n_frames_total": _SCHEDULE + ".clip_frames={}",
    "--max_frames_per_gpu": _SCHEDULE + ".window_frames={} model.schedules.0.max_window_frames={}",
    "--max_frames_backpropagate": _SCHEDULE + ".max_backpropagate_frames={}",
}
"""In each answer, {} stands for the flag's value."""
TESTING = {
    "--dataroot": "the input, as in 'vidgen translate MODEL {}/test_A', or test_label for pix2pixHD's label maps",
    "--name": "the model, as in 'vidgen translate runs/{} LABELS'",
    "--results_dir": "-o {}",
    "--which_epoch": "a folder of RUN/checkpoints as the model",
    "--how_many": "--end {}f",
    "--start_frame": "--start {}f",
    "--use_instance": "--instances DATA/test_inst",
    "--use_real_img": "--first-frame DATA/test_B/SEQUENCE",
    "--use_single_G": "--first-frame MODEL, with an imported pix2pixHD",
    "--loadSize": "that of the model, or --work-size input",
    "--gpu_ids": "--device cuda:N or cpu",
    "--fp16": "--precision bf16",
}
SINGAN = {
    "--input_name": "the image, as in 'vidgen sample {} --method singan -o samples.png'",
    "--input_dir": "part of the image's path",
    "--ref_name": "the changed image of harmonize, edit-image or paint",
    "--mode": "the command: sample, animate, super-resolve, harmonize, edit-image or paint",
    "--max_size": "--max-size {}",
    "--sr_factor": "--factor {}",
    "--manualSeed": "--seed {}",
    "--not_cuda": "--device cpu",
    **dict.fromkeys(("--scale_h", "--scale_v"), "--size WIDTHxHEIGHT"),
    **{f"--{task}_start_scale": "--start-scale {}" for task in ("gen", "harmonization", "editing", "paint")},
}
_OF_COMMAND: Mapping[str, Mapping[str, str]] = {
    "train": {"--input_name": SINGAN["--input_name"], **TRAINING},
    "translate": {**dict.fromkeys(TRAINING, "not needed; the model's file has its settings"), **TESTING},
    **dict.fromkeys(("sample", "animate", "super-resolve", "harmonize", "edit-image", "paint"), SINGAN),
}


def equivalents(command: str, arguments: Sequence[str], own_options: Collection[str]) -> dict[str, str]:
    """Return what to write for each flag of the originals in a command line, unless the command has that flag itself."""
    known = _OF_COMMAND.get(command, {})
    last_schedule = _last_schedule(arguments)
    found = {}
    for word, following in zip(arguments, [*arguments[1:], ""], strict=True):
        flag, _, value = word.partition("=")
        if flag in known and flag not in own_options:
            value = value or ("" if following.startswith("-") else following)
            found[flag] = known[flag].replace("{}", quoted(value or "VALUE")).replace("schedules.0", f"schedules.{last_schedule}")
    return found


def _last_schedule(arguments: Sequence[str]) -> int:
    """Return the position of the last schedule in the included recipe that a command line names; 0 without one."""
    from vidgen.system import config

    recipes = set(config.shipped().values())
    recipe = next((path for word in arguments if (path := config.find(Path(word))) in recipes), None)
    schedules = () if recipe is None else config.read(recipe).data["model"].get("schedules", ())
    return max(0, len(schedules) - 1)
