// Tests the gossip address that a node on a wildcard address reports, in a network namespace with two interfaces.
// cspell:ignore nodad

import { pathToFileURL } from 'node:url';
import { afterEach, expect, test } from 'vitest';
import { PROGRAM } from '../../support/build.js';
import { requires } from '../../support/requires.js';
import { TestProcesses } from '../test-processes.js';

const programs = new TestProcesses();
afterEach(() => programs.killAll());

const SETUP = `
import { execSync } from 'node:child_process';
import { networkInterfaces } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { EmbeddedNode } from '${new URL('index.js', pathToFileURL(PROGRAM)).href}';

const ip = (...commands) => execSync('ip -batch -', { input: commands.join('\\n') });
ip('link add eth1 type veth peer name eth0', 'address add 10.0.2.15/24 dev eth0', 'address add 10.77.0.2/24 dev eth1');
ip('link set lo up', 'link set eth0 up', 'link set eth1 up');
while (Object.keys(networkInterfaces()).length < 3) await sleep(20);

const open = (options) => EmbeddedNode.open({ gossipAddress: '0.0.0.0:0', peers: ['10.77.0.9:5000'], ...options });
const hostOf = (node) => node.gossipAddress.slice(0, node.gossipAddress.lastIndexOf(':'));
const print = (nodes) =>
  console.log(JSON.stringify(Object.fromEntries(Object.entries(nodes).map(([name, node]) => [name, hostOf(node)]))));
async function awaitHost(host, ...nodes) {
  for (let tries = 0; tries < 500 && nodes.some((node) => hostOf(node) !== host); tries++) await sleep(20);
}
`;

/** Runs code after `SETUP` in a new namespace, and returns the hosts from each of its calls to `print`. */
async function runInNamespace(code: string): Promise<unknown[]> {
  const command = [process.execPath, '--input-type=module', '--eval', `${SETUP}${code}process.exit(0);`];
  const script = programs.run('unshare', ['--map-root-user', '--net', ...command]);
  expect(await script.exited, script.stderr).toBe(0);
  return script.lines.map((line) => JSON.parse(line));
}

test('a node reports the address that leads to its peers and follows changes', requires('unshare', 'ip'), async () => {
  const hosts = await runInNamespace(`
    const course = await open({ course: true });
    const advertised = await open({ advertise: '192.0.2.1:0' });
    const late = await open({ peers: [] });
    const member = await open({ peers: [], cluster: 'red' });
    const plain = await open({ peers: ['192.0.2.9:5000', '10.77.0.9:5000'] }); // The first peer has no route.
    print({ plain, late, member, course, advertised });

    ip('address flush dev eth1', 'address add 10.77.0.3/24 dev eth1');
    for (const node of [late, member]) await node.addPeer('10.77.0.9:5000');
    await awaitHost('10.77.0.3', plain, late, member);
    print({ plain, late, member, course, advertised });

    for (const node of [member, plain]) {
      await node.addPeer('10.0.2.9:5000');
      await node.removePeer('10.77.0.9:5000');
    }
    await awaitHost('10.0.2.15', plain);
    print({ plain, member });
  `);
  const unchanged = { course: '10.0.2.15', advertised: '192.0.2.1' };
  expect(hosts).toEqual([
    { plain: '10.77.0.2', late: '10.0.2.15', member: '10.0.2.15', ...unchanged },
    { plain: '10.77.0.3', late: '10.77.0.3', member: '10.77.0.3', ...unchanged },
    { plain: '10.0.2.15', member: '10.77.0.3' },
  ]);
});

test('a node with a link-local peer reports a routable address', requires('unshare', 'ip', 'ipv6'), async () => {
  const hosts = await runInNamespace(`
    ip('address add fd00::2/64 dev eth1 nodad', 'address add fe80::2/64 dev eth1 nodad');
    print({ plain: await open({ gossipAddress: '[::]:0', peers: ['[fe80::9%eth1]:5000'] }) });
  `);
  expect(hosts).toEqual([{ plain: '[fd00::2]' }]);
});
