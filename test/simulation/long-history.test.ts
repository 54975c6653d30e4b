// Checks that the history of a publisher with thousands of restarts costs little more than the same messages in
// unrelated epochs. A node accepts the epochs only in order, but Statuses list them in the random order of their names.

import { expect, test } from 'vitest';
import { BUILT_IN_STRATEGIES } from '../../src/core/dissemination/built-in-strategies.js';
import { drawEpoch, joinOrigin } from '../../src/core/protocol/epoch.js';
import { PLAIN_MODE } from '../../src/core/protocol/node-mode.js';
import { type Rumor, rumor } from '../../src/core/protocol/packet.js';
import type { Peer } from '../../src/core/protocol/peer.js';
import { Random } from '../../src/core/protocol/random.js';
import { DEFAULT_SETTINGS } from '../../src/core/protocol/settings.js';
import { VIRTUAL_EPOCH_MS } from '../../src/core/protocol/virtual-epoch.js';
import { EmulatedEngine } from '../../src/testbed/engines/emulated/emulated-engine.js';
import { DROP } from '../../src/testbed/scenario/links/link-rule.js';
import { linksBetween } from '../support/graphs.js';
import { LinkRules } from '../support/link-rules.js';
import { entryAt } from '../support/messages.js';

/** One restart every five minutes for a month. */
const EPOCHS = 8_640;
const EPOCH_DURATION_MS = 300_000;
const MESSAGES_PER_EPOCH = 3;
const DELAY_MS = 10;
/** The same messages take 3 MB if their epochs are unrelated. */
const MAX_TRAFFIC_BYTES = 9_000_000;

/** Returns the messages of all epochs of a publisher that has a data directory. */
function createHistory(random: Random): readonly Rumor[] {
  const epochs = Array.from({ length: EPOCHS }, (_, ordinal) => ({
    epoch: drawEpoch(random),
    lastId: MESSAGES_PER_EPOCH,
    publishedAt: VIRTUAL_EPOCH_MS - (EPOCHS - ordinal) * EPOCH_DURATION_MS,
  }));
  return epochs.flatMap(({ epoch, publishedAt }, ordinal) =>
    Array.from({ length: MESSAGES_PER_EPOCH }, (_, at) =>
      rumor(joinOrigin('sensor', epoch), at + 1, `reading ${ordinal} ${at}`, undefined, {
        publishedAt,
        requestId: '',
        requestIndex: 0,
        previous: at === 0 ? epochs[ordinal - 1] : undefined,
      }),
    ),
  );
}

test.each([
  { subject: 'a new node', storedEpochs: 0, loss: 0 },
  { subject: 'a new node behind 5% packet loss', storedEpochs: 0, loss: 0.05 },
  { subject: 'a node that has the first epochs', storedEpochs: 4_000, loss: 0 },
])(`$subject fetches ${EPOCHS} epochs in order within seconds`, { tags: ['slow'] }, ({ storedEpochs, loss }) => {
  const random = new Random(1);
  const history = createHistory(random);
  const rules = new LinkRules(() => (random.chance(loss) ? DROP : DELAY_MS));
  // The invariant checks would examine every origin after every step.
  const network = EmulatedEngine.open({
    seed: 1,
    mode: PLAIN_MODE,
    settings: DEFAULT_SETTINGS,
    strategy: BUILT_IN_STRATEGIES.tree,
    nodes: [{ name: 'joiner' }, { name: 'archive' }],
    links: linksBetween(2, [0, 1]),
    behavior: rules,
  });
  const heal = rules.add(() => DROP);
  for (const [index, rumors] of [history.slice(0, storedEpochs * MESSAGES_PER_EPOCH), history].entries())
    network.act(index, (node) => node.receiveBundle(rumors, node.neighbors.at(0) as Peer, 0));
  network.runUntil(() => false, 5_000);
  heal();

  const { log } = network.node(0);
  const maxBytes = network.sent.bytes + MAX_TRAFFIC_BYTES;
  network.runUntil(() => log.end >= history.length || network.sent.bytes > maxBytes, 15_000);
  expect(log.end).toBe(history.length);
  expect(history.every(({ content }, position) => entryAt(log, position).text === content?.payload)).toBe(true);
});
