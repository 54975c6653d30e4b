// Tests `peerster members`, `join`, `force-leave` and `tags` against an emulated cluster on a network server.

import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { main } from '../../../src/cli/main.js';
import { type NetworkServer, serveNetworks } from '../../../src/testbed/server/serve-networks.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import { FakeIo } from '../fake-io.js';
import '../preload-commands.js';

const directory = makeTestDirectory();
let server: NetworkServer;

const createIo = () => new FakeIo({ PEERSTER_ADDRESS: server.address });

async function run(line: string): Promise<readonly [status: number, stdout: string, stderr: string]> {
  const io = createIo();
  return [await main(line.split(' '), io), io.stdout, io.stderr];
}

async function outputOf(line: string): Promise<string> {
  const [status, stdout, stderr] = await run(line);
  expect([status, stderr]).toEqual([0, '']);
  return stdout;
}

function parseLines(text: string): unknown[] {
  return text.split('\n').flatMap((line) => (line === '' ? [] : [JSON.parse(line) as unknown]));
}

beforeEach(async () => {
  server = await serveNetworks({ host: '127.0.0.1', port: 0, insecure: false });
  await outputOf(`network create ${directory.write('cluster.yaml', 'join: n1\nnodes: 3\nseed: 7\ntags: { zone: a }')}`);
  await outputOf('network advance 10s');
});
afterEach(() => server.close());

describe('membership commands', () => {
  test('members and status show the state of the cluster, and members applies filters', async () => {
    await outputOf('tags set role=db --node n2');
    await outputOf('network crash n3');
    await outputOf('network advance 20s');
    expect((await outputOf('members --node n1')).split('\n')).toEqual([
      expect.stringMatching(/^NAME +ADDRESS +STATE +REASON +CHANGED +NEIGHBORS +TAGS$/),
      expect.stringMatching(/^n1 \* +n1 +alive +joined +at 0\.0 s +1 +zone=a$/),
      expect.stringMatching(/^n2 +n2 +alive +joined +at [\d.]+ s +1 +role=db,zone=a$/),
      expect.stringMatching(/^n3 +n3 +failed +unreachable +at 1\d\.\d s +- +zone=a$/),
      '',
    ]);
    const list = async (filter: string) => parseLines(await outputOf(`members --node n1 --json ${filter}`));
    expect(await list('--state failed left')).toMatchObject([{ name: 'n3', state: 'MEMBER_STATE_FAILED' }]);
    expect(await list('--tag zone=a --tag role=db')).toMatchObject([{ name: 'n2', neighbors: ['n1'] }]);
    expect(await run('members --node n1 --state left')).toEqual([0, '', 'no matching members\n']);
    expect(await outputOf('status --node n1')).toMatch(
      /^Encryption: +disabled.*\nMembership: +joined, 1 neighbor\nMembers: +2 alive, 1 failed, 0 left\nTags: +zone=a$/m,
    );
  });

  test('force-leave retires a failed member, and explains why it refuses other names', async () => {
    await outputOf('network crash n3');
    await outputOf('network advance 20s');
    for (let count = 0; count < 2; count++)
      expect(await outputOf('force-leave n3 --node n1')).toBe('forced n3 to leave\n');
    await outputOf('network advance 1s');
    expect(parseLines(await outputOf('members --node n2 --json --state left'))).toMatchObject([{ name: 'n3' }]);
    for (const name of ['n1', 'n2'])
      expect(await run(`force-leave ${name} --node n1`)).toEqual([1, '', expect.stringContaining('member is alive')]);
    expect(await run('force-leave n9 --node n1')).toEqual([1, '', expect.stringContaining('no member with that name')]);
    await outputOf('network restart n3');
    await outputOf('network advance 10s');
    expect(parseLines(await outputOf('members --node n2 --json --state alive'))).toHaveLength(3);
  });

  test('members notes that the node has not reached a seed node', async () => {
    await outputOf('network crash n1 n2');
    await outputOf('network restart n2');
    expect(await run('members --node n2')).toEqual([
      0,
      expect.stringMatching(/^n2 \*/m),
      expect.stringContaining('has not reached a seed'),
    ]);
  });

  test('members --watch prints the change that makes a member stop matching the filter', async () => {
    const [text, json] = [createIo(), createIo()];
    const command = 'members --node n1 --watch --state alive --tag role=db'.split(' ');
    const statuses = Promise.all([main(command, text), main([...command, '--json'], json)]);
    await expect.poll(() => [text.stderr, json.stderr].every((each) => each.includes('watching'))).toBe(true);
    await outputOf('tags set role=db --node n2');
    await outputOf('network advance 1s');
    await outputOf('network crash n3 n2');
    await outputOf('network advance 20s');
    await expect
      .poll(() => text.stdout)
      .toMatch(/^[\d:.]+ +n2 +alive \(updated\).*\n[\d:.]+ +n2 +failed \(unreachable\).*\n$/);
    await expect
      .poll(() => parseLines(json.stdout))
      .toMatchObject([
        { snapshot: { members: [] } },
        { change: { reason: 'MEMBER_CHANGE_REASON_UPDATED' } },
        { change: { reason: 'MEMBER_CHANGE_REASON_UNREACHABLE', member: { name: 'n2' } } },
      ]);
    for (const io of [text, json]) io.stop.abort();
    expect(await statuses).toEqual([0, 0]);
  });

  test('members reads a list of tags from its environment variable', async () => {
    await outputOf('tags set role=db --node n2');
    const io = new FakeIo({ PEERSTER_ADDRESS: server.address, PEERSTER_MEMBERS_TAG: 'zone=a,role=db' });
    expect(await main(['members', '--node', 'n2', '--json'], io)).toBe(0);
    expect(parseLines(io.stdout)).toMatchObject([{ name: 'n2' }]);
  });

  test('tags sets, removes and lists tags, and rejects malformed arguments', async () => {
    expect(await outputOf('tags set url=a=b --node n1')).toBe('KEY   VALUE\nurl   a=b\nzone  a\n');
    await outputOf('tags remove zone --node n1');
    expect(await outputOf('tags --json --node n1')).toBe('{"url":"a=b"}\n');
    for (const line of ['tags set', 'tags set role', 'tags set a=1 a=2', 'tags remove a=1', 'members --state up'])
      expect((await run(line))[0], line).toBe(2);
    expect(await run(`tags set a=${'x'.repeat(600)} --node n1`)).toEqual([
      1,
      '',
      expect.stringContaining('limit: 512'),
    ]);
  });

  test('join prints the seed node that responded, and fails if no seed node responds', async () => {
    expect(await outputOf('join n3 --node n2')).toBe('joined through n3\n');
    await outputOf('network crash n1');
    await outputOf('network advance 20s');
    expect(await run('join n1 --node n2 --timeout 3s')).toEqual([1, '', expect.stringContaining('within 3 s')]);
  });
});
