// Checks that `peerster network run --directory` detects, builds and starts submissions in each supported language.

import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { ExternalPrograms } from '../../../src/testbed/builds/external-programs.js';
import { ROOT } from '../../architecture/sources.js';
import { shellProgram } from '../../support/external-program.js';
import { isAvailable, requires } from '../../support/requires.js';
import { runCommand } from '../../support/run-command.js';
import { encodeZip } from '../../support/zip-file.js';
import { TestProcesses } from '../test-processes.js';

// On a fresh machine, the first build compiles Go's standard library while the other tests compete for the CPU.
vi.setConfig({ testTimeout: 400_000 });

const zip = (files: Readonly<Record<string, string>>) =>
  encodeZip(Object.entries(files).map(([name, content]) => ({ name, content })));

/** A network in which two nodes must deliver each other's messages. */
const TWO_NODES =
  'nodes: 2\ntopology: line\nworkload: { from: [n1, n2], every: 100 ms, messages: 2 }\ntimeout: 30 s\nassert: [noneLost]\n';

/** A network that checks only that one node starts. */
const ONE_NODE = 'nodes: 1\ntopology: line\nend: 50 ms\n';

/**
 * Submissions are built in the sandbox if it is available. The fetch step has network access, and the build step does
 * not.
 */
const SANDBOX_FLAGS = isAvailable('sandbox') ? ['--sandbox'] : [];

const programs = new TestProcesses();
let root: string;
/** Local Go and Python package registries with one package each, so that the tests need no internet access. */
let server: Server;
/** Environment variables that point package managers at the local registries and at a temporary Go module cache. */
let registries: Readonly<Record<string, string>>;

