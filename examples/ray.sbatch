#!/bin/bash
# Translates a list of clips on a Ray cluster that lasts as long as this SLURM job.
#SBATCH --nodes=8 --ntasks-per-node=1 --cpus-per-task=32 --gres=gpu:4 --time=8:00:00 --requeue
export RAY_USAGE_STATS_ENABLED=0 RAY_AUTH_MODE=token
export SRUN_CPUS_PER_TASK=$SLURM_CPUS_PER_TASK    # since SLURM 22.05, srun does not inherit it
RAY_AUTH_TOKEN=$(python -c 'import secrets; print(secrets.token_hex(32))')
export RAY_AUTH_TOKEN
head=$(scontrol show hostnames "$SLURM_JOB_NODELIST" | head -n 1)
srun --nodes=1 --ntasks=1 -w "$head" ray start --head --port=6379 --include-dashboard=false --block &
sleep 20
srun --nodes=$((SLURM_NNODES - 1)) --ntasks=$((SLURM_NNODES - 1)) --exclude="$head" ray start --address="$head:6379" --block &
sleep 20
vidgen translate runs/street --inputs list.jsonl -o results --engine ray --address "$head:6379" --gpus-per-worker 0.5
