// Grades variants of the test nodes, and pastes the commands on the student pages into a shell.

import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { parseHTML } from 'linkedom';
import { afterAll, beforeAll, describe, test } from 'vitest';
import { ROOT } from '../../architecture/sources.js';
import { PROGRAM } from '../../support/build.js';
import { requires } from '../../support/requires.js';
import { buildGoNode } from '../tools.js';

/** Returns a grading file with one small network and no conformance checks. */
function gradeSmallNetwork(profile: number): string {
  const network = `{ profile: ${profile}, nodes: 2, topology: line, timeout: 15 s, assert: [inOrder, noneLost], workload: { every: 100 ms, messages: 4 } }`;
  return `profile: ${profile}\nnetworks: [{ name: small, points: 10, network: ${network} }]\nconformance: false\n`;
}

function writeScript(path: string, command: string): void {
  writeFileSync(path, `#!/bin/sh\nexec ${command} "$@"\n`, { mode: 0o755 });
}

describe.concurrent('student pages', { ...requires('go', 'sandbox'), timeout: 180_000 }, () => {
  let work = '';
  let goNode = '';
  beforeAll(() => {
    work = mkdtempSync(`${tmpdir()}/peerster-variants-`);
    writeScript(`${work}/peerster`, `'${process.execPath}' '${PROGRAM}'`);
    goNode = buildGoNode();
  });
  afterAll(() => rmSync(work, { recursive: true, force: true }));

  /** Runs a shell command with `peerster` on the PATH. */
  function run(command: string, cwd: string): Promise<{ status: unknown; output: string }> {
    const env = { ...process.env, PATH: `${work}:${process.env.PATH}` };
    return new Promise((resolve) => {
      execFile('sh', ['-c', command], { cwd, env }, (error, stdout, stderr) =>
        resolve({ status: error?.code ?? 0, output: stdout + stderr }),
      );
    });
  }

  /** Grades the submission that `write` creates, and returns the grader's output and the student's page. */
  async function grade(write: (submission: string) => void, grading: string) {
    const directory = mkdtempSync(`${work}/variant-`);
    const submission = `${directory}/submission`;
    mkdirSync(submission);
    write(submission);
    writeFileSync(`${directory}/grading.yaml`, grading);
    const { status, output } = await run('peerster grade submission --grading grading.yaml', directory);
    if (status !== 0) throw new Error(`peerster grade exited with status ${String(status)}:\n${output}`);
    const file = readdirSync(`${directory}/grades/students`).find((name) => name.endsWith('.html'));
    const { document } = parseHTML(readFileSync(`${directory}/grades/students/${file}`, 'utf8'));
    const commands = new Set([...document.querySelectorAll('pre.command')].map(({ textContent }) => textContent));
    return { submission, output, page: document.body.textContent, commands };
  }

  const writeGoNode = (flag: string) => (submission: string) => {
    cpSync(`${goNode}/Peerster`, `${submission}/bin/gossip`);
    cpSync(`${goNode}/client`, `${submission}/client`);
    writeScript(`${submission}/Peerster`, `./bin/gossip ${flag}`);
  };

  function writePanickingNode(submission: string): void {
    const source = readFileSync(`${ROOT}test/fixtures/json-node/main.mjs`, 'utf8');
    writeFileSync(`${submission}/main.mjs`, source.replace("FAULT = ''", "FAULT = 'panics'"));
  }

  test('a correct node that prints diagnostics gets full points', async ({ expect }) => {
    const grading = `${gradeSmallNetwork(2018)}requirements: { O5: 1, O8: 1, B1: 1, I2: 1 }\n`;
    const { output, commands } = await grade(writeGoNode('-variant=reports-malformed'), grading);
    expect(output).toMatch(/ (\d+) of \1\b/);
    expect([...commands]).toEqual([]);
  });

  test.for([
    {
      name: 'a node that violates a requirement',
      write: writeGoNode('-mutant=fields-in-another-order'),
      grading: 'profile: 2018\nnetworks: []\nconformance: false\nrequirements: { W5: 10 }\n',
      problem: /W5 failed|FAILED +W5\b/,
    },
    {
      name: 'an HTTP node that panics',
      write: writePanickingNode,
      grading: gradeSmallNetwork(2021),
      problem: /POST \/messaging\/broadcast with body .* got no response/,
    },
  ])('the commands for $name reproduce its failure', async ({ write, grading, problem }, { expect }) => {
    const { submission, page, commands } = await grade(write, grading);
    expect(page).toMatch(problem);
    let outputs = '';
    for (const command of commands) {
      const { status, output } = await run(command, submission);
      // Status 3 means that the machine was overloaded. The output must still show the problem.
      expect(status === 1 || (status === 3 && problem.test(output)), `${command}\n${output}`).toBe(true);
      outputs += output;
    }
    expect(outputs).toMatch(problem);
  });
});
