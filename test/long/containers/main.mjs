// Tests examples/containers with podman. The checks build the image, start the three nodes in the Compose file, recover
// from a crash, and restore a lost volume from a backup. Requires a build and root access.
//
//   node test/long/containers/main.mjs [BASE_IMAGE]   the default base image contains this machine's Node.js
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { chownSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { run, runOrThrow } from '../../../scripts/lib/run.mjs';
import { runCheck } from '../../../scripts/lib/run-check.mjs';
import { installMissing } from './install.mjs';
import { buildNodeImage, preparePodman } from './podman.mjs';

/** The nodes in the Compose file, with the host addresses of their API and metrics endpoints. */
const ALICE = { container: 'peerster_alice_1', address: '127.0.0.1:10000', metrics: 'http://127.0.0.1:9100' };
const BOB = { container: 'peerster_bob_1', address: '127.0.0.1:10001', metrics: 'http://127.0.0.1:9101' };
const CAROL = { container: 'peerster_carol_1', address: '127.0.0.1:10002', metrics: 'http://127.0.0.1:9102' };
const NODES = [ALICE, BOB, CAROL];

/** Temporary directory into which the client's TLS files are copied. */
const tls = mkdtempSync(join(tmpdir(), 'peerster-tls-'));
const backups = mkdtempSync(join(tmpdir(), 'peerster-backups-'));
chownSync(backups, 65_534, 65_534);
const podman = (...argv) => runOrThrow('podman', argv);
const compose = (...argv) =>
  runOrThrow('podman-compose', ['--project-name', 'peerster', '--file', 'examples/containers/compose.yaml', ...argv]);
const inspect = async ({ container }, format) => (await podman('inspect', '--format', format, container)).trim();
/** Returns the environment variables that a `peerster` command on the host needs to reach a containerized node. */
const clientEnv = ({ address }) => ({ PEERSTER_ADDRESS: address, PEERSTER_TLS: tls });
const peerster = (node, ...argv) => runOrThrow('node', ['dist/peerster.cjs', ...argv], { env: clientEnv(node) });
/** Runs a `peerster` command in a temporary container, with a node's data volume and the backups mounted. */
const runWithVolume = (volume, ...argv) =>
  podman('run', '--rm', `--volume=${volume}:/data`, `--volume=${backups}:/backups`, 'localhost/peerster', ...argv);

const CHECKS = {
  'the health check of each node succeeds': async () => {
    for (const node of NODES) await awaitHealth(node);
  },
  'the nodes form a cluster': async () => {
    for (let tries = 60; tries > 0; tries--) {
      if ((await podman('exec', CAROL.container, 'peerster', 'members')).match(/alive/g)?.length === 3) return;
      await sleep(500);
    }
    assert.fail('carol did not list three live members within 30 s');
  },
  'a node runs as the user "nobody" and prints only JSON': async () => {
    assert.equal(await podman('exec', ALICE.container, 'node', '-p', 'process.getuid()'), '65534\n');
    for (const line of (await podman('logs', ALICE.container)).trim().split('\n')) JSON.parse(line);
  },
  'a message sent from the host with a client certificate reaches the third node': async () => {
    for (const file of ['ca.pem', 'client.pem', 'client-key.pem'])
      await podman('cp', `${ALICE.container}:/data/tls/${file}`, tls);
    await peerster(ALICE, 'send', 'hello');
    await peerster(
      CAROL,
      'call',
      'AwaitRumors',
      JSON.stringify({ versionVector: [{ origin: 'alice', lastId: 1 }], timeout: '30s' }),
    );
  },
  'a node rejects clients without a certificate': async () => {
    await assert.rejects(runOrThrow('node', ['dist/peerster.cjs', 'send', '--address', ALICE.address, 'hello']));
  },
  'promtool reports no problems with the metrics': async () => {
    const input = await (await fetch(`${ALICE.metrics}/metrics`)).text();
    const { status, stdout, stderr } = spawnSync('promtool', ['check', 'metrics'], { input, encoding: 'utf8' });
    assert.deepEqual({ status, output: stdout + stderr }, { status: 0, output: '' });
  },
  'a watcher misses no messages when a lost volume is restored from a backup': async () => {
    const reader = watchMessages(ALICE);
    await peerster(ALICE, 'send', 'before the backup');
    await runWithVolume('peerster_alice', 'log', 'backup', '/data', '/backups/monday');
    await runOrThrow('sha256sum', ['--check', 'SHA256SUMS'], { cwd: join(backups, 'monday') });
    await peerster(ALICE, 'send', 'after the backup');
    await peerster(
      CAROL,
      'call',
      'AwaitRumors',
      JSON.stringify({ versionVector: [{ origin: 'alice', lastId: 3 }], timeout: '30s' }),
    );
    await podman('rm', '--force', '--time=0', ALICE.container);
    await podman('volume', 'rm', 'peerster_alice');
    await runWithVolume('peerster_alice', 'log', 'restore', '/backups/monday', '/data');
    await compose('up', '--detach', '--no-build', 'alice');
    await awaitHealth(ALICE);
    assert.match(await peerster(ALICE, 'send', 'after the loss'), /rumor 1 from alice/);
    await reader.until('after the loss');
    assert.deepEqual(
      [...reader.texts],
      ['hello', 'before the backup', 'after the backup', 'MESSAGE_KIND_RESET', 'after the loss'],
    );
  },
  'nodes exit cleanly within a second of SIGTERM': async () => {
    await podman('stop', '--time=1', BOB.container, CAROL.container); // podman sends SIGKILL after one second.
    for (const node of [BOB, CAROL]) assert.equal(await inspect(node, '{{.State.ExitCode}}'), '0');
  },
  'a killed node recovers its log from disk while its peers are down': async () => {
    const pid = await inspect(ALICE, '{{.State.Pid}}');
    process.kill(Number(pid), 'SIGKILL');
    while ([pid, '0'].includes(await inspect(ALICE, '{{.State.Pid}}'))) await sleep(100);
    // A member that is one of several seed nodes serves calls while it is alone, but does not become ready.
    await awaitSuccess(ALICE, ['exec', ALICE.container, 'peerster', 'status'], 'serve calls');
    assert.equal((await fetch(`${ALICE.metrics}/readyz`)).status, 503);
    assert.match(await peerster(ALICE, 'messages'), /hello/);
    assert.match(await peerster(ALICE, 'send', 'again'), /rumor 1 from alice/);
  },
};

try {
  await preparePodman();
  await installMissing({ promtool: 'prometheus' });
} catch ({ message }) {
  console.error(`containers: ${message}`);
  process.exit(1);
}
await buildNodeImage(process.argv[2]);
try {
  await compose('up', '--detach', '--no-build');
  await runChecks();
} finally {
  // Remove the containers directly, because podman-compose cannot remove a container that is restarting.
  await podman('rm', '--force', '--time=0', ...NODES.map(({ container }) => container));
  await compose('down', '--volumes');
  await podman('network', 'rm', '--force', 'peerster_default'); // podman-compose does not remove the network.
  // Remove the volume that the restore check created, so that the next run does not see old messages.
  await run('podman', ['volume', 'rm', 'peerster_alice']);
  for (const directory of [tls, backups]) rmSync(directory, { recursive: true });
}

/** Runs the checks in order. Stops at the first failure, because each check builds on the previous one. */
async function runChecks() {
  for (const [name, body] of Object.entries(CHECKS)) {
    if (await runCheck(name, body)) continue;
    for (const { container } of NODES) console.log(`${container}:\n${await podman('logs', '--tail=20', container)}`);
    break;
  }
}

/** Watches a node's messages from the beginning, reconnecting across restarts. */
function watchMessages(node) {
  const reader = spawn('node', ['dist/peerster.cjs', 'watch', '--from-beginning', '--json'], {
    env: { ...process.env, ...clientEnv(node) },
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  const texts = new Set(); // Use a set to ignore duplicates, because some messages are delivered again after a restore.
  createInterface({ input: reader.stdout }).on('line', (line) => {
    const { text, kind } = JSON.parse(line);
    texts.add(text ?? kind);
  });
  const until = async (text) => {
    for (let tries = 60; tries > 0 && !texts.has(text); tries--) await sleep(500);
    reader.kill();
  };
  return { texts, until };
}

/**
 * Runs the container's health check repeatedly until it passes. Podman normally schedules health checks with systemd
 * timers, but systemd is not available on every machine.
 */
function awaitHealth(node) {
  return awaitSuccess(node, ['healthcheck', 'run', node.container], 'become healthy');
}

/** Runs podman with the arguments `argv` until it succeeds. `goal` describes the success in the error message. */
async function awaitSuccess({ container }, argv, goal) {
  for (let tries = 60; tries > 0; tries--) {
    if ((await run('podman', argv)).status === 0) return;
    await sleep(500);
  }
  throw new Error(`${container} did not ${goal} within 30 s`);
}
