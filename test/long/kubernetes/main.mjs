// Tests the Kubernetes manifests on a one-node cluster. Requires a build and root access.
//
//   node test/long/kubernetes/main.mjs [GROUP_NAME_SUBSTRING]...
//
// This file installs the programs and runs checks.mjs in new network, mount, PID, IPC, UTS and cgroup namespaces. When
// checks.mjs exits, the kernel kills the remaining processes and releases the mounts and network devices. Only a
// temporary directory and the cgroups remain, and this file removes them.
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';
import { runOrThrow } from '../../../scripts/lib/run.mjs';
import { installMissing } from '../containers/install.mjs';
import { preparePodman } from '../containers/podman.mjs';
import { CNI_DIRECTORY, KUBELET_SYSCTLS, listCgroupMounts, waitFor } from './host.mjs';

const CONDA_PACKAGES = ['kubernetes-server=1.34.3', 'kubernetes-client=1.34.3', 'etcd=3.4.16', 'coredns=1.8.4'];
const CONDA_PREFIX = resolve('.cache/kubernetes');
/** CPU weight with cgroup v1. By default, the whole cluster would get as much of a busy machine as one process. */
const CPU_SHARES = 8 * 1_024;

try {
  await install();
} catch ({ message }) {
  console.error(`kubernetes: ${message}`);
  process.exit(1);
}

const sysctlsBefore = readSysctls();
const directory = mkdtempSync(join(tmpdir(), 'peerster-kubernetes-'));
const cgroups = [];
try {
  for (const mount of listCgroupMounts()) cgroups.push(createCgroup(mount, basename(directory)));
  process.exitCode = await runInNamespaces();
} finally {
  for (const cgroup of cgroups) await waitFor(`the removal of ${cgroup}`, () => removeCgroup(cgroup));
  rmSync(directory, { recursive: true });
}
assert.deepEqual(readSysctls(), sysctlsBefore, 'the kernel parameters of the host changed during the check');

async function install() {
  if (process.getuid?.() !== 0) throw new Error('this check creates namespaces and cgroups; run it as root');
  await preparePodman();
  await installMissing({
    containerd: 'containerd',
    ip: 'iproute2',
    [`${CNI_DIRECTORY}/bridge`]: 'containernetworking-plugins',
  });
  if (['kubelet', 'kubectl', 'etcd', 'coredns'].every((name) => existsSync(join(CONDA_PREFIX, 'bin', name)))) return;
  if (spawnSync('micromamba', ['--version']).error !== undefined)
    throw new Error('micromamba is needed to install Kubernetes; see https://mamba.readthedocs.io');
  console.log(`Installing ${CONDA_PACKAGES.join(' ')} …`);
  await runOrThrow('micromamba', ['create', '--yes', '--prefix', CONDA_PREFIX, '-c', 'conda-forge', ...CONDA_PACKAGES]);
}

/** Runs checks.mjs, and resolves to its exit status. */
async function runInNamespaces() {
  const enterCgroups = 'for cgroup in $CGROUPS; do echo $$ > "$cgroup/cgroup.procs"; done; exec "$@"';
  const unshare = ['unshare', '--net', '--mount-proc', '--pid', '--ipc', '--uts', '--cgroup', '--kill-child'];
  // catatonit is the init process, which reaps the orphans that containerd leaves.
  const checks = ['catatonit', '--', process.execPath, 'test/long/kubernetes/checks.mjs', directory];
  const child = spawn('sh', ['-ec', enterCgroups, 'sh', ...unshare, ...checks, ...process.argv.slice(2)], {
    env: { ...process.env, CGROUPS: cgroups.join(' '), PATH: `${CONDA_PREFIX}/bin:${process.env.PATH}` },
    stdio: ['ignore', 'inherit', 'inherit'],
  });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => child.kill('SIGKILL'));
  const [status] = await once(child, 'exit');
  return status ?? 1;
}

function readSysctls() {
  return Object.keys(KUBELET_SYSCTLS).map((path) => `${path}=${readFileSync(path, 'utf8')}`);
}

/** Creates the cgroup that becomes the root of one hierarchy in the cgroup namespace, and returns its path. */
function createCgroup({ path, type, controllers }, name) {
  // With cgroup v1, stay below the current cgroup so that its limits apply. With cgroup v2, a cgroup that contains
  // processes cannot pass controllers to its children.
  const own = readFileSync('/proc/self/cgroup', 'utf8').match(new RegExp(`^\\d+:${controllers}:(.*)$`, 'm'));
  const parent = type === 'cgroup' ? join(path, own?.[1] ?? '') : path;
  const cgroup = join(parent, name);
  mkdirSync(cgroup);
  if (controllers.includes('cpuset'))
    for (const file of ['cpuset.cpus', 'cpuset.mems'])
      writeFileSync(join(cgroup, file), readFileSync(join(parent, file)));
  if (controllers.split(',').includes('cpu')) writeFileSync(join(cgroup, 'cpu.shares'), `${CPU_SHARES}`);
  return cgroup;
}

/** Removes a cgroup and its descendants, and returns true. Throws if a process in the cgroup has not exited yet. */
function removeCgroup(path) {
  for (const entry of readdirSync(path, { withFileTypes: true }))
    if (entry.isDirectory()) removeCgroup(join(path, entry.name));
  rmdirSync(path);
  return true;
}
