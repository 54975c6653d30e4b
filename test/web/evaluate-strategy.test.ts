// Tests the evaluation of custom strategies against the challenges of the strategy editor.

import { expect, test } from 'vitest';
import type { StrategyFactory } from '../../src/core/dissemination/strategy.js';
import { CHALLENGES, type Challenge } from '../../src/web/strategy-editor/challenges.js';
import { evaluateStrategy } from '../../src/web/strategy-editor/evaluate.js';
import { findRejectedLine } from '../../src/web/strategy-editor/source.js';

const [lossless, lossy, efficient] = CHALLENGES as readonly [Challenge, Challenge, Challenge];

/** A strategy that forwards each new rumor to every neighbor except the sender. */
const flood: StrategyFactory = (node) => ({
  onRumor(rumor, from) {
    for (const peer of node.peers) if (peer !== from) node.send(rumor, peer);
  },
});

test('evaluateStrategy diagnoses a skipped neighbor, a lost packet and a redundant packet', {
  tags: ['slow'],
}, async () => {
  const toOne: StrategyFactory = (node) => ({
    onRumor: (rumor, from) => void node.send(rumor, node.randomPeer(from)!),
  });
  const diagnose = async (strategy: StrategyFactory, challenge: Challenge) =>
    (await evaluateStrategy({ default: strategy }, challenge)).diagnosis;
  expect((await diagnose(toOne, lossless))?.text).toMatch(
    /^n\d+ never received message n1:1\. Its neighbor n1 had the message but did not forward it\.$/,
  );
  const lost = await diagnose(flood, lossy);
  const isLost =
    /^(n\d+) never received message n\d+:\d+\. Its neighbor (n\d+) had the message but did not retransmit it after it was lost/;
  const [, node, neighbor] = isLost.exec(lost?.text as string) as unknown as [string, string, string];
  expect(lost?.datagrams).toContainEqual(expect.stringMatching(new RegExp(`^\\d+ ms: ${neighbor} → ${node}, lost$`)));
  expect((await diagnose(flood, efficient))?.text).toMatch(
    /^n\d+ sent message n1:1 to n\d+, but n\d+ received it from another node/,
  );
});

test('a strategy that sends every rumor three times passes the 20% packet loss challenge', {
  tags: ['slow'],
}, async () => {
  const sendThreeTimes: StrategyFactory = (node) => ({
    onRumor: (...rumor) => [0, 100, 200].forEach((ms) => node.after(ms, () => flood(node).onRumor?.(...rumor))),
  });
  expect((await evaluateStrategy({ default: sendThreeTimes }, lossy)).diagnosis).toBeUndefined();
});

test('a strategy that learns a spanning tree for each publisher passes the challenge that allows at most 32 packets', {
  tags: ['slow'],
}, async () => {
  const tree: StrategyFactory = (node) => {
    const pruned = new Set<string>();
    const key = (origin: string, peer: Parameters<typeof node.addressOf>[0]) => `${origin} ${node.addressOf(peer)}`;
    return {
      onRumor(rumor, from) {
        for (const peer of node.peers)
          if (peer !== from && !pruned.has(key(rumor.origin, peer))) node.send(rumor, peer);
      },
      onDuplicate: ({ origin }, from) => void node.sendMessage(new TextEncoder().encode(origin), from),
      onMessage: (content, from) => void pruned.add(key(new TextDecoder().decode(content), from)),
    };
  };
  expect((await evaluateStrategy({ default: tree }, efficient)).diagnosis).toBeUndefined();
});

test('a strategy that exceeds the packet limit fails even if it sends no redundant rumor', {
  tags: ['slow'],
}, async () => {
  const file = 'nodes: 2\ntopology: line\nworkload: { from: n1, once: 1 s }\ntimeout: 2 s';
  const challenge = { ...efficient, file, limits: { datagrams: 0.5, time: 450 } };
  expect((await evaluateStrategy({ default: flood }, challenge)).diagnosis?.text).toContain('too many packets');
});

test('evaluateStrategy rejects forwarding loops, async callbacks and calls to connect', {
  tags: ['slow'],
}, async () => {
  const evaluate = (strategy: StrategyFactory) => evaluateStrategy({ default: strategy }, lossless);
  const echo: StrategyFactory = (node) => ({
    ...flood(node),
    onDuplicate: (rumor, from) => flood(node).onRumor?.(rumor, from),
  });
  await expect(evaluate(echo)).rejects.toThrow('check for a forwarding loop');
  await expect(evaluate(() => ({ onRumor: () => Promise.resolve() as unknown as undefined }))).rejects.toThrow('async');
  await expect(evaluate((node) => ({ onRumor: () => void node.connect('n7') }))).rejects.toThrow(
    'connect is not a function',
  );
});

test.for<[string, unknown, number]>([
  ['// onRumors\nexport default () => ({\n  onRumors() {},\n});', () => ({ onRumors() {} }), 3],
  ['async function f() {}\nexport default () => ({\n  async onRumor() {},\n});', () => ({ async onRumor() {} }), 3],
  ['/* export default\n*/\nexport default () => {};', () => {}, 3],
  ['\nexport default 5;', 5, 2],
  ['const a = 1;\n', undefined, 1],
])('findRejectedLine locates the reason for rejecting %j', async ([source, create, line]) => {
  const message = await evaluateStrategy({ default: create as StrategyFactory }, lossless).then(() => '', String);
  expect(findRejectedLine(source, message)).toBe(line);
});
