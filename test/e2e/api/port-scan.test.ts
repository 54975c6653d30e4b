// Scans a node's ports from a second network namespace to check which ports other machines can reach.

import { fileURLToPath } from 'node:url';
import { afterEach, expect, test } from 'vitest';
import { PROGRAM } from '../../support/build.js';
import { requires } from '../../support/requires.js';
import { directoryForEachTest } from '../../support/test-directory.js';
import { TestProcesses } from '../test-processes.js';

/** Flags for `unshare` that create a network namespace with root privileges and kill its processes on exit. */
const NAMESPACE = ['--map-root-user', '--net', '--pid', '--fork', '--kill-child', '--mount-proc'];
const NODE = '10.0.0.1';
const GOSSIP_PORT = 5_000;

/**
 * Shell script that starts a node and scans it from a second network namespace, connected by a veth pair. The arguments
 * are the last TCP port to scan, followed by the node's flags.
 */
const SCAN = `
set -e
last=$1
shift
unshare --net sleep 600 &
until [ "$(readlink /proc/$!/ns/net)" != "$(readlink /proc/self/ns/net)" ]; do sleep 0.01; done
ip link set lo up
ip link add inside type veth peer name outside netns $!
ip addr add ${NODE}/24 dev inside
ip link set inside up
nsenter --net --target $! sh -c 'ip addr add 10.0.0.2/24 dev outside && ip link set outside up'
"${process.execPath}" "${PROGRAM}" node -ready "$@" | {
  read -r ready
  nsenter --net --target $! perl "${fileURLToPath(new URL('scan-ports.pl', import.meta.url))}" ${NODE} "$last" ${GOSSIP_PORT}
}`;

const programs = new TestProcesses();
let directory: string;
directoryForEachTest((path) => void (directory = path));
afterEach(() => programs.killAll());

/** Starts a node with the given flags and returns its reachable ports. TCP ports are scanned from 1 to `last`. */
async function scan(last: number, ...flags: string[]): Promise<unknown> {
  const scanner = programs.run('unshare', [...NAMESPACE, 'sh', '-c', SCAN, 'sh', String(last), ...flags]);
  await scanner.until(({ lines }) => lines.length > 0);
  return JSON.parse(scanner.lines[0] as string);
}

test(
  'a port scan from another host finds only the ports that were explicitly exposed, and none with the default flags',
  requires('unshare', 'ip', 'perl'),
  async () => {
    const [closed, open] = await Promise.all([
      scan(10_000), // All default ports are at most 10000.
      scan(10_000, `-UIAddr=${NODE}`, `-tls=${directory}`, '-GUIPort=8080', `--gossip-addr=${NODE}:${GOSSIP_PORT}`),
    ]);
    expect(closed).toEqual({ tcp: [], udp: false });
    expect(open).toEqual({ tcp: [8_080, 10_000], udp: true });
  },
);

test('a scan of all 65,535 ports finds none with the default flags', {
  tags: ['extended'],
  ...requires('unshare', 'ip', 'perl'),
}, async () => {
  expect(await scan(65_535)).toEqual({ tcp: [], udp: false });
});
