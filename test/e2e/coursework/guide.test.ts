// Runs the commands in docs/guides/write-a-node as a reader would, in a temporary copy of the example files.

import { spawnSync } from 'node:child_process';
import { chmodSync, cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, test } from 'vitest';
import { freePorts } from '../../../scripts/lib/free-ports.mjs';
import { GUIDE_CHAPTERS } from '../../../src/coursework/conformance/requirement.js';
import { ROOT } from '../../architecture/sources.js';
import { PROGRAM } from '../../support/build.js';
import { requires } from '../../support/requires.js';
import { TestProcess } from '../test-processes.js';

const readPage = (name: string) => readFileSync(`${ROOT}docs/guides/write-a-node/${name}.md`, 'utf8');

describe('the guide', requires('python'), () => {
  let [copy, directory, path] = ['', '', ''];

  beforeAll(() => {
    copy = mkdtempSync(join(tmpdir(), 'peerster-guide-'));
    directory = join(copy, 'examples/guide');
    cpSync(`${ROOT}examples/guide`, directory, {
      recursive: true,
      filter: (file) => !/__pycache__|gossipnode/.test(file),
    });
    cpSync(`${ROOT}clients/python/src/gossipnode`, join(copy, 'clients/python/src/gossipnode'), { recursive: true });
    const [, install = 'false'] = /^```sh\n(.*?)^```/ms.exec(readPage('README')) ?? [];
    const { status, stderr } = spawnSync('sh', ['-ec', install], { cwd: copy, encoding: 'utf8' });
    if (status !== 0) throw new Error(`the guide's setup commands failed: ${stderr}`);
    path = `${makeCommand(join(copy, 'bin'))}:${process.env['PATH']}`;
  });
  afterAll(() => rmSync(copy, { recursive: true }));

  test("the two nodes in the guide's first chapter exchange a message", async () => {
    const [nodes = '', client = ''] = [...readPage('datagrams').matchAll(/^```sh\n(.*?)^```/gms)].map(
      ([, block]) => block,
    );
    const shown = ['10001', '10002', '5001', '5002'];
    const free = await freePorts(shown.length);
    // Repeat the client command, because a message that is sent before both nodes have started is lost.
    const script = `trap 'kill %1 %2; exit' TERM\n${nodes}while :; do ${client.trim()}; sleep 0.2; done`;
    const typed = shown.reduce((text, port, i) => text.replaceAll(port, String(free[i])), script);
    const talk = new TestProcess('bash', ['-c', `cd '${directory}'\n${typed}`]);
    await talk.until(({ stdout }) =>
      stdout.includes(`SIMPLE MESSAGE origin Ann from 127.0.0.1:${free[2]} contents hello\n`),
    );
    await talk.stop();
  });

  // The node of the last chapter includes the code of all other chapters.
  for (const { name } of GUIDE_CHAPTERS)
    test(`the example node from chapter ${name} of the guide passes its conformance checks and produces the documented output`, {
      tags: name === 'search' ? [] : ['extended'],
    }, async ({ expect }) => {
      const [, command = '', output] = /^```console\n\$ (.*)\n([^`]*)```/m.exec(readPage(name)) ?? [];
      const conform = new TestProcess('sh', ['-c', `cd '${directory}' && ${command}`], { PATH: path });
      expect(await conform.exited).toBe(0);
      expect(conform.stderr).toBe('');
      expect(conform.stdout).toBe(output);
    });

  test("the default grade gives full points to the last chapter's node", { tags: ['extended'] }, async ({ expect }) => {
    const commands = ['--node', 'python3 search.py', '--client', 'python3 search.py'];
    const flags = ['--no-sandbox', '--output-dir', join(copy, 'grades'), ...commands];
    const grade = new TestProcess(process.execPath, [PROGRAM, 'grade', directory, ...flags]);
    expect(await grade.exited, grade.stderr).toBe(0);
    expect(grade.stdout).toContain(' 100 of 100');
  });
});

/** Creates a `peerster` wrapper script in a new directory and returns the directory. */
function makeCommand(directory: string): string {
  mkdirSync(directory);
  writeFileSync(join(directory, 'peerster'), `#!/bin/sh\nexec '${process.execPath}' '${PROGRAM}' "$@"\n`);
  chmodSync(join(directory, 'peerster'), 0o755);
  return directory;
}
