// Emulates hosts with Linux namespaces, without root privileges.
import { execFileSync } from 'node:child_process';

/** Flags of `unshare` that isolate a program's ports, traffic counters, mounts and processes. */
export const UNSHARE_FLAGS = ['--map-root-user', '--net', '--pid', '--kill-child', '--mount-proc'];

/** Prepares the namespaces that `UNSHARE_FLAGS` created. A private /run holds temporary files and the hosts' names. */
export function prepareNamespaces() {
  run('mount -t tmpfs tmpfs /run');
  run('ip link set lo up');
}

/**
 * Creates hosts on one bridge. Each host is a network namespace with the interface eth0.
 *
 * @param {string[]} names
 */
export function createHosts(names) {
  const hosts = names.map((namespace, at) => ({ ip: `10.0.0.${at + 1}`, namespace }));
  run('ip link add name switch up type bridge');
  for (const { ip, namespace } of hosts) {
    run(`ip netns add ${namespace}`);
    run(`ip link add name ${namespace} master switch up type veth peer name eth0 netns ${namespace}`);
    run(`ip -n ${namespace} address add ${ip}/24 dev eth0`);
    for (const device of ['lo', 'eth0']) run(`ip -n ${namespace} link set ${device} up`);
  }
  return hosts;
}

/** @param {string} command */
export function run(command) {
  const [program, ...args] = command.split(' ');
  execFileSync(program, args);
}
