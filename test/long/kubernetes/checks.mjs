// The tests of the Kubernetes check. main.mjs runs this file in new namespaces.
//
// The cluster has one node, with the control plane and kubelet, containerd, CoreDNS and the CNI bridge plugin. It
// changes no kernel parameter, firewall rule or mount of the host. The installed programs remain afterward.
//
// The tests deploy the example manifests with local volumes, and a rendered cluster without volumes. While a client
// publishes up to 20 messages per second to each pod, they take these steps:
//
// 1. Scale the cluster up to seven pods and down to five.
// 2. Replace all five pods in a rolling update.
// 3. Start an update with a wrong key, which must stop at the first pod, and revert that update.
//
// After each step, every ready pod must have every acknowledged message exactly once. Another test runs a scenario on a
// rendered network of ten attached nodes.

import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { runOrThrow } from '../../../scripts/lib/run.mjs';
import { runCheck } from '../../../scripts/lib/run-check.mjs';
import { createVolumes, isReady, kubectl, list, printDiagnostics, STATE, startCluster } from './cluster.mjs';
import { TIMEOUT_SECONDS, waitFor } from './host.mjs';
import { Publisher } from './publisher.mjs';

const [directory, ...filters] = process.argv.slice(2);

/** Time for which an update with a wrong key must not proceed, in milliseconds. Longer than the DNS cache's 30 s. */
const STALLED_UPDATE_MS = 45_000;

/** Runs shell commands with a time limit. `peerster` is the built program. */
const shell = (script, cwd = STATE) =>
  runOrThrow('timeout', [`${TIMEOUT_SECONDS}`, 'sh', '-ec', script], {
    cwd,
    env: { PATH: `${STATE}/bin:${process.env.PATH}` },
  });

/** Groups of tests. Each test builds on the state left by the previous test of its group. */
const GROUPS = {
  'example with volumes': testCluster({
    set: 'peerster',
    replicas: 3,
    deploy: async () => {
      await createVolumes(7);
      await createKeySecret('peerster-key');
      await kubectl('apply', '--filename', 'examples/containers/kubernetes.yaml');
    },
    // Each node creates its own certificates in its volume.
    certificatesOf: ({ metadata }) => {
      const volumes = `/var/lib/kubelet/pods/${metadata.uid}/volumes/kubernetes.io~local-volume`;
      return join(volumes, readdirSync(volumes)[0], 'tls');
    },
  }),
  'rendered cluster without volumes': testCluster({
    set: 'lab-n',
    replicas: 5,
    deploy: async () => {
      const commands = await render('test/long/kubernetes/five-members.yaml', 'lab', `--tls ${STATE}/tls`);
      await shell(commands.slice(0, -1).join('\n'));
    },
    certificatesOf: () => `${STATE}/tls`,
  }),
  'rendered network': {
    'the printed commands deploy the nodes, run the scenario and remove the nodes': async () => {
      const commands = await render('test/long/slurm-and-manifests/ten-nodes.yaml', 'ten');
      // Redirect the output, because the background job that forwards the ports would keep the pipe open.
      await shell(['exec > /var/log/rendered-network.log 2>&1', ...commands].join('\n'));
      assert.match(
        await shell('cat /var/log/rendered-network.log'),
        /10 nodes, regular:4, attached[^]*outcome {2}PASS/,
      );
      await waitFor('the removal of the pods', async () => (await list('pods')).length === 0);
    },
  },
};

const selected = Object.entries(GROUPS).filter(
  ([name]) => filters.length === 0 || filters.some((filter) => name.includes(filter)),
);
if (selected.length === 0) {
  console.error(`kubernetes: no group matches "${filters.join(' ')}"; choose from: ${Object.keys(GROUPS).join(', ')}`);
  process.exit(2);
}

/** @type {Publisher[]} */
const publishers = [];
if (await check('a one-node Kubernetes cluster starts', () => startCluster(directory))) {
  mkdirSync(`${STATE}/bin`);
  symlinkSync(resolve('dist/peerster.cjs'), `${STATE}/bin/peerster`);
  for (const [group, tests] of selected) {
    for (const [name, body] of Object.entries(tests)) if (!(await check(`${group}: ${name}`, body))) break;
    await publishers.pop()?.stop();
    await kubectl('delete', 'statefulsets,secrets', '--all');
    await waitFor('the removal of the pods', async () => (await list('pods')).length === 0);
  }
}
process.exit();

