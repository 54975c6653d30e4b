// Checks that a program that builds for its author builds in the grader, and that a submission can read nothing of the
// instructor's. The only registry is a local mock, and all tokens and keys are made up.
// cspell:ignore reçues reçu keyctl gson Werror libc cksum vers Purelib userconfig CDLL

import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { writeFiles } from '../../../src/testbed/builds/build-program.js';
import { PROGRAM } from '../../support/build.js';
import { requires } from '../../support/requires.js';
import { readCsv } from '../../support/submissions.js';
import { newDirectory } from '../../support/test-directory.js';
import { encodeZip } from '../../support/zip-file.js';
import { TestProcess } from '../test-processes.js';

/** Grades a class. Returns each student's total, failure and review note as one line, and the text of all reports. */
async function grade(files: Record<string, string | Uint8Array>, env = {}, launcher: string[] = []) {
  const root = newDirectory();
  await writeFiles(join(root, 'class'), files);
  writeFileSync(join(root, 'grading.yaml'), 'networks: []\nrequirements: { G5: 1 }\n');
  const output = join(root, 'grades');
  const flags = ['--grading', join(root, 'grading.yaml'), '--output-dir', output, '--jobs', '2'];
  const [program = '', ...args] = [...launcher, process.execPath, PROGRAM, 'grade', join(root, 'class'), ...flags];
  const command = new TestProcess(program, args, env);
  expect([0, 3], command.stderr).toContain(await command.exited);
  const rows = Object.entries(readCsv(join(output, 'grades.csv'))).map(([name, cells]) => [
    name,
    `${cells.at(-5) || 'review'}: ${cells.at(-3)}${cells.at(-2)}`,
  ]);
  const pages = readdirSync(join(output, 'students')).map((name) =>
    readFileSync(join(output, 'students', name), 'utf8'),
  );
  return { rows: Object.fromEntries(rows), pages: pages.join() };
}

/** These programs only print a word, so a failure that quotes the word shows that they were built and started. */
const BUILT = expect.stringContaining('"BUILT"');
const JAVA =
  'class Gossiper { public static void main(String[] a) { String f = "-gossipAddr"; System.out.println("BUILT"); } }';
const C = '#include <stdio.h>\nint main() { const char *f = "-gossipAddr"; puts("BUILT"); return !f; }\n';

/** An annotation processor that generates the class `Made`. */
const PROCESSOR = `import javax.annotation.processing.*;
import javax.lang.model.element.*;
@SupportedAnnotationTypes("*")
public class Maker extends AbstractProcessor {
  public boolean process(java.util.Set<? extends TypeElement> types, RoundEnvironment round) {
    if (processingEnv.getElementUtils().getTypeElement("Made") != null) return false;
    try (var file = processingEnv.getFiler().createSourceFile("Made").openWriter()) {
      file.write("class Made {}");
    } catch (java.io.IOException ignored) {}
    return false;
  }
}`;

