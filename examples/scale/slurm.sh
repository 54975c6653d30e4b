#!/bin/sh
#SBATCH --array=1-20
peerster network sweep ../networks/bursts.yaml --vary fanOut=1,2,3 --vary coin=0.2,0.5,0.8 --runs 1000 --output-dir results --shard "$SLURM_ARRAY_TASK_ID/20"
