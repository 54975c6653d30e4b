# Example of a custom dissemination strategy. See docs/guides/custom-strategies.md.
name: pull
description: Pull gossip with feedback and a counter. Demers et al. report a residue of 3.1% and 2.7 transmissions per node (table 3, k = 1).

nodes: 1000
topology: complete
strategy:
  module: ../strategies/pull.ts
  parameters: { k: 1 }
settings: { antiEntropy: 0 }
links: { delay: 20 ms }

workload:
  from: n1
  once: 0

end: 40 s
assert:
  - residue: { atLeast: 0.5%, atMost: 9% } # the mean is 3.1%; the bounds allow for variation between runs
