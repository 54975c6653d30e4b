// Tests network files with membership in virtual time: validation, reachability, and the measurements of detection time
// and false failures.

import { describe, expect, onTestFinished, test } from 'vitest';
import { formatNetworkFile } from '../../../src/testbed/network-file/write/network-file.js';
import { openNetwork } from '../../../src/testbed/runner/open-network.js';
import { SWEEP_TASK } from '../../../src/testbed/runner/sweep/run-jobs.js';
import type { TaskContext } from '../../../src/testbed/runner/workers/worker-process.js';
import { read } from '../network-file/files.js';

const CLUSTER = 'nodes: 10\njoin: n1\nlinks: { delay: 10 ms }\nwarmUp: 10 s\n';
const CHAIN = 'nodes: 5\ntopology: line\nmembership: true\nlinks: { delay: 10 ms }\nwarmUp: 10 s\n';

async function run(text: string) {
  const runner = await openNetwork(read(text), { seed: 1 });
  onTestFinished(() => runner.close());
  const { report, result } = await runner.run();
  const membersOf = (name: string) =>
    runner.engine.control(runner.engine.find(name) as number)?.query(({ membership }) => membership?.list()) ?? [];
  return { engine: runner.engine, report, membership: report.membership, result, membersOf };
}

describe('network files', () => {
  test.each([
    ['nodes: 3\njoin: n9', /unknown seed "n9"/],
    ['nodes: 3\njoin: []', /at least one seed/],
    ['nodes: 3\njoin: n1\ntopology: ring', /"join" cannot be combined with "topology"/],
    ['nodes: 3\njoin: n1\nmembership: false', /"join" requires membership/],
    ['nodes: 3\njoin: n1\ntimeline: { at: 1 s, link: [n1, n2] }', /choose their own neighbors/],
    ['nodes: 3\njoin: n1\ntags: { "a b": c }', /invalid tag "a b"/],
    ['nodes: 3\ntopology: ring\ntags: { a: b }', /tags require membership/],
    ['nodes: 3\ntopology: ring\noverrides: { nodes: n1, tags: { a: b } }', /tags require membership/],
    ['nodes: 3\ntopology: ring\nassert: { falseFailures: { atMost: 0 } }', /assertion requires membership/],
  ])('rejects %j', (text, message) => {
    expect(() => read(text)).toThrow(message);
  });

  test.each([`${CLUSTER}encrypted: true\ntags: { a: 1.0 }\noverrides: { nodes: n2, tags: { b: c } }`, CHAIN])(
    'writes %j back without losing a key',
    (text) => {
      expect(read(formatNetworkFile(read(text)))).toEqual(read(text));
    },
  );

  test('refuses seed nodes on the attached engine', async () => {
    await expect(openNetwork(read(CLUSTER), { engine: 'attached' })).rejects.toThrow(/attached nodes cannot choose/);
  });
});

describe('a self-organizing cluster', () => {
  test('gives every node its tags, and links the nodes that have each other as peers', async () => {
    const { engine, membersOf } = await run(`${CLUSTER}tags: { a: b }\noverrides: { nodes: n2, tags: { c: 1 } }`);
    expect(membersOf('n9').find(({ name }) => name === 'n2')?.tags).toEqual({ a: 'b', c: '1' });
    for (const { name, neighbors } of membersOf('n9')) {
      const linked = Array.from(engine.neighbors(engine.find(name) as number), (other) => engine.names[other]);
      expect(new Set(linked)).toEqual(new Set(neighbors));
    }
    await expect(engine.unlink(0, 1)).rejects.toMatchObject({ code: 'UNSUPPORTED' });
  });

  test('reports a removed node as left and a crashed node as failed', async () => {
    const { membersOf, membership } = await run(`${CLUSTER}timeline: [{ at: 0, remove: n2 }, { at: 0, crash: n3 }]`);
    const states = Object.fromEntries(membersOf('n9').map(({ name, state }) => [name, state]));
    expect(states).toMatchObject({ n2: 'left', n3: 'failed', n4: 'alive' });
    expect(membership).toMatchObject({ detections: 16, undetected: 0, missing: 0, changes: { left: 8 } });
  });

  test('lets added, restarted and churned nodes join through the seed node', { tags: ['slow'] }, async () => {
    const { engine, report, membership, result } = await run(`${CLUSTER}workload: { from: n1, once: 0 }
timeline: [{ at: 0, crash: n2 }, { at: 1 s, restart: n2, memory: lost }, { at: 1 s, add: { name: late } }]
churn: { joins: { every: 1 s, uptime: 1 min }, until: 5 s }
assert: noneLost`);
    expect(engine.names).toContain('guest1');
    expect(report.lowerBounds).toMatchObject({ hops: 1, ms: 10 });
    expect([result.reasons, membership]).toMatchObject([[], { missing: 0, undetected: 0 }]);
  });

  test('applies a partition to the links that nodes open later', async () => {
    const { engine, membership } = await run(
      `${CLUSTER}timeline: { at: 0, partition: [[n1, n2, n3], "*"] }\nend: 40 s`,
    );
    expect([0, 1, 2].flatMap((node) => [...engine.neighbors(node)]).filter((other) => other > 2)).toEqual([]);
    expect(membership).toMatchObject({ detections: 2 * 3 * 7, undetected: 0, missing: 0 });
  });
});

