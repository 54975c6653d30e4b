// The pictures of docs/guide, docs/media/guide-NAME.svg: who sends what to whom, from top to bottom. They bring their own background, so
// that they can be read on a light and on a dark page.
import { load } from './load.mjs';

/** [from, to, label], [from, to, label, 'lost'], or [at, note]. */
const PICTURES = {
  datagrams: {
    about: 'A message reaches everybody because each node sends it on to all its peers',
    nodes: ['Ann', 'Bob', 'Cat', 'Dan'],
    steps: [
      ['Ann', 'Bob', 'simple “hello”'],
      ['Bob', 'Cat', 'simple “hello”'],
      ['Bob', 'Dan', 'simple “hello”'],
    ],
  },
  rumors: {
    about: 'A rumor goes to one peer, which acknowledges it and sends it on to one other',
    nodes: ['Ann', 'Bob', 'Cat'],
    steps: [
      ['Ann', 'Bob', 'rumor Ann 1 “hello”'],
      ['Bob', 'Ann', 'status: Ann 2 is next'],
      ['Bob', 'Cat', 'rumor Ann 1 “hello”'],
      ['Cat', 'Bob', 'status: Ann 2 is next'],
    ],
  },
  status: {
    about: 'Cat lacks two rumors and gets them, one for each Status',
    nodes: ['Bob', 'Cat'],
    steps: [
      ['Cat', 'Bob', 'status: Ann 2 is next'],
      ['Bob', 'Cat', 'rumor Ann 2'],
      ['Cat', 'Bob', 'status: Ann 3 is next'],
      ['Bob', 'Cat', 'rumor Ann 3'],
      ['Cat', 'Bob', 'status: Ann 4 is next'],
      ['Bob', 'in sync'],
    ],
  },
  coin: {
    about: 'Ann flips a coin after each acknowledgment: heads, the rumor goes to another peer; tails, she stops',
    nodes: ['Bob', 'Ann', 'Cat'],
    steps: [
      ['Ann', 'Bob', 'rumor Ann 1'],
      ['Bob', 'Ann', 'status'],
      ['Ann', 'heads: once more'],
      ['Ann', 'Cat', 'rumor Ann 1'],
      ['Cat', 'Ann', 'status'],
      ['Ann', 'tails: enough'],
    ],
  },
  'anti-entropy': {
    about: 'A rumor is lost, and is found when Bob next compares with Ann',
    nodes: ['Ann', 'Bob'],
    steps: [
      ['Ann', 'Bob', 'rumor Ann 1', 'lost'],
      ['Bob', 'a second is over'],
      ['Bob', 'Ann', 'status: I hold nothing'],
      ['Ann', 'Bob', 'rumor Ann 1'],
      ['Bob', 'Ann', 'status: Ann 2 is next'],
    ],
  },
  routing: {
    about: 'A rumor of Cat shows Ann the way by which a private message reaches Cat',
    nodes: ['Ann', 'Bob', 'Cat'],
    steps: [
      ['Cat', 'Bob', 'rumor Cat 1'],
      ['Bob', 'Ann', 'rumor Cat 1'],
      ['Ann', 'to Cat: by Bob'],
      ['Ann', 'Bob', 'private for Cat, 9 hops'],
      ['Bob', 'Cat', 'private for Cat, 8 hops'],
    ],
  },
  files: {
    about: 'Ann asks for the metafile, and then for each chunk by its hash',
    nodes: ['Ann', 'Bob'],
    steps: [
      ['Ann', 'Bob', 'request: metahash'],
      ['Bob', 'Ann', 'reply: hashes of chunks 1, 2'],
      ['Ann', 'Bob', 'request: hash of chunk 1'],
      ['Bob', 'Ann', 'reply: 8,192 bytes'],
      ['Ann', 'Bob', 'request: hash of chunk 2'],
      ['Bob', 'Ann', 'reply: the last bytes'],
    ],
  },
  search: {
    about: 'Ann searches with a budget of 4; the nodes split it, and Dan answers',
    nodes: ['Cat', 'Ann', 'Bob', 'Dan'],
    steps: [
      ['Ann', 'budget 4: 3 to share'],
      ['Ann', 'Bob', 'search “list”, 2'],
      ['Ann', 'Cat', 'search “list”, 1'],
      ['Bob', 'Dan', 'search “list”, 1'],
      ['Dan', 'Bob', 'found list.txt'],
      ['Bob', 'Ann', 'found list.txt'],
    ],
  },
};

/** @type {typeof import('../../src/testbed/report/charts/sequence.js')} */
const { sequencePicture } = await load('src/testbed/report/charts/sequence.ts');

/** The files, each with the function that makes it. */
export const guidePictures = Object.fromEntries(
  Object.entries(PICTURES).map(([name, picture]) => [
    `docs/media/guide-${name}.svg`,
    () => sequencePicture({ ...picture, steps: picture.steps.map(toStep) }),
  ]),
);

function toStep(step) {
  const [from, ...rest] = step;
  if (rest.length === 1) return { from, text: rest[0] };
  const [to, text, look] = rest;
  return { from, to, text, look };
}
