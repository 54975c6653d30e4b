import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { ExternalPrograms } from '../../src/testbed/external/build/external-programs.js';
import { ROOT } from '../architecture/sources.js';
import { shellProgram } from '../support/external-program.js';
import { isAvailable, requires } from '../support/requires.js';
import { runCommand } from '../support/run-command.js';
import { thoroughly } from '../support/thorough.js';
import { encodeZip } from '../support/zip-file.js';
import { TestProcesses } from './test-processes.js';

const zip = (files: Readonly<Record<string, string>>) =>
  encodeZip(Object.entries(files).map(([name, content]) => ({ name, content })));

/** Two nodes that publish texts, which must reach each other. */
const TALK =
  'nodes: 2\ntopology: line\nworkload: { from: [n1, n2], every: 100 ms, messages: 2 }\ntimeout: 30 s\nassert: [noneLost]\n';

/** A node that only has to start. */
const START = 'nodes: 1\ntopology: line\nend: 50 ms\n';

/** Where a sandbox is available, the hand-ins are built in it: with a network to fetch, and without one to build. */
const SANDBOX_FLAGS = isAvailable('sandbox') ? ['--sandbox'] : [];

const programs = new TestProcesses();
let root: string;
/** Serves registries of Go and Python with one package each, so that no test needs another network than this machine. */
let server: Server;
/** By which they are found, and caches of their own: no test leaves a trace. */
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

/** Runs a network of what was handed in, which stays as it was. Returns what was said of it, and how the run ended. */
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
  'a node in Go for GOPATH, under a wrapper directory, with the codec of the course, is built and talks',
  requires('go'),
  async () => {
    const directory = join(root, 'ann', 'Peerster');
    cpSync(`${ROOT}test/fixtures/go-node`, directory, { recursive: true, filter: (path) => !path.endsWith('go.mod') });
    const about = `package main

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
      'about.go': about,
      'about/about.go': 'package about\n\nconst Name = "Ann"\n',
      Peerster: 'notes, and no program',
    });
    const { steps, status } = await run(join(root, 'ann'), TALK);
    expect(steps).toContain('generated a go.mod file for module github.com/ann/Peerster, which about.go imports');
    expect(status).toBe(0);
  },
);

test.concurrent(
  'a node below its project starts beside its sources, and finds what lies around them',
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
    const { steps, status } = await run(directory, START);
    expect([steps, status]).toEqual([expect.stringContaining('found a Go node in gossiper'), 0]);
  },
);

// What is built and fetched in each language, and how: test/testbed/external/build/recipes.test.ts.
thoroughly(() => {
  test.concurrent(
    'a node in Python gets its wheels, runs none of its own code before, and talks',
    requires('python'),
    async () => {
      const directory = join(root, 'bob');
      cpSync(`${ROOT}test/fixtures/python-node`, directory, { recursive: true });
      const mark = join(root, 'pip-was-replaced');
      write('bob', { 'pip.py': `open(${JSON.stringify(mark)}, 'w')\n` });
      const { steps, status } = await run(directory, TALK);
      expect(steps).toContain('installed wheels for the packages listed in requirements.txt: gossip-names==1.0');
      expect([status, existsSync(mark)]).toEqual([0, false]);
    },
  );

  test.concurrent('a node in TypeScript gets its packages without their install scripts, and its own script builds it', async () => {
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
    const { steps, status } = await run(directory, START);
    expect(steps).toContain(
      'installed the packages listed in package.json without running their install scripts: compiler',
    );
    expect([status, existsSync(mark)]).toEqual([0, false]);
  });

  test.concurrent('a node in Rust is built', requires('cargo'), async () => {
    const source = `use std::{env, net::UdpSocket, thread};
fn main() {
    let flag = |name: &str| env::args().find_map(|word| word.strip_prefix(name).map(String::from)).unwrap();
    let _gossip = UdpSocket::bind(flag("--gossipAddr=")).unwrap();
    let _user = UdpSocket::bind(format!("127.0.0.1:{}", flag("--UIPort="))).unwrap();
    thread::park();
}
`;
    const manifest = '[package]\nname = "peerster"\nversion = "0.1.0"\nedition = "2021"\n';
    const { steps, status } = await run(write('dan', { 'Cargo.toml': manifest, 'src/main.rs': source }), START);
    expect(steps).toContain('found a Rust node (peerster), but no client');
    expect(status).toBe(0);
  });

  test.concurrent('a node in Java is built from its sources', requires('javac'), async () => {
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
      START,
    );
    expect(steps).toContain('compiled the sources with javac');
    expect(status).toBe(0);
  });

  test.concurrent('a node with a Makefile is built', requires('make'), async () => {
    const source = `const dgram = require('node:dgram'); // -gossipAddr, -UIPort
for (const name of ['-gossipAddr=', '-UIPort=']) {
  const value = process.argv.find((word) => word.startsWith(name)).slice(name.length);
  dgram.createSocket('udp4').bind(Number(value.split(':').at(-1)));
}
`;
    const makefile =
      'peerster: node.txt\n\t(echo "#!/usr/bin/env node"; cat node.txt) > peerster\n\tchmod +x peerster\n';
    const { steps, status } = await run(write('fay', { Makefile: makefile, 'node.txt': source }), START);
    expect(steps).toContain('built peerster with make, using Makefile');
    expect(status).toBe(0);
  });
});

test.concurrent('no build can change what the next one is built with', requires('sandbox', 'go'), async () => {
  const directory = write('hal', { 'main.go': 'package main\n' });
  const build = ['go version && test -s "$GOCACHE/README"', 'if echo changed > "$GOCACHE/README"; then exit 1; fi'];
  const builder = new ExternalPrograms();
  onTestFinished(() => builder.close());
  const program = shellProgram('true', { directory, build, isSandboxed: true });
  await expect(builder.buildAll([{ nodes: ['*'], program }])).resolves.toHaveLength(1);
});

test.concurrent('a pipe in a directory is no reason to refuse its program', async () => {
  const directory = write('ida', { 'main.txt': 'here\n' });
  execFileSync('mkfifo', [join(directory, 'pipe')]);
  const builder = new ExternalPrograms();
  onTestFinished(() => builder.close());
  const program = shellProgram('true', { directory, build: ['test -s main.txt && test ! -e pipe'] });
  await expect(builder.buildAll([{ nodes: ['*'], program }])).resolves.toHaveLength(1);
});

test.concurrent('one that nobody understands fails with what to do', async () => {
  const file = join(write('gus', { 'report.txt': 'It works on my machine.', 'network.yaml': START }), 'network.yaml');
  const { status, complaints } = await runCommand('network', 'run', file, '--directory', join(root, 'gus'));
  expect([status, complaints.join()]).toEqual([
    1,
    expect.stringMatching(
      /gus: cannot find a program that defines -gossipAddr; specify the commands with --build, --node and --client/,
    ),
  ]);
});
