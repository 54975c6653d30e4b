// Tests shell completion and the generated shell scripts.

import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { COMMANDS } from '../../src/cli/help.js';
import { main } from '../../src/cli/main.js';
import { type NetworkServer, serveNetworks } from '../../src/testbed/server/serve-networks.js';
import { FakeIo, inputChunks, run } from './fake-io.js';
import './preload-commands.js';

let server: NetworkServer;
let env: Record<string, string>;
beforeAll(async () => {
  server = await serveNetworks({ host: '127.0.0.1', port: 0, insecure: false });
  env = { PEERSTER_ADDRESS: server.address };
  for (const [name, nodes] of Object.entries({ small: '3', large: '12' }))
    await main(['network', 'create', '--topology', 'ring', '--nodes', nodes, '--network', name], new FakeIo(env));
});
afterAll(() => server.close());

async function complete(line: string, shell = 'bash'): Promise<readonly string[]> {
  const io = new FakeIo(env);
  expect([await main(['completion', shell, '--line', `peerster ${line}`], io), io.stderr]).toEqual([0, '']);
  return io.stdout.split('\n').slice(0, -1);
}

describe('peerster completion', () => {
  test.each<[string, readonly string[]]>([
    ['', COMMANDS.map(([name]) => name)],
    ['pe', ['peers']],
    ['help pe', ['peers']],
    ['network cr', ['create', 'crash']],
    ['help network cr', ['create', 'crash']],
    ['network create --topology r', ['ring', 'regular']],
    ['network create --engine ', ['emulated', 'local', 'processes', 'attached']],
    ['network create --engine=l', ['--engine=local']],
    ['network fault co', ['corruption']],
    ['network run-until c', ['converged']],
    ['peers a', ['add']],
    ['members --state f', ['failed']],
    ['tags s', ['set']],
    ['messages --ki', ['--kind']],
    ['messages --kind p', ['private']],
    ['node -log-level ', ['error', 'warn', 'info', 'debug']],
    ['node -go', ['-gossipAddr']],
    ['node --go', ['--gossip-addr']],
    ['node --log-level=d', ['--log-level=debug']],
    ['members -state f', ['failed']],
    ['call SendM', ['SendMessage']],
    ['completion z', ['zsh']],
    ['network get --network ', ['small', 'large']],
    ['network delete s', ['small']],
    ['sta', ['status']],
    ['status --network small --node ', ['n1', 'n2', 'n3']],
    ['send --network small --node ', ['n1', 'n2', 'n3']],
    ['send --network small --node n1 --to n', ['n1', 'n2', 'n3']],
    ['network crash --network large n1 n11', ['n11']],
    ['network crash --network=large n1 n11', ['n11']],
    ['send -- --', []],
    ['send "an open quote', []],
    ['share fil', []],
    ['nonsense x', []],
    ['network get --address 127.0.0.1:1 --network ', []],
  ])('shell completion offers the expected candidates for "peerster %s"', async (line, words) => {
    expect([...(await complete(line))].sort()).toEqual([...words].sort());
  });

  test('bash completion escapes shell metacharacters in node names', async () => {
    const io = new FakeIo(env, inputChunks(String.raw`{ nodes: ["a b", "$(id)", "x=y:ü"], topology: line }`));
    expect(await main(['network', 'create', '-', '--network', 'odd'], io)).toBe(0);
    expect(await complete('send --network odd --node ')).toEqual([String.raw`a\ b`, String.raw`\$\(id\)`, 'x=y:ü']);
    expect(await complete(String.raw`send --network odd --node a\ `)).toEqual([String.raw`a\ b`]);
    await main(['network', 'delete', 'odd'], new FakeIo(env));
  });

  test('zsh and fish completions include a description for each candidate', async () => {
    expect(await complete('dec', 'zsh')).toEqual(['decode:decode datagrams from hex or a packet capture']);
    expect(await complete('dec', 'fish')).toEqual(['decode\tdecode datagrams from hex or a packet capture']);
  });
});

/**
 * Runs the completion script in bash with a stub `peerster` function that prints `candidates`. Returns the registered
 * completion, the line passed to the stub, and the resulting completions.
 */
function completeInBash(line: string, script: string, candidates: string): readonly string[] {
  const program = `peerster() { printf '%s\\n' "$4" >&3; printf -- '${candidates}'; }`;
  const words = line.split(/(?<=[=:])|(?=[=:])| /);
  const typed = `COMP_LINE='${line}' COMP_POINT=${line.length} COMP_WORDS=(${words.map((word) => `'${word}'`).join(' ')}) COMP_CWORD=${words.length - 1}`;
  const code = `${program}\n${script}\n${typed}\nexec 3>&1\ncomplete -p peerster\n_peerster\nprintf '%s\\n' "\${COMPREPLY[@]}"`;
  return execFileSync('bash', ['-c', code], { encoding: 'utf8' }).split('\n').slice(0, -1);
}

test('the bash script passes the command line to peerster and offers the returned completions', async () => {
  const { io } = await run('completion', 'bash');
  const registered = 'complete -o bashdefault -o default -F _peerster peerster';
  expect(completeInBash('peerster network cr', io.stdout, 'create\\ncrash\\n')).toEqual([
    registered,
    'peerster network cr',
    'create',
    'crash',
  ]);
  const engine = 'peerster network create --engine=l';
  expect(completeInBash(engine, io.stdout, '--engine=local\\n')).toEqual([registered, engine, 'local']);
});
