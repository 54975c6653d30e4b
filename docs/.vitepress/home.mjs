// The banner of the home page. It is not front matter in README.md, because GitHub would show that as a table.
import { createMarkdownRenderer } from 'vitepress';

/** The lines are short enough for a phone. */
const EXAMPLES = `
\`\`\`sh
peerster network up --nodes 24
\`\`\`

\`\`\`python
def test_gossip(peerster_network):
    net = peerster_network("ring", nodes=4)
    n1, n2, n3, n4 = net
    n2.kill()
    n3.await_message(n1.send("hello"))
\`\`\`
`;

/** Returns the front matter of the home page. The theme shows `examples` and a screenshot in the banner. */
export async function createHome({ srcDir, markdown, site, logger }) {
  const md = await createMarkdownRenderer(srcDir, markdown, site.base, logger);
  return { ...HOME, examples: md.render(EXAMPLES) };
}

const HOME = {
  layout: 'home',
  title: 'Documentation',
  hero: {
    text: 'Gossip nodes that you control over gRPC',
    tagline: 'Run one node on UDP, or test a whole network with partitions, packet loss and crashes.',
    actions: [
      { theme: 'brand', text: 'Get started', link: '/getting-started/quickstart' },
      { theme: 'alt', text: 'Try it in your browser', link: '/getting-started/playground' },
    ],
  },
  features: [
    {
      title: 'Drive nodes from your tests',
      details: 'Start nodes, add peers, send messages and watch them arrive from Python, Go or TypeScript.',
      link: '/getting-started/harness',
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