beforeAll(async () => {
  root = mkdtempSync(join(tmpdir(), 'peerster-hand-ins-'));
  const module = 'go.dedis.ch/protobuf';
  const goMod = `module ${module}\n`;
  write('go', {
    [`${module}/@v/list`]: 'v1.0.11\n',
    [`${module}/@v/v1.0.11.info`]: '{"Version":"v1.0.11"}',
    [`${module}/@v/v1.0.11.mod`]: goMod,
    [`${module}/@v/v1.0.11.zip`]: zip({
      [`${module}@v1.0.11/go.mod`]: goMod,
      [`${module}@v1.0.11/codec.go`]: 'package protobuf\n\nconst Name = "the codec"\n',
    }),
  });
  const info = 'gossip_names-1.0.dist-info';
  const wheel = 'gossip_names-1.0-py3-none-any.whl';
  write('python', {
    'index.html': `<a href="${wheel}">${wheel}</a>`,
    [wheel]: zip({
      'gossip_names.py': 'def check(name):\n    return name\n',
      [`${info}/METADATA`]: 'Metadata-Version: 2.1\nName: gossip-names\nVersion: 1.0\n',
      [`${info}/WHEEL`]: 'Wheel-Version: 1.0\nGenerator: test\nRoot-Is-Purelib: true\nTag: py3-none-any\n',
      [`${info}/RECORD`]: '',
    }),
  });
  server = createServer((request, response) => {
    const file = join(root, request.url ?? '');
    response.writeHead(existsSync(file) ? 200 : 404, file.endsWith('.html') ? { 'content-type': 'text/html' } : {});
    response.end(existsSync(file) ? readFileSync(file) : '');
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const go = {
    GOPROXY: `${address}/go`,
    GOSUMDB: 'off',
    GOMODCACHE: join(root, 'modules'),
    GOFLAGS: '-modcacherw',
    GOTOOLCHAIN: 'local',
  };
  registries = { ...go, PIP_NO_INDEX: '1', PIP_FIND_LINKS: `${address}/python/index.html` };
});

afterAll(async () => {
  await programs.killAll();
  server.close();
  rmSync(root, { recursive: true, force: true });
});

function write(directory: string, files: Readonly<Record<string, string | Uint8Array>>): string {
  for (const [path, content] of Object.entries(files)) {
    const file = join(root, directory, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, content);
  }
  return join(root, directory);
}

/**
 * Runs a network whose nodes use the submission, and asserts that the submission's directory is unchanged. Returns the
 * output and the exit status.
 */
async function run(
  directory: string,
  network: string,
): Promise<{ readonly steps: string; readonly status: number | null }> {
  const file = `${directory}.yaml`;
  writeFileSync(file, network);
  const before = readdirSync(directory, { recursive: true });
  const program = programs.start(['network', 'run', file, '--directory', directory, ...SANDBOX_FLAGS], registries);
  const status = await program.exited;
  expect(readdirSync(directory, { recursive: true })).toEqual(before);
  return { steps: `${program.stderr}${status === 0 ? '' : program.stdout}`, status };
}

test.concurrent(
  "a GOPATH-style Go submission in a nested directory builds with the course's protobuf library and exchanges messages",
  requires('go'),
  async () => {
    const directory = join(root, 'ann', 'Peerster');
    cpSync(`${ROOT}test/fixtures/go-node`, directory, { recursive: true, filter: (path) => !path.endsWith('go.mod') });
    const goSource = `package main

import (
	"github.com/ann/Peerster/about"
	"github.com/dedis/protobuf"
	"os"
	"path/filepath"
)

func init() {
	println(about.Name, protobuf.Name)
	program, _ := os.Executable()
	if _, err := os.Stat(filepath.Join(filepath.Dir(program), "_SharedFiles")); err != nil {
		panic(err)
	}
}
`;
    write('ann/Peerster', {
      'about.go': goSource,
      'about/about.go': 'package about\n\nconst Name = "Ann"\n',
      Peerster: 'notes, and no program',
    });
    const { steps, status } = await run(join(root, 'ann'), TWO_NODES);
    expect(steps).toContain(
      'generated a go.mod file for module github.com/ann/Peerster (name taken from an import in about.go)',
    );
    expect(status).toBe(0);
  },
);

test.concurrent(
  'a Go node in a subdirectory starts in its source directory and can read the surrounding project files',
  requires('go'),
  async () => {
    const source = `package main

import (
	"flag"
	"net"
	"os"
	"path/filepath"
)

func main() {
	gossip, ui := flag.String("gossipAddr", "", ""), flag.String("UIPort", "", "")
	flag.String("name", "", "")
	flag.String("peers", "", "")
	flag.Parse()
	program, _ := os.Executable()
	for _, path := range []string{"web/index.html", "../style.css", "style.css", filepath.Join(filepath.Dir(program), "web")} {
		if _, err := os.Stat(path); err != nil {
			panic(err)
		}
	}
	if files, err := os.ReadDir("_SharedFiles"); err != nil || len(files) > 0 {
		panic("these are not the files that all nodes have")
	}
	for _, address := range []string{*gossip, "127.0.0.1:" + *ui} {
		if _, err := net.ListenPacket("udp4", address); err != nil {
			panic(err)
		}
	}
	select {}
}
`;
    const beside = { 'gossiper/web/index.html': '', 'gossiper/_SharedFiles/old.txt': '', 'style.css': '' };
    const directory = write('jon', {
      'go.mod': 'module example.org/jon\n\ngo 1.21\n',
      'gossiper/main.go': source,
      ...beside,
    });
    const { steps, status } = await run(directory, ONE_NODE);
    expect([steps, status]).toEqual([expect.stringContaining('found a Go node in gossiper'), 0]);
  },
);

// test/testbed/builds/recipes.test.ts covers the fetch and build commands for each language.
describe('submissions in other languages', { tags: ['extended'] }, () => {
  test.concurrent(
    "a Python submission's dependencies are installed from wheels without running its code, and its nodes exchange messages",
    requires('python'),
    async () => {
      const directory = join(root, 'bob');
      cpSync(`${ROOT}test/fixtures/python-node`, directory, { recursive: true });
      const mark = join(root, 'pip-was-replaced');
      write('bob', { 'pip.py': `open(${JSON.stringify(mark)}, 'w')\n` });
      const { steps, status } = await run(directory, TWO_NODES);
      expect(steps).toContain('installed wheels for the packages listed in requirements.txt: gossip-names==1.0');
      expect([status, existsSync(mark)]).toEqual([0, false]);
    },
  );

  test.concurrent("a TypeScript submission's dependencies are installed without running install scripts, and its build script is run", async () => {
    const source = `import { createSocket } from 'node:dgram';
const flags: Record<string, string> = Object.fromEntries(process.argv.slice(2).map((word) => word.slice(2).split('=')));
createSocket('udp4').bind(Number(flags['gossipAddr'].split(':')[1]));
createSocket('udp4').bind(Number(flags['UIPort']));
`;
    const mark = join(root, 'install-script-ran');
    const compiler = {
      name: 'compiler',
      version: '1.0.0',
      bin: './compile.js',
      scripts: { postinstall: `touch ${mark}` },
    };
    const compile = `#!/usr/bin/env node
const { mkdirSync, readFileSync, writeFileSync } = require('node:fs');
mkdirSync('dist');
writeFileSync('dist/main.mjs', readFileSync('src/main.mts', 'utf8').replace(/: Record<.*?>/, ''));
`;
    const manifest = { dependencies: { compiler: 'file:./compiler' }, scripts: { build: 'compiler' } };
    const directory = write('cleo', {
      'package.json': JSON.stringify(manifest),
      'tsconfig.json': '{ "compilerOptions": { "outDir": "dist" } }',
      'src/main.mts': source,
      'compiler/package.json': JSON.stringify(compiler),
      'compiler/compile.js': compile,
      '.npmrc': 'ignore-scripts=false\n',
    });
    const { steps, status } = await run(directory, ONE_NODE);
    expect(steps).toContain(
      'installed the packages listed in package.json without running their install scripts: compiler',
    );
    expect([status, existsSync(mark)]).toEqual([0, false]);
  });

  test.concurrent(
    'the sandbox does not fetch npm packages with Git, which can run code',
    requires('sandbox'),
    async () => {
      const manifest = JSON.stringify({ dependencies: { lib: 'git+file:///Peerster/lib.git' } });
      const { steps } = await run(write('gil', { 'package.json': manifest, 'main.js': 'argv.gossipAddr' }), ONE_NODE);
      expect(steps).toContain('the sandbox does not fetch or build Git dependencies');
    },
  );

  test.concurrent('a Rust submission is built and started', requires('cargo'), async () => {
    const source = `use std::{env, net::UdpSocket, thread};
fn main() {
    let flag = |name: &str| env::args().find_map(|word| word.strip_prefix(name).map(String::from)).unwrap();
    let _gossip = UdpSocket::bind(flag("--gossipAddr=")).unwrap();
    let _user = UdpSocket::bind(format!("127.0.0.1:{}", flag("--UIPort="))).unwrap();
    thread::park();
}
`;
    const manifest = '[package]\nname = "peerster"\nversion = "0.1.0"\nedition = "2021"\n';
    const { steps, status } = await run(write('dan', { 'Cargo.toml': manifest, 'src/main.rs': source }), ONE_NODE);
    expect(steps).toContain('found a Rust node (peerster), but no client');
    expect(status).toBe(0);
  });

  test.concurrent('a Java submission is compiled from source and started', requires('javac'), async () => {
    const source = `package org.eve;
import java.net.*;
public class Main {
  static String flag(String[] args, String name) {
    for (String arg : args) if (arg.startsWith(name)) return arg.substring(name.length());
    throw new IllegalArgumentException(name);
  }
  public static void main(String[] args) throws Exception {
    String[] address = flag(args, "-gossipAddr=").split(":");
    new DatagramSocket(Integer.parseInt(address[1]));
    new DatagramSocket(Integer.parseInt(flag(args, "-UIPort=")));
    Thread.currentThread().join();
  }
}
`;
    const { steps, status } = await run(
      write('eve', { 'pom.xml': '<project/>', 'src/main/java/org/eve/Main.java': source }),
      ONE_NODE,
    );
    expect(steps).toContain('compiled the sources with javac');
    expect(status).toBe(0);
  });

  test.concurrent('a submission with a Makefile is built with make and started', requires('make'), async () => {
    const source = `const dgram = require('node:dgram'); // -gossipAddr, -UIPort
for (const name of ['-gossipAddr=', '-UIPort=']) {
  const value = process.argv.find((word) => word.startsWith(name)).slice(name.length);
  dgram.createSocket('udp4').bind(Number(value.split(':').at(-1)));
}
`;
    const makefile =
      'peerster: node.txt\n\t(echo "#!/usr/bin/env node"; cat node.txt) > peerster\n\tchmod +x peerster\n';
    const { steps, status } = await run(write('fay', { Makefile: makefile, 'node.txt': source }), ONE_NODE);
    expect(steps).toContain('built peerster with make, using Makefile');
    expect(status).toBe(0);
  });
});

test.concurrent(
  'a sandboxed build cannot modify the shared Go build cache',
  requires('sandbox', 'go'),
  async ({ onTestFinished }) => {
    const directory = write('hal', { 'main.go': 'package main\n' });
    const build = ['go version && test -s "$GOCACHE/README"', 'if echo changed > "$GOCACHE/README"; then exit 1; fi'];
    const builder = new ExternalPrograms();
    onTestFinished(() => builder.close());
    const program = shellProgram('true', { directory, build, isSandboxed: true });
    await expect(builder.buildAll([{ nodes: ['*'], program }])).resolves.toHaveLength(1);
  },
);

test.concurrent('a named pipe in a submission is skipped and does not fail the build', async ({ onTestFinished }) => {
  const directory = write('ida', { 'main.txt': 'here\n' });
  execFileSync('mkfifo', [join(directory, 'pipe')]);
  const builder = new ExternalPrograms();
  onTestFinished(() => builder.close());
  const program = shellProgram('true', { directory, build: ['test -s main.txt && test ! -e pipe'] });
  await expect(builder.buildAll([{ nodes: ['*'], program }])).resolves.toHaveLength(1);
});

test.concurrent('a submission without a recognizable program fails with a hint to specify the commands', async () => {
  const file = join(
    write('gus', { 'report.txt': 'It works on my machine.', 'network.yaml': ONE_NODE }),
    'network.yaml',
  );
  const { status, errorLines } = await runCommand('network', 'run', file, '--directory', join(root, 'gus'));
  expect([status, errorLines.join()]).toEqual([
    1,
    expect.stringMatching(
      /gus: cannot find a program that defines -gossipAddr; specify the commands with --build, --node and --client/,
    ),
  ]);
});
