// Grades every variant of the test nodes, and runs the commands on the resulting student pages.
//
// A correct variant must receive full points. A faulty variant must have its violation on its page, and every command
// on that page must reproduce a failure when it is pasted into a shell. Faulty Go nodes are graded with points for the
// requirement that they violate, because the grader does not report advisory requirements by default.
//
//   node test/long/grading-variants/variants.mjs [--quick] [--jobs=4] [VARIANT]...
//
// --quick replaces the default networks and checks with the few that matter for each variant.
import { execFile, execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { parseHTML } from 'linkedom';
import { requirePositiveInteger } from '../../../scripts/lib/arguments.mjs';
import { readGoNodeVariants } from '../go-node-variants.mjs';
import { LAYOUTS } from './submission-layouts.mjs';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const FIXTURES = `${root}test/fixtures`;
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    quick: { type: 'boolean', default: false },
    jobs: { type: 'string', default: '4' },
    program: { type: 'string', default: `${root}dist/peerster.cjs` },
  },
});
requirePositiveInteger('--jobs', values.jobs);

/**
 * @typedef {object} Variant
 * @property {string} name
 * @property {(directory: string) => void} write Writes the submission.
 * @property {string} grading Text of the grading file.
 * @property {RegExp} [problem] Text that the page and the output of one of its commands must contain. Omitted for a
 *   correct variant.
 * @property {string[]} [flags] Additional options for `peerster grade`.
 */

/** Returns a grading file that has the default networks or, with --quick, the given small network and checks. */
function gradingFile(profile, workload, checks = 'false') {
  if (!values.quick) return `profile: ${profile}\n`;
  const network = `{ profile: ${profile}, nodes: 2, topology: line, timeout: 15 s, assert: [inOrder, noneLost], ${workload} }`;
  const networks = workload === '' ? '' : `{ name: small, points: 10, network: ${network} }`;
  return `profile: ${profile}\nnetworks: [${networks}]\nconformance: ${checks}\n`;
}

const MESSAGES = 'workload: { every: 100 ms, messages: 4 }';
const FILE = 'workload: { once: 0, from: n1, files: true }';
const LOST_REPLY = `${FILE}, timeline: { at: 3500 ms, linkFailure: all, on: { outOf: n1 }, for: 6 s }`;

function writeScript(path, command) {
  writeFileSync(path, `#!/bin/sh\nexec ${command} "$@"\n`, { mode: 0o755 });
}

const writeGoNode = (flag) => (directory) => {
  cpSync(`${work}/go/Peerster`, `${directory}/bin/gossip`);
  cpSync(`${work}/go/client`, `${directory}/client`);
  writeScript(`${directory}/Peerster`, `./bin/gossip ${flag}`);
};

const writeGoSources = (layout) => (directory) => {
  const paths = readdirSync(`${FIXTURES}/go-node`, { recursive: true, encoding: 'utf8' });
  const read = (path) => [path, readFileSync(`${FIXTURES}/go-node/${path}`, 'utf8')];
  const files = LAYOUTS[layout](Object.fromEntries(paths.filter((path) => path.endsWith('.go')).map(read)));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(`${directory}/${path}`), { recursive: true });
    writeFileSync(`${directory}/${path}`, text);
  }
};

/** @returns {Variant} */
function httpVariant(fault, workload, problem) {
  const source = readFileSync(`${FIXTURES}/json-node/main.mjs`, 'utf8').replace("FAULT = ''", `FAULT = '${fault}'`);
  const write = (directory) => writeFileSync(`${directory}/main.mjs`, source);
  return { name: fault || 'http', write, grading: gradingFile(2021, workload), problem };
}

const mutants = readFileSync(`${FIXTURES}/mutants.ts`, 'utf8').matchAll(/^ {2}'([a-z0-9-]+)': '([A-Z]\d+)',$/gm);
const violates = (requirement) => ({
  grading: `${gradingFile(2018, '')}requirements: { ${requirement}: 10 }\n`,
  problem: new RegExp(`${requirement} failed|FAILED +${requirement}\\b`),
});

