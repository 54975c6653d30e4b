// Tests the notes about faults that cannot affect any packet, and the precedence of names in a partition.

import { expect, test } from 'vitest';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { partition } from '../../../clients/typescript/src/faults.js';
import { toCreateRequest } from '../../../clients/typescript/src/network-options.js';
import { startTestServer } from './test-server.js';

const CUT = { $case: 'linkFailure', value: {} } as const;
const between = (a: string, b: string) => ({
  selection: { senders: { names: [a] }, receivers: { names: [b] } },
  kind: CUT,
});

test.each(['*', 'n*'])('a name takes precedence over the pattern %s in an earlier group', async (pattern) => {
  const { networks, node } = await startTestServer();
  await networks.createNetwork(toCreateRequest({ topology: 'ring', nodes: 5 }));
  expect((await networks.addFaults({ faults: [partition(pattern, 'n5')] })).notes).toEqual([]);
  await node('n1').sendMessage({ text: 'hello' });
  await networks.advance({ duration: toDuration(30_000) });
  expect((await networks.explain({})).missing.map((each) => each.node)).toEqual(['n5']);
});

test('AddFaults and RunTimeline note a fault on a missing link, unless the timeline adds the link', async () => {
  const { networks } = await startTestServer();
  await networks.createNetwork(toCreateRequest({ topology: 'ring', nodes: 5 }));
  const notes = ['the link failure has no effect because there are no links between n1 and n3'];
  expect(await networks.addFaults({ faults: [between('n1', 'n3'), between('n1', 'n2')] })).toMatchObject({ notes });
  const fault = { action: { $case: 'fault', value: between('n1', 'n3') } } as const;
  expect(await networks.runTimeline({ entries: [fault] })).toMatchObject({ notes });
  const link = { action: { $case: 'link', value: { a: 'n1', b: 'n3' } } } as const;
  expect((await networks.runTimeline({ entries: [fault, link] })).notes).toEqual([]);
});

test.each([
  ['timeline: [{ at: 0, partition: [["n*"], "*"] }]', /no links between/],
  ['timeline: [{ at: 0, partition: [[100%], "*"] }]', /no links between/],
  ['timeline: [{ at: 0, loss: 0% }]', /leave every packet unchanged/],
  ['timeline: [{ at: 1 s, loss: 5% }, { at: 1 s, heal: all }]', /healed at the time/],
  ['end: 5 s\ntimeline: [{ at: 5 s, loss: 5% }]', /starts when the run ends/],
  ['storage: { bitFlips: 50% }', /"bitFlips" has no effect/],
  ['storage: { powerLoss: 50% }', /"powerLoss" has no effect/],
])('a self-organizing cluster with %j produces a note', async (text, note) => {
  const { networks } = await startTestServer();
  const shape = { $case: 'networkFile', value: `nodes: 3\njoin: n1\n${text}` } as const;
  expect((await networks.createNetwork({ shape })).notes).toEqual([expect.stringMatching(note)]);
});
