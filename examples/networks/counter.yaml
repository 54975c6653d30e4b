# Example of a custom dissemination strategy. See docs/guides/custom-strategies.md.
name: counter
description: Rumor mongering with feedback and a counter. Demers et al. report a residue of 3.7% and 3.3 transmissions per node (table 1, k = 2).

nodes: 1000
topology: complete
strategy:
  module: ../strategies/counter.ts
  parameters: { k: 2 }
settings: { antiEntropy: 0 }
links: { delay: 20 ms }

workload:
  from: n1
  once: 0

end: 60 s
assert:
  - residue: { atLeast: 1%, atMost: 8% } # the mean is 3.7%; the bounds allow for variation between runs