/** @type {Variant[]} */
const VARIANTS = [
  ...['', ...readGoNodeVariants()].map((variant) => ({
    name: variant || 'go',
    write: writeGoNode(`-variant=${variant}`),
    grading: `${gradingFile(2018, MESSAGES)}requirements: { O5: 1, O8: 1, B1: 1, I2: 1 }\n`,
  })),
  ...Object.keys(LAYOUTS).map((layout) => ({
    name: layout,
    write: writeGoSources(layout),
    grading: gradingFile(2018, MESSAGES),
  })),
  ...[...mutants].map(([, name, requirement]) => ({
    name,
    write: writeGoNode(`-mutant=${name}`),
    ...violates(requirement),
  })),
  {
    name: 'configured-command',
    write: writeGoSources('plain'),
    flags: ['--node', './Peerster -mutant=peers-with-blanks'],
    ...violates('O8'),
  },
  httpVariant('', FILE),
  httpVariant('counts-twice', MESSAGES, /without duplicates/),
  httpVariant('answers-once', LOST_REPLY, /GET \/datasharing\/download\S+ got no response/),
  httpVariant('lists-null', MESSAGES, /GET \/registry\/messages returned status 200 with body \[null\]/),
  httpVariant('panics', MESSAGES, /POST \/messaging\/broadcast with body .* got no response/),
  httpVariant('rejects-downloads', FILE, /GET \/datasharing\/download\S+ returned status 400 with body missing/),
];

/** Runs a program with `peerster` on the PATH, and resolves to its exit status and output. */
function run(program, args, cwd) {
  const env = { ...process.env, PATH: `${work}:${process.env.PATH}` };
  return new Promise((resolve) => {
    execFile(program, args, { cwd, env }, (error, stdout, stderr) =>
      resolve({ status: error?.code ?? 0, output: stdout + stderr }),
    );
  });
}

/**
 * Grades one variant. Returns a description of what went wrong, or undefined if the variant was graded correctly.
 *
 * @param {Variant} variant
 */
async function check({ name, write, grading, problem, flags = [] }) {
  const directory = `${work}/variants/${name}`;
  const submission = `${directory}/submission`;
  mkdirSync(submission, { recursive: true });
  write(submission);
  writeFileSync(`${directory}/grading.yaml`, grading);
  const graded = await run('peerster', ['grade', 'submission', '--grading', 'grading.yaml', ...flags], directory);
  if (graded.status !== 0) return `peerster grade exited with status ${graded.status}:\n${graded.output}`;
  const page = readdirSync(`${directory}/grades/students`).find((file) => file.endsWith('.html'));
  const { document } = parseHTML(readFileSync(`${directory}/grades/students/${page}`, 'utf8'));
  const commands = new Set([...document.querySelectorAll('pre.command')].map(({ textContent }) => textContent));
  if (problem === undefined)
    return commands.size === 0 && / (\d+) of \1\b/.test(graded.output) ? undefined : `has problems:\n${graded.output}`;
  if (!problem.test(document.body.textContent)) return `the page does not match ${problem}:\n${graded.output}`;
  let outputs = '';
  for (const command of commands) {
    const { status, output } = await run('sh', ['-c', command], submission);
    // Status 3 means that the machine was overloaded. The output must still show the problem.
    if (status !== 1 && !(status === 3 && problem.test(output)))
      return `${command}\nexited with status ${status}:\n${output}`;
    outputs += output;
  }
  return problem.test(outputs) ? undefined : `no command reproduces ${problem}:\n${outputs}`;
}

const unknown = positionals.find((name) => !VARIANTS.some((variant) => variant.name === name));
if (unknown !== undefined) {
  console.error(`unknown variant "${unknown}"; choose from ${VARIANTS.map(({ name }) => name).join(', ')}`);
  process.exit(2);
}
const work = mkdtempSync(`${tmpdir()}/peerster-variants-`);
process.on('exit', () => rmSync(work, { recursive: true, force: true }));
writeScript(`${work}/peerster`, `'${process.execPath}' '${values.program}'`);
execFileSync('go', ['build', '-C', `${FIXTURES}/go-node`, '-o', `${work}/go/`, '.', './client']);
const pending = VARIANTS.filter(({ name }) => positionals.length === 0 || positionals.includes(name));
await Promise.all(
  Array.from({ length: Number(values.jobs) }, async () => {
    for (let variant = pending.shift(); variant !== undefined; variant = pending.shift()) {
      const error = await check(variant);
      console.log(error === undefined ? `ok    ${variant.name}` : `FAIL  ${variant.name}: ${error}`);
      if (error !== undefined) process.exitCode = 1;
    }
  }),
);
