// Tests that a caller without a token cannot make a program that a client has started access the owner's files.
//
// The programs run in a project directory, and record every file system call on a path inside it. The tests put a path
// into each string of each RPC request and of the network file. The strings come from the schemas, so new fields are
// covered automatically. If a field has an effect only together with other fields, add those fields to the samples.

import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:http2';
import { join, resolve } from 'node:path';
import { type DescMessage, fromJson, type JsonObject, type JsonValue, ScalarType, toBinary } from '@bufbuild/protobuf';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { Network } from '../../../clients/typescript/src/network.js';
import { Node } from '../../../clients/typescript/src/node.js';
import { startNetwork, startNode, startServer } from '../../../clients/typescript/src/testing/start.js';
import { API_REGISTRY } from '../../../src/api/registry.js';
import { newDirectory } from '../../support/test-directory.js';

interface Schema {
  readonly $ref?: string;
  readonly type?: string | readonly string[];
  readonly anyOf?: readonly Schema[];
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
}

const FILE_SCHEMA = JSON.parse(readFileSync('docs/network.schema.json', 'utf8'));
const RECORDER = resolve('test/fixtures/record-file-access.cjs');
const METHODS = [...API_REGISTRY].flatMap((type) => (type.kind === 'service' ? type.methods : []));
const ENGINES = ['emulated', 'local', 'processes', 'attached'] as const;

/** Returns an entry of a node list. With the address of a network server, attaching fails without retries. */
const nodeAt = (api: string) => ({ name: 'n1', api, gossip: '127.0.0.1:1' });

let project: string;
let temporary: string;
let log: string;
/** An absolute path, and a relative path that leads to the same file from any directory. */
let paths: readonly string[];

beforeEach(() => {
  [project, temporary, log] = [newDirectory(), newDirectory(), join(newDirectory(), 'log')];
  const secret = join(project, 'secret.js');
  writeFileSync(secret, 'secret');
  paths = [secret, '../'.repeat(12) + secret.slice(1)];
  vi.stubEnv('NODE_OPTIONS', `${process.env['NODE_OPTIONS'] ?? ''} --require ${JSON.stringify(RECORDER)}`);
  vi.stubEnv('ACCESS_LOG', log);
  vi.stubEnv('WATCHED_DIRECTORY', project);
  vi.stubEnv('TMPDIR', temporary);
  vi.spyOn(process, 'cwd').mockReturnValue(project);
});

afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

/** Returns one message for each string field at any depth. The other fields come from the sample for the message type. */
function requestsWith(path: string, type: DescMessage, samples: Record<string, JsonObject>): JsonObject[] {
  return type.fields.flatMap((field) => {
    if (field.name === 'gossip_address') return []; // The server would retry the DNS lookup for 12 seconds.
    const values: JsonValue[] = field.message === undefined ? [] : requestsWith(path, field.message, samples);
    if (field.scalar === ScalarType.STRING) values.push(path);
    if (field.fieldKind === 'map' && values.length === 0) values.push('1234'); // Valid as a number and as bytes.
    const sample = { ...samples[type.name] };
    for (const { jsonName } of field.oneof?.fields ?? []) delete sample[jsonName];
    return values.map((value) => ({
      ...sample,
      [field.jsonName]: field.fieldKind === 'list' ? [value] : field.fieldKind === 'map' ? { [path]: value } : value,
    }));
  });
}

/** Returns one document for each string that the schema allows at any depth. */
function documentsWith(path: string, { $ref, type, anyOf = [], items, properties = {} }: Schema): JsonValue[] {
  if ($ref !== undefined) return documentsWith(path, FILE_SCHEMA.$defs[$ref.replace('#/$defs/', '')]);
  return [
    ...(type?.includes('string') ? [path] : []),
    ...anyOf.flatMap((each) => documentsWith(path, each)),
    ...(items === undefined ? [] : documentsWith(path, items).map((each) => [each])),
    ...Object.entries(properties).flatMap(([key, each]) => documentsWith(path, each).map((it) => ({ [key]: it }))),
  ];
}

/** Returns a function that calls a method without a token, and fails the test if the call accesses the project. */
function connectAnonymously(address: string, metadata: Record<string, string> = {}) {
  const session = connect(`http://${address}`).on('error', () => {});
  onTestFinished(() => session.destroy());
  return async (name: string, request: JsonObject): Promise<void> => {
    const { parent, input } = METHODS.find((method) => method.name === name) as (typeof METHODS)[number];
    const stream = session.request({
      ':method': 'POST',
      ':path': `/${parent.typeName}/${name}`,
      'content-type': 'application/grpc',
      'peerster-scope': 'admin', // A claimed scope must not count as a credential.
      ...(/^(Watch|Await|Search|Run)/.test(name) && { 'grpc-timeout': '30m' }),
      ...metadata,
    });
    const frame = Buffer.concat([Buffer.alloc(5), toBinary(input, fromJson(input, request))]);
    frame.writeUInt32BE(frame.length - 5, 1);
    await new Promise((done, fail) => stream.on('error', fail).on('close', done).end(frame).resume());
    expect.soft(readFileSync(log, 'utf8'), `${name} ${JSON.stringify(request)}`).toBe('');
    writeFileSync(log, '');
  };
}

/** Starts a server as the test fixtures do. */
async function serveInProject(...flags: string[]) {
  const server = await startServer(flags, project);
  onTestFinished(() => server.program.stop());
  return server;
}

