// Grades one correct student beside hostile students in each layout of a class. Whatever the others submit, the correct
// student must get the usual points, every student must get a row, and the grader must leave nothing behind.
// cspell:ignore compresslevel

import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync, truncateSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { Random } from '../../../src/core/protocol/random.js';
import { chooseDefaultSeed } from '../../../src/testbed/runner/default-seed.js';
import { ROOT } from '../../architecture/sources.js';
import { PROGRAM } from '../../support/build.js';
import { requires } from '../../support/requires.js';
import { files, readCsv, type SubmissionWriter } from '../../support/submissions.js';
import { newDirectory } from '../../support/test-directory.js';
import { SYMBOLIC_LINK, writeZip } from '../../support/zip-file.js';
import { TestProcess } from '../test-processes.js';

const SEED = chooseDefaultSeed();
const REPLAY = `replay with PEERSTER_DEFAULT_SEED=${SEED} npx vitest run test/e2e/coursework/grade-hostile.test.ts`;

/** Only the correct student's source code contains this text. */
const SECRET = 'the solution of ann';

const CORRECT: SubmissionWriter = (directory) => {
  cpSync(join(ROOT, 'clients/python/src/gossipnode'), join(directory, 'gossipnode'), { recursive: true });
  writeFileSync(join(directory, 'node.py'), `${readFileSync(join(ROOT, 'examples/node.py'), 'utf8')}#${SECRET}\n`);
};

/** Returns a submission whose build runs a command and then fails. */
const building = (command: string): SubmissionWriter =>
  files({ 'node.c': 'char *flag = "-gossipAddr";', Makefile: `Peerster:\n\t@${command}; false\n` });

/** The hostile students by name. Each function also receives the directory of the correct student. */
const HOSTILE: Readonly<Record<string, (directory: string, victim: string) => void>> = {
  bomb: (directory) => writeZip(join(directory, 'hw.zip'), [{ name: 'main.go', claimedSize: 2 ** 31 }]),
  'long-names': (directory) =>
    writeZip(
      join(directory, 'hw.zip'),
      Array.from({ length: 50 }, (_, at) => ({ name: `${'x'.repeat(300)}${at}` })),
    ),
  truncated: (directory) => writeFileSync(join(directory, 'hw.tar.gz'), gzipSync(Buffer.alloc(9_999)).subarray(0, -12)),
  'deep-source': files({ [`${'d/'.repeat(1_100)}main.go`]: '' }),
  'deep-build': building(`python3 -c 'import os; [(os.mkdir("d" * 200), os.chdir("d" * 200)) for _ in range(30)]'`),
  'locked-build': building('mkdir -p a/b && chmod 0 a/b a'),
  [`odd \n\u001b[2J<b>=1+1&"'\u202e${'é'.repeat(60)}`]: building(String.raw`printf '\0\1\033[2J\377]]>'`),
  wordy: files({ 'main.py': 'add_argument("--gossipAddr")', 'requirements.txt': `-${'é'.repeat(1_000_000)}` }),
  backslashes: (directory, victim) => writeFileSync(join(directory, `..\\${basename(victim)}\\node.py`), ''),
  'invalid-name': (directory, victim) => {
    mkdirSync(Buffer.concat([Buffer.from(`${directory}/`), Buffer.from([0xff])]));
    symlinkSync(victim, join(directory, '\uFFFD'));
    writeFileSync(join(directory, 'go.mod'), 'module empty\n');
  },
  'nested-names': files({
    [`x_${'9'.repeat(200)}_assignsubmission_file_/go.mod`]: '',
    'submission_metadata.yml': `a: &a [${'*a, '.repeat(100)}]`,
  }),
  linked: (directory, victim) => {
    building('cat copy.c absolute.c')(directory);
    symlinkSync(`../${basename(victim)}/node.py`, join(directory, 'copy.c'));
    symlinkSync(join(victim, 'node.py'), join(directory, 'absolute.c'));
    symlinkSync('/', join(directory, 'root'));
    symlinkSync('/dev/zero', join(directory, 'submission_metadata.yml'));
    writeZip(join(directory, 'more.zip'), [{ name: 'main.go', content: '/etc/passwd', mode: SYMBOLIC_LINK }]);
  },
  special: (directory) => execFileSync('mkfifo', ['main.go', 'hw.zip', 'submission_metadata.yml'], { cwd: directory }),
};