describe('the measurements', () => {
  test('count the members behind a crashed node in a chain as detections', async () => {
    const { membership } = await run(`${CHAIN}timeline: { at: 0, crash: n3 }`);
    expect(membership).toMatchObject({ detections: 4 * 3, falseFailures: 0 });
    expect(membership?.detectionTime).toBeGreaterThan(1_000);
  });

  test('treat a node that cannot receive as unreachable', async () => {
    const { membership } = await run(`${CLUSTER}timeline: { at: 0, linkFailure: all, on: { into: n5 } }`);
    expect(membership).toMatchObject({ detections: 2 * 9, falseFailures: 0 });
  });

  test.each([
    ['PASS', '1 s'],
    ['FAIL', '6 s'],
  ])('give %s if no detection is allowed and a node pauses for %s', async (outcome, duration) => {
    const timeline = `timeline: [{ at: 0, pause: n5 }, { at: ${duration}, resume: n5 }]`;
    const { result } = await run(`${CLUSTER}${timeline}\nend: 10 s\nassert: { detections: { atMost: 0 } }`);
    expect(result.outcome).toBe(outcome);
  });

  test('give a sweep the detections and the traffic per node and second', async () => {
    const scenario = read(`${CLUSTER}timeline: { at: 0, crash: n3 }\nend: 10 s`);
    const context = { signal: new AbortController().signal } as TaskContext;
    const { metrics } = await SWEEP_TASK.execute({ scenario, engine: 'emulated', seed: 1 }, context);
    expect(metrics).toMatchObject({ detections: 9, false_failures: 0 });
    // Each node sends a keepalive of about 50 bytes per second to each of its 4 to 7 neighbors.
    expect(metrics['bytes_per_second_per_node']).toBeGreaterThan(200);
    expect(metrics['bytes_per_second_per_node']).toBeLessThan(1_000);
  });

  test('count reports that partial packet loss causes as false failures', async () => {
    const { result } = await run(
      `${CHAIN}timeline: { at: 0, loss: 95% }\nend: 30 s\nassert: { falseFailures: { atMost: 0 } }`,
    );
    expect(result.reasons).toEqual([expect.stringMatching(/^false failures at most 0: \d+ \(first: n\d reported n\d/)]);
  });

  test.each([
    ['PASS', 'crash: n5 }', '6 s'],
    ['FAIL', 'crash: n5 }', '1 s'],
    ['FAIL', 'crash: n5 }\nsettings: { linkTimeout: 60 s }\nend: 10 s', '6 s'],
    ['INVALID', 'crash: n5 }\nend: 500 ms', '6 s'],
    ['INVALID', 'loss: 1% }', '6 s'],
  ])('give %s for %j and a detection limit of %s', async (outcome, rest, limit) => {
    const { result } = await run(`${CLUSTER}timeline: { at: 0, ${rest}\nassert: { detected: { within: ${limit} } }`);
    expect(result.outcome).toBe(outcome);
  });
});