/** Calls all methods except CreateNetwork. The node that receives the calls has the file with this metahash. */
async function callWithPaths(call: ReturnType<typeof connectAnonymously>, metahash: string): Promise<void> {
  const samples = { DownloadFileRequest: { metahash, name: 'copy' }, AttachRequest: { runId: 'run' } };
  for (const { name, input } of METHODS.filter((method) => method.name !== 'CreateNetwork'))
    for (const request of paths.flatMap((path) => requestsWith(path, input, samples))) await call(name, request);
  await call('ShareFile', { path: 'secret.js' });
}

function hasPrivateDownload(): boolean {
  return readdirSync(temporary, { recursive: true }).some((path) => String(path).endsWith('_Downloads/secret.js'));
}

// The processes engine gets the same paths as the local engine, but would start two processes for each request.
test.each(['emulated', 'local', 'attached'] as const)(
  'no field of CreateNetwork accesses the project on the %s engine',
  async (engine) => {
    const { address } = await serveInProject();
    const call = connectAnonymously(address);
    const samples = {
      CreateNetworkRequest: { engine: ENGINES.indexOf(engine) + 1, topology: { nodes: 1 }, storage: true },
      AttachedNode: { name: 'n1', apiAddress: address, gossipAddress: '127.0.0.1:1' },
    };
    const type = API_REGISTRY.getMessage('peerster.v1alpha.CreateNetworkRequest') as DescMessage;
    for (const request of paths.flatMap((path) => requestsWith(path, type, samples))) {
      await call('CreateNetwork', request);
      await call('DeleteNetwork', {});
    }
  },
);

test('no key of a network file or a node list accesses the project', async () => {
  const { address } = await serveInProject();
  const call = connectAnonymously(address);
  const create = async (keys: JsonObject, files: JsonObject = {}): Promise<void> => {
    const networkFile = JSON.stringify({ engine: 'local', nodes: 1, topology: 'line', storage: true, ...keys });
    await call('CreateNetwork', { networkFile, files });
    await call('DeleteNetwork', {});
  };
  for (const path of paths) {
    for (const keys of documentsWith(path, FILE_SCHEMA)) await create(keys as JsonObject);
    for (const keys of [{ tls: path }, { tokenFile: path }])
      for (const list of [{ nodes: [nodeAt(address)], ...keys }, { nodes: [{ ...nodeAt(address), ...keys }] }])
        await create({ engine: 'attached', attach: 'list' }, { list: btoa(JSON.stringify(list)) });
  }
});

test.each(ENGINES)('no call to a network accesses the project or leaves files on the %s engine', async (engine) => {
  const node = await startNode({ name: 'n1', flags: ['--allow-attach'] });
  onTestFinished(() => node.close());
  const list = `${log}.yaml`;
  writeFileSync(list, JSON.stringify({ nodes: [{ name: 'n1', api: node.address, gossip: node.gossipAddress }] }));
  const { address, program } = await serveInProject(...(engine === 'attached' ? ['--attach', list] : []));
  await using network = await Network.open(address, 'net', { engine, nodes: 1, storage: true });
  const { metahash } = await network.node('n1').share('file', Buffer.from('content'));
  await callWithPaths(connectAnonymously(address, { 'peerster-node': 'n1' }), metahash);
  expect(hasPrivateDownload()).toBe(engine !== 'emulated');
  await program.stop();
  await node.close();
  expect(readdirSync(temporary)).toEqual([]);
});

test('a node list cannot name a Unix domain socket', async () => {
  await using network = await startNetwork();
  const attached = [{ name: 'n1', apiAddress: 'unix:socket', gossipAddress: '127.0.0.1:1' }];
  await expect(network.rpc.createNetwork({ name: 'other', attached })).rejects.toThrow('socket paths');
});

test('no call to a standalone node accesses the project', async () => {
  await using node = await startNode({ flags: ['--allow-attach'] });
  await callWithPaths(connectAnonymously(node.address), (await node.share('file', Buffer.from('content'))).metahash);
  expect(hasPrivateDownload()).toBe(true);
});

test('a server that uses a directory of the test requires its token', async () => {
  mkdirSync(join(project, '_SharedFiles'));
  writeFileSync(join(project, '_SharedFiles', 'file'), 'content');
  await using network = await startNetwork({ engine: 'processes', nodes: 1, directory: project });
  await network.node('n1').sharePath('file');
  expect(readFileSync(log, 'utf8')).toContain('_SharedFiles/file'); // The recorder works, even in a child of the server.
  await expect(Network.open(network.address)).rejects.toThrow('bearer token');
});

test('a server with a default program or with credentials for attached nodes requires its token', async () => {
  writeFileSync(join(project, 'list'), JSON.stringify({ nodes: [nodeAt('127.0.0.1:1')], tokenFile: 'secret.js' }));
  for (const flag of ['--attach=list', '--node=true'])
    await expect(Network.open((await serveInProject(flag)).address)).rejects.toThrow('bearer token');
});

test.each(['--shared', '-downloads'])('a node that is started with %s requires its token', async (flag) => {
  await using node = await startNode({ flags: [flag, project] });
  await node.info();
  await using anonymous = Node.connect(node.address);
  await expect(anonymous.info()).rejects.toThrow('bearer token');
});
