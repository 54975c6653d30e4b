# Burst loss, as on radio links. Anti-entropy recovers the rumors that mongering fails to deliver.
#
# Each link alternates between a good and a bad state (the Gilbert-Elliott model), and drops about 10% of all packets.
# Replace `burstLoss` with `loss: 10%` to compare burst loss with independent loss. Use `--set antiEntropy=0 --runs 30`
# to see some runs lose messages permanently.
name: bursts
description: Links alternate between no loss and 80% loss. About 10% of all packets are dropped, but every message is delivered.

nodes: 25
topology: torus:5
strategy: mongering
links:
  delay: { exponential: { min: 20 ms, scale: 10 ms } }
  burstLoss: { goodToBad: 2.9%, badToGood: 20%, lossWhenBad: 80% }
settings: { antiEntropy: 500 ms }

workload:
  poisson: 100 ms
  messages: 40

timeout: 30 s
assert:
  - inOrder
  - noneLost
  - delivered: { fraction: 99%, within: 4 s }
