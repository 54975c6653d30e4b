// The banner of the home page. It is not front matter in README.md, because GitHub would show that as a table.
export const home = {
  layout: 'home',
  title: 'Documentation',
  hero: {
    name: 'Peerster',
    text: 'Gossip nodes that you control over gRPC',
    tagline: 'Run one node on UDP, or test a whole network with partitions, packet loss and crashes.',
    image: { src: '/logo.svg', alt: 'A message spreads from one node to its peers' },
    actions: [
      { theme: 'brand', text: 'Get started', link: '/getting-started/quickstart' },
      { theme: 'alt', text: 'Try it in your browser', link: '/getting-started/playground' },
    ],
  },
  features: [
    {
      title: 'Drive nodes from your tests',
      details: 'Start nodes, add peers, send messages and watch them arrive from Python, Go or TypeScript.',
      link: '/getting-started/harness-python',
    },
    {
      title: 'Reproduce failures',
      details: 'The emulated engine is deterministic, so the same seed replays the same run.',
      link: '/concepts/simulation',
    },
    {
      title: 'Teach distributed systems',
      details: 'Write a gossip node step by step, check it against the protocol and grade a whole class.',
      link: '/guides/write-a-node/',
    },
  ],
};
