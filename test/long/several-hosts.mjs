// Implements `make verify CHECK=several-hosts`: runs the code blocks of docs/guides/several-hosts.md, and then checks
// the errors for the flags that a reader may omit.
//
// Each block starts with the comment "# On HOST". A host is a network namespace with its own home directory, and `scp`
// copies between those directories.
//
// The check fails if a command fails, if a node reports an address that the other hosts cannot reach, or if a node logs
// an undocumented warning.
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { waitFor } from './real-clusters/cluster.mjs';
import { createHosts, prepareNamespaces, run, UNSHARE_FLAGS } from './real-clusters/namespaces.mjs';
import { requireTools } from './real-clusters/run-scenario.mjs';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
const ENVIRONMENT = { PATH: process.env.PATH, NODE: process.execPath, ROOT };
const SHELL_PRELUDE = `
peerster() { "$NODE" "$ROOT/dist/peerster.cjs" "$@"; }
scp() { local paths=("\${@/#node/../node}"); cp "\${paths[@]/://}"; }
`;

/** The command that runs a code block, by language. */
const INTERPRETERS = {
  sh: (code) => ['bash', '-euo', 'pipefail', '-c', SHELL_PRELUDE + code],
  python: (code) => [`${ROOT}.cache/python/bin/python`, '-c', code],
};

/**
 * Runs code on a host until it exits or has started a node. The `output` of a running node keeps growing.
 *
 * @param {string} host
 * @param {string} code
 */
async function runOn(host, code, { language = 'sh', expectedStatus = 0 } = {}) {
  console.log(`\n[${host}] ${code.trim()}`);
  const child = spawn('ip', ['netns', 'exec', host, ...INTERPRETERS[language](code)], {
    cwd: `/run/${host}`,
    env: ENVIRONMENT,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const result = { output: '', isRunning: true };
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (data) => {
      result.output += data;
      process.stdout.write(data);
    });
  child.on('close', (status) => {
    assert.equal(status, expectedStatus, `unexpected exit status ${status} on ${host}: ${code}`);
    result.isRunning = false;
  });
  assert(await waitFor(() => !result.isRunning || result.output.includes('node started')), 'the command timed out');
  return result;
}

function setUpHosts() {
  prepareNamespaces();
  const hosts = createHosts(['node1', 'node2', 'harness']);
  const entries = hosts.map(({ ip, namespace }) => `${ip} ${namespace}\n`);
  writeFileSync('/run/hosts', `127.0.0.1 localhost\n${entries.join('')}`);
  run('mount --bind /run/hosts /etc/hosts');
  for (const { ip, namespace } of hosts) {
    mkdirSync(`/run/${namespace}`);
    // As in many virtual machines, the other hosts cannot reach the first address.
    run(`ip -n ${namespace} address flush dev eth0`);
    for (const address of ['10.0.2.15', ip]) run(`ip -n ${namespace} address add ${address}/24 dev eth0`);
  }
}

async function followGuide() {
  const guide = readFileSync(`${ROOT}docs/guides/several-hosts.md`, 'utf8');
  const results = [];
  for (const [, language, block] of guide.matchAll(/^```(\w*)\n(.*?)^```/gms)) {
    const [, host, code] =
      /^# On (\w+)\n(.*)/s.exec(block) ?? assert.fail(`start this block with "# On HOST":\n${block}`);
    results.push(await runOn(host, code, { language }));
  }
  // The nodes have their own messages and their link again after the attached run.
  await runOn('harness', 'until peerster messages --address node2:10000 --tls n2 | grep hello; do sleep 0.2; done');
  await runOn('harness', 'peerster send --address node2:10000 --tls n2 --min-replicas 2 "after the run"');
  const output = results.map((result) => result.output).join('');
  assert.match(output, /n1 .* hello$/m);
  assert.match(output, /^n2 gossips on 10\.0\.0\.2:5000$/m);
  const warnings = output.match(/ (warn|error) .*/g) ?? [];
  const documented = /created certificates|does not use the cluster key|\[n1\] peer .* has never responded/;
  assert.deepEqual(
    warnings.filter((line) => !documented.test(line)),
    [],
  );
}

async function omitFlags() {
  const expectError = async (pattern, code, language = 'sh') =>
    assert.match((await runOn('harness', code, { language, expectedStatus: 1 })).output, pattern);
  const expectPythonError = (pattern, code) => expectError(pattern, `from peerster import Node; ${code}`, 'python');

  await runOn('node1', 'peerster node --ui-port=10001 --gossip-addr=127.0.0.1:0');
  await expectError(/--ui-addr/, 'peerster status --address node1:10001');
  await expectPythonError(/--ui-addr/, 'Node("node1:10001").info()');

  await runOn('node1', 'peerster node --ui-port=10002 --gossip-addr=127.0.0.1:5002 --ui-addr=0.0.0.0 --insecure');
  await expectError(/--gossip-addr/, 'peerster peers add 127.0.0.1:5002 --address node1:10002');
  await expectPythonError(/--gossip-addr/, 'Node("node2:10000", tls="n2").add_peer(Node("node1:10002"))');
}

if (process.argv[2] !== '--in-namespaces') {
  requireTools();
  const args = [...UNSHARE_FLAGS, process.execPath, fileURLToPath(import.meta.url), '--in-namespaces'];
  process.exit(spawnSync('unshare', args, { stdio: 'inherit' }).status ?? 1);
}
setUpHosts();
await followGuide();
await omitFlags();
console.log('\nPASS: the commands of the guide work, and the errors name the missing flags.');
// This is the first process of its PID namespace, so the kernel now kills all nodes.
process.exit(0);