/** Hostile students who take the grader several seconds. Each is added to only one of the classes. */
const COSTLY: typeof HOSTILE = {
  huge: (directory) => {
    building('true')(directory);
    writeFileSync(join(directory, 'zeros'), '');
    truncateSync(join(directory, 'zeros'), 520 * 2 ** 20);
  },
  'slow-to-parse': files({ 'lib.go': `package lib\nimport (${'\n'.repeat(20_000)})\n` }),
};

/** Maps a student's name and number to the student's directory within the class. */
const LAYOUTS: Readonly<Record<string, (name: string, id: number) => string>> = {
  'plain directories': (name) => name,
  Moodle: (name, id) => `${name}_${100 + id}_assignsubmission_file_`,
  Canvas: (name, id) => `${name}_${100 + id}_${9_000 + id}_hw1`,
  Gradescope: (_, id) => `export/submission_${id}`,
  'GitHub Classroom': (name) => `gossip-submissions/gossip-${name}`,
};

/** Stores links as links and omits special files, as `zip -ry` does. */
const ZIP_SCRIPT = `import os, subprocess, warnings, zipfile
warnings.simplefilter("ignore")
with zipfile.ZipFile("class.zip", "w", zipfile.ZIP_DEFLATED, compresslevel=1) as archive:
  for path in subprocess.check_output("find class -not -type p -print0", shell=True).decode(errors="ignore").split("\\0")[:-1]:
    link = zipfile.ZipInfo(path)
    link.external_attr = 0o120777 << 16
    archive.writestr(link, os.readlink(path)) if os.path.islink(path) else archive.write(path)`;

/** Packs the class in the current directory. */
const PACKERS: Readonly<Record<string, string>> = {
  class: 'true',
  'class.tar.gz': 'tar -c class | gzip -1 > class.tar.gz',
  'class.zip': `python3 -c '${ZIP_SCRIPT}'`,
};

describe('a class with hostile students', requires('sandbox', 'python', 'make'), () => {
  const random = new Random(SEED);
  const layouts = Object.entries(LAYOUTS);
  const shift = random.below(layouts.length * Object.keys(PACKERS).length);

  test.each(layouts.map(([layout, pathOf], at) => ({ layout, pathOf, turn: at + shift })))(
    'the correct student gets full points in a class with $layout',
    { timeout: 300_000 },
    async ({ pathOf, turn }) => {
      const [root, temporary] = [newDirectory(), newDirectory()];
      const costly = Object.entries(COSTLY).filter((_, at) => at === turn % layouts.length);
      const students = [...Object.entries(HOSTILE), ...costly];
      students.splice(random.fork(String(turn)).below(students.length + 1), 0, ['ann', CORRECT]);
      const directories = students.map(([name], id) => join(root, 'class', pathOf(name, id)));
      const victim = directories[students.findIndex(([name]) => name === 'ann')] as string;
      for (const [id, [, write]] of students.entries()) {
        mkdirSync(directories[id] as string, { recursive: true });
        write(directories[id] as string, victim);
      }
      const submitters = students.map(([name], id) => [`submission_${id}`, { ':submitters': [{ ':name': name }] }]);
      writeFileSync(join(dirname(victim), 'submission_metadata.yml'), JSON.stringify(Object.fromEntries(submitters)));
      const [input, pack] = Object.entries(PACKERS)[turn % Object.keys(PACKERS).length] as [string, string];
      execFileSync('sh', ['-c', pack], { cwd: root });

      const [grading, output] = [join(root, 'grading.yaml'), join(root, 'grades')];
      writeFileSync(grading, 'networks: []\nrequirements: { G2: 10 }\n');
      const argv = [PROGRAM, 'grade', join(root, input), '--grading', grading, '--output-dir', output];
      const command = new TestProcess(process.execPath, argv, { TMPDIR: temporary });
      const details = () => `${input}\n${command.stdout}${command.stderr}\n${REPLAY}`;
      expect(await command.exited, details()).toBe(3);
      const rows = readCsv(join(output, 'grades.csv'));
      expect(
        Object.keys(rows).filter((name) => rows[name]?.at(-5) === '10'),
        details(),
      ).toEqual(['ann']);
      for (const [name] of students) expect(Object.keys(rows).join(), details()).toContain(name.split(' ')[0]);
      expect(readFileSync(join(output, 'grades.xml'), 'utf8'), details()).not.toContain(SECRET);
      expect(readdirSync(temporary), details()).toEqual([]);
    },
  );
});