describe('building a submission', requires('sandbox', 'javac', 'make'), () => {
  test('hidden files, code pages, unused files and the output of other systems do not fail a build', async () => {
    const { rows } = await grade({
      'hidden/Gossiper.java': JAVA,
      'hidden/._Gossiper.java': '\0\u0005\u0016\u0007',
      'hidden/.history/Gossiper_1.java': JAVA,
      'accent/Gossiper.java': Buffer.from(`// reçues\n${JAVA.replace('String f', 'String reçu')}`, 'latin1'),
      'accent/Other.java': "\uFEFFclass Other { char c = 'é'; }",
      'draft/Gossiper.java': JAVA,
      'draft/Draft.java': 'class Draft {',
      'mac/Makefile': 'Peerster:\n\tcc -o Peerster $$(find . -name "*.c")\n',
      'mac/main.c': C,
      'mac/._main.c': '\0\u0005\u0016\u0007',
      'mac/.ipynb_checkpoints/main-checkpoint.c': C,
      'mac/Peerster': Buffer.from('cffaedfe00', 'hex'),
    });
    expect(rows).toEqual({ hidden: BUILT, accent: BUILT, draft: BUILT, mac: BUILT });
  });

  test("a library's annotation processor runs, and a broken one does not cost the grade", async () => {
    const directory = newDirectory();
    await writeFiles(directory, { 'Maker.java': PROCESSOR });
    execFileSync('javac', ['Maker.java'], { cwd: directory });
    const library = (processor: string) =>
      encodeZip([
        { name: 'Maker.class', content: readFileSync(join(directory, 'Maker.class')) },
        { name: 'META-INF/services/javax.annotation.processing.Processor', content: processor },
      ]);
    const generated = JAVA.replace('String f', 'Made made; String f');
    const { rows } = await grade({
      ...{ 'processor/Gossiper.java': generated, 'processor/lib/maker.jar': library('Maker') },
      ...{ 'unused/Gossiper.java': JAVA, 'unused/lib/maker.jar': library('Missing') },
      ...{ 'broken/Gossiper.java': generated, 'broken/lib/maker.jar': library('Missing') },
    });
    expect(rows).toEqual({
      processor: BUILT,
      unused: BUILT,
      broken: expect.stringMatching(/^review: .*annotation processor/),
    });
  });

  test("Java may import all of the JDK's packages, and a missing library needs review", async () => {
    const hasCompactFiles =
      Number.parseInt(execFileSync('javac', ['-version'], { encoding: 'utf8' }).slice('javac '.length), 10) >= 25;
    const compact = 'import module java.base;\nvoid main() { var f = "-gossipAddr"; IO.println("BUILT"); }';
    const { rows } = await grade({
      'jdk/Gossiper.java': `import org.w3c.dom.*;\n${hasCompactFiles ? compact : JAVA}`,
      'jdk/module-info.java': 'module node { requires gson; }',
      'library/Gossiper.java': `import com.google.gson.Gson;\n${JAVA}`,
    });
    expect(rows).toEqual({
      jdk: BUILT,
      library: expect.stringMatching(/^review: .*import com\.google\.gson.*Copy the JAR files/),
    });
  });

  test('C and C++ that older compilers accepted still build', async () => {
    const older = 'typedef int bool;\nmain() { char *f = "-gossipAddr"; puts("BUILT"); return !f; }\n';
    const makefile = 'Peerster: main.c\n\tgcc -Wall -Werror -o Peerster main.c\n';
    const { rows } = await grade({
      ...{ 'c/main.c': older, 'c/Makefile': makefile },
      ...{ 'cpp/main.cpp': `int concept; uint8_t byte;\n${C}`, 'cpp/build.sh': 'g++ -o Peerster main.cpp' },
      ...{ 'wrong/main.c': C.replace('puts', 'put'), 'wrong/Makefile': makefile },
    });
    expect(rows).toEqual({ c: BUILT, cpp: BUILT, wrong: expect.stringMatching(/^0: cannot build/) });
  });

  test('scripts start as their authors start them, or else need review', requires('sandbox', 'python'), async () => {
    const typescript = 'const flag: string = "-gossipAddr"; console.log("BUILT");';
    const python = 'def main():\n  flag = "-gossipAddr"\n  print("BUILT")\n';
    const { rows } = await grade({
      'direct/main.ts': typescript,
      'enum/main.ts': `enum Kind { Rumor }\n${typescript}`,
      'package/src/gossip/__init__.py': python,
      'package/pyproject.toml': '[project.scripts]\nnode = "gossip:main"\n',
      'removed/main.py': `import asyncore\n${python}`,
    });
    expect(rows).toEqual({
      ...{ direct: BUILT, package: BUILT },
      enum: expect.stringMatching(/^review: .*ERR_UNSUPPORTED_TYPESCRIPT_SYNTAX/),
      removed: expect.stringMatching(/^review: .*No module named 'asyncore'/),
    });
  });

  test("a failed build needs review if it differs from the author's, and otherwise gets zero points", async () => {
    const broken = JAVA.replace('String f', 'Generated f');
    const { rows } = await grade({ 'maven/Gossiper.java': broken, 'maven/pom.xml': '', 'plain/Gossiper.java': broken });
    expect(rows).toEqual({
      maven: expect.stringMatching(/^review: .*cannot find symbol.*does not use pom\.xml/),
      plain: expect.stringMatching(/^0: cannot build/),
    });
  });
});

