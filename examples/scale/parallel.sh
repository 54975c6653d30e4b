#!/bin/sh
# The machines must share this directory, for example over NFS. Each machine runs one shard at a time on all its cores.
seq 20 | parallel --sshlogin anna,bert --workdir . --jobs 1 \
  peerster network sweep ../networks/bursts.yaml --vary fanOut=1,2,3 --vary coin=0.2,0.5,0.8 --runs 1000 --output-dir results --shard {}/20
