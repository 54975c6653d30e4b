// Definitions that are needed both outside and inside the namespaces of the Kubernetes check.
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

/** Directory of Debian's CNI plugins. */
export const CNI_DIRECTORY = '/usr/lib/cni';

/** The kernel parameters that the kubelet requires, and their values. No namespace isolates these parameters. */
export const KUBELET_SYSCTLS = {
  '/proc/sys/vm/overcommit_memory': 1,
  '/proc/sys/vm/panic_on_oom': 0,
  '/proc/sys/kernel/panic': 10,
  '/proc/sys/kernel/panic_on_oops': 1,
  '/proc/sys/kernel/keys/root_maxkeys': 1_000_000,
  '/proc/sys/kernel/keys/root_maxbytes': 25_000_000,
};

/** Maximum time to wait for a condition, in seconds. Long enough for a rolling update on a busy machine. */
export const TIMEOUT_SECONDS = 300;

/** Returns the mounted cgroup hierarchies. `controllers` is a comma-separated list, which is empty for cgroup v2. */
export function listCgroupMounts() {
  const hierarchies = readFileSync('/proc/self/cgroup', 'utf8').match(/(?<=^\d+:)[^:]+/gm) ?? [];
  return readFileSync('/proc/self/mounts', 'utf8')
    .split('\n')
    .map((line) => line.split(' '))
    .filter(([, path, type]) => type?.startsWith('cgroup') && path.startsWith('/sys/fs/cgroup'))
    .map(([, path, type, options]) => ({
      path,
      type,
      controllers: hierarchies.find((names) => options.split(',').includes(names.split(',')[0])) ?? '',
    }));
}

/** Calls `condition` until it returns a truthy value without throwing, and resolves to that value. */
export async function waitFor(description, condition) {
  const deadline = performance.now() + TIMEOUT_SECONDS * 1_000;
  let lastError = '';
  while (performance.now() < deadline) {
    try {
      const value = await condition();
      if (value) return value;
    } catch ({ message }) {
      lastError = `: ${message}`;
    }
    await sleep(1_000);
  }
  throw new Error(`timed out after ${TIMEOUT_SECONDS} s waiting for ${description}${lastError}`);
}