const WHEEL = 'left-1.0-py3-none-any.whl';
const WHEEL_FILES = [
  { name: 'left.py' },
  { name: 'left-1.0.dist-info/METADATA', content: 'Metadata-Version: 2.1\nName: left\nVersion: 1.0\n' },
  { name: 'left-1.0.dist-info/WHEEL', content: 'Wheel-Version: 1.0\nRoot-Is-Purelib: true\n' },
  { name: 'left-1.0.dist-info/RECORD' },
];

describe("the instructor's secrets", requires('sandbox'), () => {
  /** Starts a registry for npm, pip and Cargo below a token, which has the package `left`, and records the requests. */
  async function startRegistry() {
    const directory = newDirectory();
    await writeFiles(directory, { 'package/package.json': '{ "name": "left", "version": "1.0.0" }' });
    const archive = execFileSync('tar', ['-cz', 'package'], { cwd: directory });
    await writeFiles(directory, {
      'left-1.0.0/Cargo.toml': '[package]\nname = "left"\nversion = "1.0.0"',
      'left-1.0.0/src/lib.rs': '',
    });
    const crate = execFileSync('tar', ['-cz', 'left-1.0.0'], { cwd: directory });
    const cksum = hash('sha256', crate);
    const requests: string[] = [];
    const credentials = new Set<string | undefined>();
    const server = createServer(({ url = '', headers }, response) => {
      requests.push(url);
      credentials.add(headers.authorization);
      const version = { name: 'left', version: '1.0.0', dist: { tarball: `${origin}/MADE-UP-TOKEN/left.tgz` } };
      if (url === '/MADE-UP-TOKEN/left') response.end(JSON.stringify({ name: 'left', versions: { '1.0.0': version } }));
      else if (url === '/MADE-UP-TOKEN/left.tgz') response.writeHead(302, { location: '/storage/left.tgz' }).end();
      else if (url.endsWith('.tgz')) response.end(archive);
      else if (url.endsWith('/left/'))
        response.setHeader('content-type', 'text/html').end(`<a href="${WHEEL}">left</a>`);
      else if (url.endsWith(WHEEL)) response.end(encodeZip(WHEEL_FILES));
      else if (url.endsWith('/config.json')) response.end(JSON.stringify({ dl: `${origin}/MADE-UP-TOKEN/crates` }));
      else if (url.endsWith('/le/ft/left'))
        response.end(JSON.stringify({ name: 'left', vers: '1.0.0', deps: [], features: {}, cksum }));
      else if (url.endsWith('/download')) response.end(crate);
      else response.writeHead(404).end();
    });
    server.on('connect', ({ url = '' }, socket) => requests.push(url) && socket.destroy());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    return { origin, requests, credentials };
  }

  const SEARCH =
    'echo "found:$(env | grep -c MADE[-]UP):$(grep -rl MADE[-]UP . /tmp | wc -l):$(ls node_modules)"; exit 1';
  const script = (name: string, dependencies: object) => ({
    [`${name}/node.js`]: 'argv.gossipAddr',
    [`${name}/package.json`]: JSON.stringify({ dependencies, scripts: { build: SEARCH } }),
  });

  test('npm downloads only from the registry, and leaves its token nowhere', async () => {
    const { origin, requests } = await startRegistry();
    const packages = { 'node_modules/left': { version: '1.0.0', resolved: `${origin}/private.tgz` } };
    const { rows, pages } = await grade(
      {
        ...script('honest', { left: '1.0.0' }),
        ...script('misspelled', { right: '1.0.0' }),
        ...script('url', { left: `${origin}/private.tgz` }),
        ...script('locked', { left: '1.0.0' }),
        'locked/package-lock.json': JSON.stringify({ lockfileVersion: 3, packages }),
      },
      { npm_config_registry: `${origin}/MADE-UP-TOKEN/` },
    );
    const refused = expect.stringMatching(/^review: .*private\.tgz, which is not in the package registry/);
    expect(rows).toMatchObject({ misspelled: expect.stringMatching(/^review: .*404/s), url: refused, locked: refused });
    expect(pages).toContain('found:0:0:left');
    expect(pages).not.toContain('MADE-UP-TOKEN');
    expect(requests).not.toContain('/private.tgz');
  });

  test(
    'the mirrors in configuration files are used, and stay hidden',
    requires('sandbox', 'python', 'cargo'),
    async () => {
      const { origin, credentials } = await startRegistry();
      const [settings, mirror] = [newDirectory(), `${origin}/MADE-UP-TOKEN/`];
      await writeFiles(settings, {
        'system/pip/pip.conf': `[global]\nindex-url = ${origin}/overridden\n`,
        'pip/pip.conf': `[global]\nindex-url = ${mirror.replace('//', '//ann:MADE-UP-PASSWORD@')}\n`,
        npmrc: `registry = ${mirror} # our mirror\n${origin.replace('http:', '')}/:_authToken=\${COURSE_TOKEN}\n`,
        'config.toml': `[source.crates-io]\nreplace-with = "own"\n[registries.own]\nindex = "sparse+${mirror}"\n`,
      });
      const search = SEARCH.replace('$(ls node_modules)', '$0');
      const crate = (name: string, dependency: string) => ({
        [`${name}/Cargo.toml`]: `[package]\nname = "a"\nversion = "1.0.0"\n[dependencies]\n${dependency} = "1"\n`,
        [`${name}/src/main.rs`]: `fn main() { "gossipAddr"; std::process::Command::new("sh").args(["-c", r#"${search}"#, "rust"]).status(); }`,
      });
      const python = `import left, subprocess\nsubprocess.run(["sh", "-c", '${search}', "python"])\nflag = "-gossipAddr"\n`;
      const { rows, pages } = await grade(
        {
          ...script('npm', { left: '1.0.0' }),
          ...script('npm-typo', { right: '1.0.0' }),
          ...{ 'pip/main.py': python, 'pip/requirements.txt': 'left' },
          ...{ 'pip-typo/main.py': python, 'pip-typo/requirements.txt': 'right' },
          ...crate('cargo', 'left'),
          ...crate('cargo-typo', 'right'),
        },
        {
          ...{ XDG_CONFIG_DIRS: join(settings, 'system'), XDG_CONFIG_HOME: settings, CARGO_HOME: settings },
          ...{ npm_config_userconfig: join(settings, 'npmrc'), COURSE_TOKEN: 'MADE-UP-BEARER' },
          ...{ npm_config_registry: undefined, NPM_CONFIG_REGISTRY: undefined, PIP_INDEX_URL: undefined },
        },
      );
      const review = expect.stringMatching(/^review: cannot fetch/);
      expect(rows).toMatchObject({ 'npm-typo': review, 'pip-typo': review, 'cargo-typo': review });
      for (const name of ['left', 'python', 'rust']) expect(pages, JSON.stringify(rows)).toContain(`found:0:0:${name}`);
      expect(pages).not.toContain('MADE-UP');
      expect([...credentials]).toEqual(
        expect.arrayContaining(['Bearer MADE-UP-BEARER', `Basic ${btoa('ann:MADE-UP-PASSWORD')}`]),
      );
    },
  );

  test(
    'a Cargo mirror can have a Git index, which allows no other repository',
    requires('sandbox', 'cargo'),
    async () => {
      const { origin, requests } = await startRegistry();
      const settings = newDirectory();
      await writeFiles(settings, {
        'config.toml': `[source.crates-io]\nreplace-with = "own"\n[source.own]\nregistry = "${origin}/MADE-UP-TOKEN/index"\n`,
      });
      const crate = (name: string, source: string) => ({
        [`${name}/Cargo.toml`]: `[package]\nname = "a"\nversion = "1.0.0"\n[dependencies]\nb = { ${source} }\n`,
        [`${name}/src/main.rs`]: 'fn main() { "gossipAddr"; }',
      });
      const { pages } = await grade(
        { ...crate('plain', 'version = "1"'), ...crate('git', `git = "${origin}/private.git"`) },
        { CARGO_HOME: settings, CARGO_NET_RETRY: '0' },
      );
      expect(new Set(requests)).toEqual(new Set(['/MADE-UP-TOKEN/index/info/refs?service=git-upload-pack']));
      expect(pages).not.toContain('MADE-UP');
    },
  );

  test('Cargo and Go contact no address that a manifest names', requires('cargo', 'go'), async () => {
    const { origin, requests } = await startRegistry();
    const crate = (name: string, source: string) => ({
      [`${name}/Cargo.toml`]: `[package]\nname = "a"\nversion = "1.0.0"\n[dependencies]\nb = { ${source} }\n`,
      [`${name}/src/main.rs`]: 'fn main() { "gossipAddr"; }',
    });
    const { rows, pages } = await grade(
      {
        ...crate('git', `git = "${origin}/private.git"`),
        ...crate('index', `version = "1", "registry\\u002dindex" = "sparse+${origin}/private/"`),
        'go/main.go': 'package main\nimport _ "private.invalid/lib"\nvar _ = "gossipAddr"\nfunc main() {}\n',
      },
      // The mock is also the proxy, so it sees a request for any other host.
      {
        GOPROXY: `${origin}/MADE-UP-TOKEN,direct`,
        GOPRIVATE: '*',
        HTTP_PROXY: origin,
        HTTPS_PROXY: origin,
        https_proxy: origin,
      },
    );
    const review = expect.stringMatching(/^review: cannot fetch/);
    expect(rows).toEqual({ git: review, index: review, go: review });
    expect(pages).not.toMatch(/MADE-UP-TOKEN|go-get/);
    expect(requests.filter((path) => !path.startsWith('/MADE-UP-TOKEN/'))).toEqual([]);
  });

  test(
    'a build can use neither the keyrings nor a file that the shell has left open',
    requires('python', 'make'),
    async () => {
      // The call asks for the ID of the thread's keyring, which does not exist, so it touches no key.
      const keyctl = process.arch === 'x64' ? 250 : 219;
      const look = `import ctypes, errno, os
ctypes.CDLL(None, use_errno=True).syscall(${keyctl}, 0, -1, 0)
raise SystemExit(f"{errno.errorcode[ctypes.get_errno()]} {os.path.exists('/proc/self/fd/200')} {os.path.isfile('/proc/keys')}")`;
      const files = { 'eve/main.c': C, 'eve/look.txt': look, 'eve/Makefile': 'Peerster:\n\t@python3 look.txt\n' };
      const { pages } = await grade(files, {}, ['bash', '-c', 'exec "$@" 200< /dev/null', 'bash']);
      expect(pages).toContain('ENOSYS False False');
    },
  );
});

test('an old bubblewrap gets an error that names its version', requires('linux'), async () => {
  const bin = newDirectory();
  writeFileSync(join(bin, 'bwrap'), '#!/bin/sh\n[ "$1" = --version ] && echo bubblewrap 0.4.1\n', { mode: 0o755 });
  const command = new TestProcess(process.execPath, [PROGRAM, 'grade', bin], { PATH: `${bin}:${process.env['PATH']}` });
  expect(await command.exited).toBe(2);
  expect(command.stderr).toContain('requires bubblewrap 0.5.0 or later, but 0.4.1 is installed');
});

test("an invalid command or overlay in a grading file is reported at its key's line", async () => {
  const root = newDirectory();
  const text = 'programs:\n  - student: ann\n    node: ./node\n    client: ./send {unknown}\noverlay: missing\n';
  await writeFiles(root, { 'grading.yaml': text });
  const command = new TestProcess(process.execPath, [PROGRAM, 'grade', root, '--grading', join(root, 'grading.yaml')]);
  expect(await command.exited).toBe(2);
  expect(command.stderr).toMatch(/yaml:4:5: .*\{unknown\}.*yaml:5:1: cannot use .* as the overlay/s);
});
