#!/bin/sh
# The machines share this directory, for example over NFS. Each plays one shard at a time, on all of its cores.
seq 20 | parallel --sshlogin anna,bert --workdir . --jobs 1 \
  peerster network sweep ../networks/bursts.yaml --vary fanOut=1,2,3 --vary coin=0.2,0.5,0.8 --runs 1000 --output-dir results --shard {}/20
