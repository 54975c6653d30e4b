# Lossy links: losses come in bursts, as on radio. Anti-entropy finds what mongering has lost.
name: bursts
description: Links that are good for a while, then lose four datagrams of five. A tenth is lost in all, and no message is.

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
