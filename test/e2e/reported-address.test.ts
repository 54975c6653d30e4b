// Tests the gossip address that a node on 0.0.0.0 reports, in a network namespace with two interfaces.

import { pathToFileURL } from 'node:url';
import { afterEach, expect, test } from 'vitest';
import { PROGRAM } from '../support/build.js';
import { requires } from '../support/requires.js';
import { TestProcesses } from './test-processes.js';

const programs = new TestProcesses();
afterEach(() => programs.killAll());

/** Prints the hosts that four nodes report, before and after the second interface gets a new address. */
const SCRIPT = `
import { execSync } from 'node:child_process';
import { networkInterfaces } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { EmbeddedNode } from '${new URL('index.js', pathToFileURL(PROGRAM)).href}';

const ip = (...commands) => execSync('ip -batch -', { input: commands.join('\\n') });
ip('link add eth1 type veth peer name eth0', 'address add 10.0.2.15/24 dev eth0', 'address add 10.77.0.2/24 dev eth1');
ip('link set lo up', 'link set eth0 up', 'link set eth1 up');
while (Object.keys(networkInterfaces()).length < 3) await sleep(20);

const open = (options) => EmbeddedNode.open({ gossipAddress: '0.0.0.0:0', peers: ['10.77.0.9:5000'], ...options });
const course = await open({ course: true });
const advertised = await open({ advertise: '192.0.2.1:0' });
const late = await open({ peers: [] });
const plain = await open({});
const host = (node) => node.gossipAddress.split(':')[0];
const print = () =>
  console.log(JSON.stringify({ plain: host(plain), late: host(late), course: host(course), advertised: host(advertised) }));

print();
ip('address flush dev eth1', 'address add 10.77.0.3/24 dev eth1');
await late.addPeer('10.77.0.9:5000');
for (let tries = 0; tries < 500 && [plain, late].some((node) => host(node) !== '10.77.0.3'); tries++) await sleep(20);
print();
process.exit(0);
`;

test(
  'a plain node reports the address that leads to its peers and follows a change',
  requires('unshare', 'ip'),
  async () => {
    const script = programs.run('unshare', [
      '--map-root-user',
      '--net',
      process.execPath,
      '--input-type=module',
      '--eval',
      SCRIPT,
    ]);
    expect(await script.exited, script.stderr).toBe(0);
    const unchanged = { course: '10.0.2.15', advertised: '192.0.2.1' };
    expect(script.lines.map((line) => JSON.parse(line))).toEqual([
      { plain: '10.77.0.2', late: '10.0.2.15', ...unchanged },
      { plain: '10.77.0.3', late: '10.77.0.3', ...unchanged },
    ]);
  },
);
