// Tests the API with grpcurl as the client.

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Program as Server } from '../../../clients/typescript/src/testing/program.js';
import { ROOT } from '../../architecture/sources.js';
import { TestProcesses } from '../../e2e/test-processes.js';
import { ensureGrpcurl } from '../../e2e/tools.js';
import { requires } from '../../support/requires.js';

const programs = new TestProcesses();
afterAll(() => programs.killAll());

/** Returns the grpcurl commands in a section of the README, including continuation lines. */
function commandsOf(heading: string): readonly string[] {
  const sections = readFileSync(`${ROOT}clients/grpcurl/README.md`, 'utf8').split('\n## ');
  return sections.find((section) => section.startsWith(heading))?.match(/^grpcurl (.*\\\n)*.*$/gm) ?? [];
}

/** Compiling grpcurl can take minutes. */
const BUILD_TIMEOUT_MS = 600_000;

describe('grpcurl', requires('grpcurl'), () => {
  let GRPCURL = '';
  beforeAll(() => {
    GRPCURL = ensureGrpcurl();
  }, BUILD_TIMEOUT_MS);

  const runTranscript = async (ADDRESS: string, PEERSTER_TLS = '') => {
    const script = programs.run('sh', [`${ROOT}clients/grpcurl/transcript.sh`], { GRPCURL, ADDRESS, PEERSTER_TLS });
    return { status: await script.exited, output: script.stderr + script.stdout };
  };

  // The three clients already cover the transcript and TLS.
  test.concurrent('grpcurl completes the reference sequence of API calls over TLS', {
    tags: ['extended'],
  }, async () => {
    const directory = mkdtempSync(join(tmpdir(), 'peerster-tls-'));
    const server = new Server(['network', 'serve', '--port', '0', '--ready', '--tls', directory]);
    try {
      const { address } = await server.ready();
      expect(await runTranscript(address as string, directory)).toEqual({
        status: 0,
        output: 'PASS: all steps succeeded\n',
      });
    } finally {
      await server.stop();
      rmSync(directory, { recursive: true });
    }
  });

  test.concurrent('the documented commands join a cluster, update tags and list members', async () => {
    const [seed, node] = await Promise.all(
      ['seed', 'joiner'].map((name) => programs.node(`-name=${name}`, '-cluster=c')),
    );
    const env = { PATH: `${dirname(GRPCURL)}:${process.env['PATH']}` };
    let output = '';
    for (const command of commandsOf('Cluster members').filter((each) => !each.endsWith('WatchMembers'))) {
      const local = command
        .replace('10.0.0.7:5000', seed?.info.gossipAddress ?? '')
        .replace('127.0.0.1:10000', node?.info.uiAddress ?? '');
      const run = programs.run('sh', ['-c', local], env);
      expect([await run.exited, run.stderr]).toEqual([0, '']);
      output = run.stdout;
    }
    expect(JSON.parse(output)).toMatchObject({ members: [{ name: 'joiner', tags: { role: 'worker' } }] });
  });

  test.concurrent('the documented commands authenticate with certificates and tokens, and a plaintext call is rejected', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'peerster-tls-'));
    const tokens = join(directory, 'tokens');
    const secured = await programs.node(
      '-name=alice',
      `-tls=${join(directory, 'certificates')}`,
      `-token-file=${tokens}`,
    );
    const plain = await programs.node('-name=bob', `-token-file=${tokens}`);
    const TOKEN = readFileSync(tokens, 'utf8').trim().split(/\s/).at(-1) ?? '';
    const env = { TOKEN, PATH: `${dirname(GRPCURL)}:${process.env['PATH']}` };
    const answers = [];
    for (const command of commandsOf('TLS and tokens')) {
      const { uiAddress } = (command.includes('-plaintext') ? plain : secured).info;
      const run = programs.run(
        'sh',
        ['-c', `cd '${directory}' && ${command.replace('127.0.0.1:10000', uiAddress)}`],
        env,
      );
      answers.push([await run.exited, run.stdout + run.stderr]);
    }
    const succeedsWith = (text: string) => [0, expect.stringContaining(text)];
    expect(answers).toEqual([
      succeedsWith('peerster.v1.NodeService'),
      succeedsWith('"origin": "alice"'),
      succeedsWith('"name": "alice"'),
      succeedsWith('"name": "bob"'),
    ]);
    const refused = programs.run(GRPCURL, ['-plaintext', secured.info.uiAddress, 'peerster.v1.NodeService/GetNode']);
    expect([await refused.exited, refused.stderr]).toEqual([
      expect.any(Number),
      expect.stringContaining('this port requires TLS'),
    ]);
    rmSync(directory, { recursive: true });
  });
});
