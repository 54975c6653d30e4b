// Tests the cluster examples and `peerster network render` with real tools: Slurm, the Kubernetes schemas, podman and
// Compose. Requires a build, and root access to install missing tools.
//
//   node test/long/slurm-and-manifests/main.mjs [TEST_NAME_SUBSTRING]...
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { requireKnownNames } from '../../../scripts/lib/arguments.mjs';
import { runOrThrow } from '../../../scripts/lib/run.mjs';
import { runCheck } from '../../../scripts/lib/run-check.mjs';
import { buildNodeImage, preparePodman } from '../containers/podman.mjs';
import { validateManifests } from './kubernetes-schemas.mjs';
import { withSlurm } from './slurm.mjs';

const TEN_NODES = 'test/long/slurm-and-manifests/ten-nodes.yaml';
/**
 * A network that exercises edge cases: node names that are not valid DNS names, persistent storage, and one node whose
 * settings differ from the rest.
 */
const MIXED_NODES = `
nodes: [n1, n2, n3, n4, Ann, "Bob $1", ann]
topology: ring
storage: true
overrides: { nodes: n2, settings: { antiEntropy: 2 s } }
`;

const directory = mkdtempSync(join(tmpdir(), 'peerster-cluster-'));
const programs = join(directory, 'bin');
const env = { PATH: `${programs}:${process.env.PATH}` };

const CHECKS = {
  'Slurm runs the shards of a sweep, which merge into one table': async () => {
    for (const name of ['networks', 'scale']) cpSync(`examples/${name}`, join(directory, name), { recursive: true });
    const cwd = join(directory, 'scale');
    await withSlurm((slurm) => runOrThrow('sbatch', ['--wait', 'slurm.sh'], { cwd, env: { ...env, ...slurm } }));
    await runOrThrow('peerster', ['network', 'sweep', 'merge', 'results'], { cwd, env });
    const rows = readFileSync(join(cwd, 'results/runs.csv'), 'utf8').trimEnd().split('\n').length - 1;
    assert.equal(rows, 9 * SWEEP_RUNS);
  },
  'the Indexed Job for sweeps conforms to the Kubernetes schemas': () =>
    validateManifests(['examples/scale/kubernetes.yaml']),
  'rendered manifests conform to the Kubernetes schemas': async () => {
    writeFileSync(join(directory, 'mixed.yaml'), MIXED_NODES);
    const examples = ['broadcast', 'cars', 'churn', 'fire', 'partition'].map((name) =>
      resolve(`examples/networks/${name}.yaml`),
    );
    const manifests = [];
    for (const file of [...examples, join(directory, 'mixed.yaml')])
      for (const options of [[], ['--insecure'], ['--tls', join(directory, 'certificates')]]) {
        const to = join(directory, `rendered-${manifests.length}`);
        await runOrThrow('peerster', ['network', 'render', 'kubernetes', file, '--output-dir', to, ...options], {
          env,
        });
        manifests.push(join(to, 'kubernetes.yaml'));
      }
    await validateManifests(manifests);
  },
  'ten nodes started by podman kube play pass a partition scenario': () => runOnContainers('podman'),
  'ten nodes started by Compose pass a partition scenario': () => runOnContainers('compose'),
};

/**
 * Number of runs for each combination of sweep parameters. The example itself uses 1,000, which would take too long
 * here.
 */
const SWEEP_RUNS = 10;

/**
 * Wrapper scripts to put on the PATH. The `peerster` wrapper runs the current build with fewer runs per sweep, and the
 * `docker` wrapper runs podman.
 */
const PROGRAMS = {
  peerster: `case "$2 $3" in "sweep merge") ;; sweep*) set -- "$@" --runs ${SWEEP_RUNS} ;; esac
exec node '${resolve('dist/peerster.cjs')}' "$@"`,
  // podman-compose does not support `up --wait` or `cp`, and its `down` command leaves anonymous volumes and the
  // network behind. The wrapper works around these gaps.
  docker: `shift
project=$(basename "$PWD")
case "$1" in
  up) set -- up --detach ;;
  cp) exec podman cp "\${project}_\${2%%:*}_1:\${2#*:}" "$3" ;;
  down) podman rm --force --time=0 --volumes $(podman ps --all --quiet --filter "label=io.podman.compose.project=$project") ;;
esac
podman-compose "$@" && { [ "$1" != down ] || podman network rm --force "\${project}_default"; }`,
};

/**
 * Runs `peerster network render` for a ten-node network, then executes the commands that it prints. Those commands
 * start the nodes, run the scenario and clean up.
 */
async function runOnContainers(platform) {
  await preparePodman();
  await buildNodeImage();
  const to = join(directory, platform);
  const argv = ['network', 'render', platform, resolve(TEN_NODES), '--output-dir', to, '--image', 'localhost/peerster'];
  const commands = (await runOrThrow('peerster', argv, { env })).trimEnd().split('\n');
  const [run, remove] = commands.splice(-2);
  try {
    await runOrThrow('sh', ['-ec', commands.join('\n')], { env });
    for (const [, port] of readFileSync(join(to, 'nodes.yaml'), 'utf8').matchAll(/127\.0\.0\.1:(\d+)/g))
      await awaitPort(port);
    const report = await runOrThrow('sh', ['-c', run], { env, cwd: to });
    assert.match(report, /10 nodes, regular:4, attached[^]*outcome {2}PASS/);
  } finally {
    await runOrThrow('sh', ['-c', remove], { env, cwd: to });
  }
}

/**
 * Waits up to two minutes for a TCP port to open. The built-in 12-second timeout of `network run` may be too short when
 * ten containers start on a busy machine.
 */
async function awaitPort(port) {
  for (let tries = 240; tries > 0; tries--) {
    const socket = connect({ port, host: '127.0.0.1' });
    const isOpen = await once(socket, 'connect').then(
      () => true,
      () => false,
    );
    socket.destroy();
    if (isOpen) return;
    await sleep(500);
  }
  throw new Error(`no node accepted a connection on port ${port} within two minutes`);
}

const filters = process.argv.slice(2);
process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
requireKnownNames('TEST_NAME_SUBSTRING', filters, Object.keys(CHECKS), { matchSubstring: true });
mkdirSync(programs);
for (const [name, text] of Object.entries(PROGRAMS))
  writeFileSync(join(programs, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
for (const [name, body] of Object.entries(CHECKS))
  if (filters.length === 0 || filters.some((filter) => name.includes(filter))) await runCheck(name, body);
