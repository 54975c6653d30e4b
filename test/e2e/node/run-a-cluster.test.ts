// Follows docs/guides/run-a-cluster.md with real sockets and processes.

import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { createClusterKeyFile } from '../../../src/node/cluster-key-file.js';
import { findReadinessProblem } from '../../../src/node/control/readiness.js';
import { close, startNode, startUdpNode } from '../../api/embedded-node/test-nodes.js';
import { newDirectory } from '../../support/test-directory.js';
import { TestProcesses } from '../test-processes.js';

const programs = new TestProcesses();
afterEach(() => programs.killAll());

const settings = { keepaliveInterval: 100, linkTimeout: 700, failureDelay: 200 };
const SET_FLAGS = Object.entries(settings).map(([name, value]) => `-set=${name}=${value}ms`);
const POLL = { timeout: 10_000 };

test('members join with a key, reload it, refuse a duplicate name, fail and leave', { timeout: 30_000 }, async () => {
  const directory = newDirectory();
  const [clusterKey, wrongKey] = [join(directory, 'cluster.key'), join(directory, 'wrong.key')];
  for (const path of [clusterKey, wrongKey]) createClusterKeyFile(path);
  const log: string[] = [];
  const seedNode = await startUdpNode('seed', { clusterKey, settings, onDiagnostic: (_, line) => log.push(line) });
  const find = (name: string) => seedNode.query(({ membership }) => membership?.find(name));
  const flags = [`-join=${seedNode.info.gossipAddress}`, ...SET_FLAGS, '-log-level=info'];
  const start = (name: string, key: string) =>
    programs.node(`-name=${name}`, `-cluster-key=${key}`, `-tag=role=${name}`, ...flags);

  const [ann, bob] = await Promise.all([
    start('ann', clusterKey),
    programs.node('-name=bob', `-cluster-key=${wrongKey}`, '-metrics=0', ...flags),
  ]);
  const probeBob = async () => (await fetch(new URL('/readyz', bob.info.metricsUrl))).status;
  await expect.poll(() => find('ann'), POLL).toMatchObject({ state: 'alive', tags: { role: 'ann' } });
  await expect.poll(() => log.join(), POLL).toContain('different cluster key');
  expect([find('bob'), await probeBob()]).toEqual([undefined, 503]);

  const both = readFileSync(clusterKey, 'utf8') + readFileSync(wrongKey, 'utf8');
  writeFileSync(join(directory, 'next'), both, { mode: 0o600 });
  renameSync(join(directory, 'next'), wrongKey);
  await bob.until(({ stderr }) => stderr.includes('reloaded the cluster keys'));
  await expect.poll(probeBob, POLL).toBe(200);

  const duplicate = await start('ann', clusterKey);
  expect(await duplicate.exited).toBe(1);
  expect(duplicate.stderr).toContain('the name "ann" is already in use');
  expect(find('ann')).toMatchObject({ state: 'alive', address: ann.info.gossipAddress });

  await bob.stop('SIGKILL');
  expect(await ann.stop('SIGTERM')).toBe(0);
  expect(ann.stdout).not.toMatch(/^[A-Z]/m);
  await expect.poll(() => [find('ann')?.state, find('bob')?.state], POLL).toEqual(['left', 'failed']);
});

test('a node whose seed nodes do not resolve is not ready until Join reaches a member', {
  timeout: 30_000,
}, async () => {
  const [seedNode, plain, node] = await Promise.all([
    startUdpNode('seed', { cluster: 'default' }),
    startUdpNode('plain', { cluster: 'default', membership: false }),
    startUdpNode('node', { join: ['seeds.invalid:5000'] }),
  ]);
  expect(seedNode.query(findReadinessProblem)).toBeUndefined();
  expect(node.query(findReadinessProblem)).toContain('has not reached a seed');
  await expect(node.join(['127.0.0.1:9'], { timeout: 50 })).rejects.toMatchObject({ code: 'TIMED_OUT' });
  await expect(node.join([plain.info.gossipAddress])).rejects.toThrow('runs without membership');
  expect(await node.join([seedNode.info.gossipAddress])).toEqual([seedNode.info.gossipAddress]);
  await expect.poll(() => node.query(findReadinessProblem), POLL).toBeUndefined();
});

test('a node with a data directory rejoins at a new address after its seed node is gone', {
  timeout: 30_000,
}, async () => {
  const seedNode = await startUdpNode('seed', { cluster: 'default' });
  const options = { join: [seedNode.info.gossipAddress], directories: { data: newDirectory() } };
  const [ann, bob] = [await startUdpNode('ann', options), await startUdpNode('bob', { join: options.join })];
  await expect.poll(() => ann.query(({ membership }) => membership?.count('alive')), POLL).toBe(3);
  await ann.leave();
  await Promise.all([ann.closed, close(seedNode)]);

  const restarted = await startUdpNode('ann', options);
  await expect
    .poll(() => bob.query(({ membership }) => membership?.find('ann')), POLL)
    .toMatchObject({ state: 'alive', address: restarted.info.gossipAddress });
  expect(restarted.query(({ membership }) => membership?.hasJoined)).toBe(true);
});

test('an embedded node joins, updates its tags and leaves when it is closed', { timeout: 30_000 }, async () => {
  const ann = await startNode('ann', { cluster: 'default' });
  const bob = await startNode('bob', { join: [ann], tags: { role: 'worker' } });
  await bob.join(ann);
  bob.updateTags({ role: 'leader' });
  await expect.poll(() => ann.members()[1], POLL).toMatchObject({ name: 'bob', tags: { role: 'leader' } });
  await bob.close();
  await expect.poll(() => ann.members()[1], POLL).toMatchObject({ state: 'left' });
});

test('only a node without a key warns about a public address', async () => {
  const clusterKey = join(newDirectory(), 'cluster.key');
  createClusterKeyFile(clusterKey);
  const warnings: string[] = [];
  for (const [name, options] of Object.entries({ open: {}, keyed: { clusterKey } }))
    await startUdpNode(name, {
      ...options,
      gossipAddress: '0.0.0.0:0',
      onDiagnostic: (_, line) => line.includes('is not encrypted') && warnings.push(name),
    });
  expect(warnings).toEqual(['open']);
});