/** Runs a test and returns whether it passed. */
async function check(name, body) {
  const hasPassed = await runCheck(name, body);
  if (!hasPassed) await printDiagnostics();
  return hasPassed;
}

/** Returns the tests for a self-organizing cluster in the StatefulSet `set`, which starts with `replicas` pods. */
function testCluster({ set, replicas, deploy, certificatesOf }) {
  /** @type {Publisher} */
  let publisher;
  const statefulSet = `statefulset/${set}`;
  const awaitRollout = () => kubectl('rollout', 'status', statefulSet, `--timeout=${TIMEOUT_SECONDS}s`);
  /** Waits until the cluster consists of `count` ready pods that have every acknowledged message. */
  const assertIntact = async (count) => {
    const pods = await waitFor(`${count} ready pods`, async () => {
      const all = await list('pods');
      return all.length === count && all.every(isReady) && all;
    });
    await publisher.assertDelivered(pods);
    await publisher.awaitMembers(pods);
    for (const { metadata, status } of await list('pods'))
      assert.equal(status.containerStatuses[0].restartCount, 0, `the container of ${metadata.name} has restarted`);
  };
  const scale = async (count) => {
    await kubectl('scale', statefulSet, `--replicas=${count}`);
    await assertIntact(count);
  };
  return {
    'the pods form a cluster': async () => {
      await deploy();
      publisher = new Publisher(certificatesOf);
      publishers.push(publisher);
      await assertIntact(replicas);
    },
    'pods that are added under load receive all acknowledged messages': () => scale(7),
    'scaling down under load loses no acknowledged message': () => scale(5),
    'a rolling update of five pods under load loses no acknowledged message': async () => {
      const before = await listUids();
      await kubectl('rollout', 'restart', statefulSet);
      await awaitRollout();
      await assertIntact(5);
      assert.equal(new Set([...before, ...(await listUids())]).size, 10, 'not every pod was replaced');
    },
    'an update with a wrong key stops at the first pod, which logs the reason': async () => {
      const before = await listUids();
      await createKeySecret('wrong-key');
      const volumes = [{ name: 'keys', secret: { secretName: 'wrong-key' } }];
      await kubectl('patch', statefulSet, '--patch', JSON.stringify({ spec: { template: { spec: { volumes } } } }));
      const isNew = ({ metadata }) => !before.includes(metadata.uid);
      await waitFor('the first updated pod', async () =>
        (await list('pods')).some((pod) => isNew(pod) && pod.status.phase === 'Running'),
      );
      await sleep(STALLED_UPDATE_MS);
      const pods = await list('pods');
      const updated = pods.filter(isNew);
      const others = pods.filter((pod) => !isNew(pod));
      assert.deepEqual(updated.map(isReady), [false], 'exactly one pod must be replaced, and it must not be ready');
      assert.deepEqual(others.map(isReady), [true, true, true, true], 'the other pods must stay ready');
      await waitFor('the reason in the log', async () => {
        const log = await kubectl('logs', updated[0].metadata.name);
        return log.includes('not ready: no seed has accepted') && log.includes('has a different cluster key');
      });
      await publisher.assertDelivered(others);
    },
    'undoing that update restores the cluster': async () => {
      await kubectl('rollout', 'undo', statefulSet);
      await awaitRollout();
      await assertIntact(5);
    },
  };
}

async function listUids() {
  return (await list('pods')).map(({ metadata }) => metadata.uid);
}

function createKeySecret(name) {
  return shell(`cd "$(mktemp --directory)"
    peerster cluster-key create cluster.key
    kubectl create secret generic ${name} --from-file=cluster.key`);
}

/** Renders a network file, and returns the printed commands. The last command removes the network. */
async function render(file, output, options = '') {
  await shell(`peerster network render kubernetes ${resolve(file)} --output-dir ${output} ${options} > commands.sh`);
  return readFileSync(`${STATE}/commands.sh`, 'utf8').trimEnd().split('\n');
}
