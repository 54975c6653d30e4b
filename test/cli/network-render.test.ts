import { spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { main } from '../../src/cli/main.js';
import { makeTestDirectory } from '../support/test-directory.js';
import { FakeIo, inputChunks, run } from './fake-io.js';

const { path: directory, write } = makeTestDirectory();
const file = write('ring.yaml', 'nodes: 3\ntopology: ring\n');
const render = (...argv: readonly string[]) => run('network', 'render', ...argv);

test('standard output has the manifests and nothing else', async () => {
  const { status, io } = await render('kubernetes', file);
  expect([status, io.stderr]).toEqual([0, '']);
  expect(io.stdout).toMatch(/^# Rendered by peerster, for kubectl apply\.\napiVersion: v1\n/);
});

test('a directory gets the manifests and the list of nodes, and the next commands are printed', async () => {
  const lab = join(directory, 'lab');
  const { status, io } = await render('kubernetes', file, '--output-dir', lab);
  expect([status, io.stderr]).toEqual([0, '']);
  for (const name of ['kubernetes.yaml', 'nodes.yaml', 'forward.sh'])
    expect(existsSync(join(lab, name)), name).toBe(true);
  expect(io.stdout.split('\n')).toEqual([
    `cd ${lab}`,
    'kubectl apply --filename kubernetes.yaml',
    'kubectl rollout status statefulset --selector=app.kubernetes.io/instance=ring',
    'sh forward.sh &',
    'peerster network run ../ring.yaml --attach nodes.yaml',
    'kubectl delete --filename kubernetes.yaml',
    '',
  ]);
});

test("a file is rendered again, but never over another one, or over somebody's own", async () => {
  const lab = join(directory, 'again');
  expect((await render('compose', file, '--output-dir', lab)).status).toBe(0);
  expect((await render('compose', file, '--output-dir', lab, '--port', '30001')).status).toBe(0);
  expect(readFileSync(join(lab, 'nodes.yaml'), 'utf8')).toContain('127.0.0.1:30001');
  const other = join(directory, 'other.yaml');
  copyFileSync(file, other);
  await expectRefusal(other, lab);
  const changed = readFileSync(join(lab, 'compose.yaml'), 'utf8').replace('unless-stopped', 'always');
  for (const text of [changed, 'services: {}\n']) {
    writeFileSync(join(lab, 'compose.yaml'), text);
    await expectRefusal(file, lab);
  }
});

async function expectRefusal(network: string, lab: string): Promise<void> {
  const before = readFileSync(join(lab, 'compose.yaml'), 'utf8');
  const { status, io } = await render('compose', network, '--output-dir', lab);
  expect([status, io.stderr]).toEqual([
    2,
    expect.stringContaining(`compose.yaml is there already, and is not as it was rendered from ${network}`),
  ]);
  expect(readFileSync(join(lab, 'compose.yaml'), 'utf8')).toBe(before);
}

test('standard input is another network when its text is another one', async () => {
  const lab = join(directory, 'piped');
  const renderText = (text: string) =>
    main(['network', 'render', 'podman', '-', '--output-dir', lab], new FakeIo({}, inputChunks(text)));
  expect([
    await renderText('{nodes: 3, topology: ring}'),
    await renderText('{nodes: 3, topology: ring}'),
    await renderText('{nodes: 4, topology: ring}'),
  ]).toEqual([0, 0, 2]);
});

test('--tls takes a directory of certificates, made if it is missing, and leaves the key of the authority there', async () => {
  const { status, io } = await render('kubernetes', file, '--tls', join(directory, 'certificates'));
  expect([status, io.stderr]).toEqual([0, '']);
  expect(io.stdout).toContain('server-key.pem');
  expect(io.stdout).not.toContain('ca-key.pem');
  expect(existsSync(join(directory, 'certificates/client.pem'))).toBe(true);
});

test('--tls may be the directory of the manifests: the list names it', async () => {
  const lab = join(directory, 'with-certificates');
  expect((await render('kubernetes', file, '--output-dir', lab, '--tls', lab)).status).toBe(0);
  expect(readFileSync(join(lab, 'nodes.yaml'), 'utf8')).toMatch(/^tls: "\."$/m);
});

test('--set changes the file, here and in the command that plays it', async () => {
  const { status, io } = await render(
    'compose',
    file,
    '--output-dir',
    join(directory, 'changed'),
    '--set',
    'nodes=4',
    '--set',
    'antiEntropy=2 s',
  );
  expect([status, io.stderr]).toEqual([0, '']);
  expect(readFileSync(join(directory, 'changed/compose.yaml'), 'utf8')).toMatch(/-name=n4.*antiEntropy=2000/);
  expect(io.stdout).toContain(
    "peerster network run ../ring.yaml --attach nodes.yaml --set nodes=4 --set 'antiEntropy=2 s'\n",
  );
});

test('a file that names its list of nodes is rendered before there is one', async () => {
  const attached = write('attached.yaml', 'nodes: 3\ntopology: ring\nattach: attached/nodes.yaml\n');
  expect((await render('podman', attached, '--output-dir', join(directory, 'attached'))).status).toBe(0);
  expect((await render('podman', attached, '--output-dir', join(directory, 'attached'))).status).toBe(0);
});

test('forward.sh ends once the pods are deleted, and not while the cluster cannot be asked', async () => {
  const lab = join(directory, 'forwarded');
  await render('kubernetes', file, '--output-dir', lab);
  // Answers as kubectl does: at first there is no connection, then the Service is there, then it is not.
  const kubectl = `#!/bin/sh
[ "$1" = get ] || exit 1
echo >> '${lab}/asked'
case $(wc -l < '${lab}/asked') in [1-3]) echo 'connection refused' >&2; exit 1 ;; [4-6]) echo service/ring ;; esac
`;
  writeFileSync(join(lab, 'kubectl'), kubectl, { mode: 0o755 });
  const { status } = spawnSync('sh', ['forward.sh'], {
    cwd: lab,
    env: { PATH: `${lab}:${process.env['PATH']}` },
    timeout: 60_000,
  });
  expect(status).toBe(0);
  expect(readFileSync(join(lab, 'asked'), 'utf8').length).toBeGreaterThan(6);
});

test.each([
  [['compose', file, '--tls', 'certificates'], /--tls is for kubernetes/],
  [['kubernetes', file, '--tls', 'certificates', '--insecure'], /cannot be used with/],
  [
    ['kubernetes', file, '--port', '30001', '--insecure'],
    /with --insecure they are called by their names in the cluster/,
  ],
  [['kubernetes', file, '--port', '30001', '--tls', 'certificates'], /with --tls they are called/],
  [['kubernetes', file, '--port', '65534'], /from 65534 on there are only 2: take fewer nodes/],
  [['swarm', file], /must be one of kubernetes, compose, podman/],
  [['podman', join(directory, 'none.yaml')], /there is no file/],
])('%j is refused', async (argv, message) => {
  const { status, io } = await render(...argv);
  expect([status, io.stdout]).toEqual([2, '']);
  expect(io.stderr).toMatch(message);
});
