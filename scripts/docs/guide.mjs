// Generates the sequence diagrams for docs/guides/write-a-node as docs/media/guide-NAME.svg. Each diagram has its own background, so
// it is readable in both light and dark themes.
import { importTypeScript } from '../lib/import-typescript.mjs';

/** The diagrams by name. A step is `[from, to, label]`, `[from, to, label, 'lost']` or `[node, note]`. */
const DIAGRAMS = {
  datagrams: {
    description: 'A message reaches every node because each node forwards it to all of its peers',
    nodes: ['Ann', 'Bob', 'Cat', 'Dan'],
    steps: [
      ['Ann', 'Bob', 'simple “hello”'],
      ['Bob', 'Cat', 'simple “hello”'],
      ['Bob', 'Dan', 'simple “hello”'],
    ],
  },
  rumors: {
    description: 'A rumor is sent to one peer, which acknowledges it and forwards it to another peer',
    nodes: ['Ann', 'Bob', 'Cat'],
    steps: [
      ['Ann', 'Bob', 'rumor Ann 1 “hello”'],
      ['Bob', 'Ann', 'status: next is Ann 2'],
      ['Bob', 'Cat', 'rumor Ann 1 “hello”'],
      ['Cat', 'Bob', 'status: next is Ann 2'],
    ],
  },
  status: {
    description: 'Cat is missing two rumors and receives one in response to each Status',
    nodes: ['Bob', 'Cat'],
    steps: [
      ['Cat', 'Bob', 'status: next is Ann 2'],
      ['Bob', 'Cat', 'rumor Ann 2'],
      ['Cat', 'Bob', 'status: next is Ann 3'],
      ['Bob', 'Cat', 'rumor Ann 3'],
      ['Cat', 'Bob', 'status: next is Ann 4'],
      ['Bob', 'in sync'],
    ],
  },
  coin: {
    description:
      'Ann flips a coin after each acknowledgment: on heads she sends the rumor to another peer, and on tails she stops',
    nodes: ['Bob', 'Ann', 'Cat'],
    steps: [
      ['Ann', 'Bob', 'rumor Ann 1'],
      ['Bob', 'Ann', 'status'],
      ['Ann', 'heads: continue'],
      ['Ann', 'Cat', 'rumor Ann 1'],
      ['Cat', 'Ann', 'status'],
      ['Ann', 'tails: stop'],
    ],
  },
  'anti-entropy': {
    description: 'A rumor is lost, then recovered when Bob sends his next Status to Ann',
    nodes: ['Ann', 'Bob'],
    steps: [
      ['Ann', 'Bob', 'rumor Ann 1', 'lost'],
      ['Bob', '1 s timer fires'],
      ['Bob', 'Ann', 'status: no rumors yet'],
      ['Ann', 'Bob', 'rumor Ann 1'],
      ['Bob', 'Ann', 'status: next is Ann 2'],
    ],
  },
  routing: {
    description:
      'Ann learns a route from a rumor that Cat published, then uses the route to send Cat a private message',
    nodes: ['Ann', 'Bob', 'Cat'],
    steps: [
      ['Cat', 'Bob', 'rumor Cat 1'],
      ['Bob', 'Ann', 'rumor Cat 1'],
      ['Ann', 'route to Cat: via Bob'],
      ['Ann', 'Bob', 'private to Cat, hop limit 9'],
      ['Bob', 'Cat', 'private to Cat, hop limit 8'],
    ],
  },
  files: {
    description: 'Ann requests the metafile, then requests each chunk by its hash',
    nodes: ['Ann', 'Bob'],
    steps: [
      ['Ann', 'Bob', 'request: metahash'],
      ['Bob', 'Ann', 'reply: hashes of chunks 1, 2'],
      ['Ann', 'Bob', 'request: hash of chunk 1'],
      ['Bob', 'Ann', 'reply: 8,192 bytes'],
      ['Ann', 'Bob', 'request: hash of chunk 2'],
      ['Bob', 'Ann', 'reply: remaining bytes'],
    ],
  },
  search: {
    description: 'Ann searches with a budget of 4; the nodes split the budget, and Dan replies',
    nodes: ['Cat', 'Ann', 'Bob', 'Dan'],
    steps: [
      ['Ann', 'budget 4: forward 3'],
      ['Ann', 'Bob', 'search “list”, 2'],
      ['Ann', 'Cat', 'search “list”, 1'],
      ['Bob', 'Dan', 'search “list”, 1'],
      ['Dan', 'Bob', 'found list.txt'],
      ['Bob', 'Ann', 'found list.txt'],
    ],
  },
};

/** @type {typeof import('../../src/testbed/report/charts/sequence.js')} */
const { renderSequenceDiagram } = await importTypeScript('src/testbed/report/charts/sequence.ts');

/** Maps the path of each diagram to a function that returns its SVG source. */
export const guideDiagrams = Object.fromEntries(
  Object.entries(DIAGRAMS).map(([name, diagram]) => [
    `docs/media/guide-${name}.svg`,
    () => renderSequenceDiagram({ ...diagram, steps: diagram.steps.map(toStep) }),
  ]),
);

function toStep(step) {
  const [from, ...rest] = step;
  if (rest.length === 1) return { from, text: rest[0] };
  const [to, text, look] = rest;
  return { from, to, text, look };
}
