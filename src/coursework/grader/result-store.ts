import { createHash, type Hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { readdir, readFile, readlink } from 'node:fs/promises';
import { join } from 'node:path';
import { ensureDirectory } from '../../node/storage/ensure-directory.js';
import { PUBLIC, replaceFile } from '../../node/storage/partial-files.js';
import type { Submission } from './find-submissions.js';
import type { SubmissionResult } from './grade-class.js';
import { commandsOf, type Grading } from './grading-file.js';

/** The results of a class in a directory, a file each. A file is there as a whole or not at all, however the program ends. */
export class ResultStore {
  /** Creates the directory. */
  constructor(private readonly directory: string) {
    ensureDirectory(directory);
  }

  /**
   * The result of a submission; undefined: there is none, or it is of other files, options or networks. Where the teacher's commands did not fit, each command
   * tries once more: the program may be there now that this machine has make.
   */
  read(submission: string, fingerprint: string): SubmissionResult | undefined {
    try {
      const result = JSON.parse(readFileSync(this.pathOf(submission), 'utf8')) as SubmissionResult;
      const isSame = result.submission === submission && result.fingerprint === fingerprint;
      return isSame && result.isPermanent !== true ? result : undefined;
    } catch {
      return undefined;
    }
  }

  write(result: SubmissionResult): void {
    replaceFile(this.pathOf(result.submission), `${JSON.stringify(result, undefined, 2)}\n`, PUBLIC);
  }

  /** Names may have any characters, and differ only in those that a system takes for the same. */
  private pathOf(submission: string): string {
    const hash = createHash('sha256').update(submission).digest('hex').slice(0, 8);
    return join(this.directory, `${submission.replaceAll(/[^\p{L}\p{N}.-]+/gu, '_').slice(0, 80)}-${hash}.json`);
  }
}

/** Everything besides a submission that decides its result. */
interface GradingConditions {
  readonly grading: Grading;
  readonly isSandboxed: boolean;
  /** A hash of this program. */
  readonly program: string;
}

/** A hash of all that decides the result of a submission. Points are no part of it: they are given anew each time. */
export async function fingerprintOf(
  { name: student, directory, problem }: Submission,
  conditions: GradingConditions,
): Promise<string> {
  const { grading, ...others } = conditions;
  const networks = grading.networks.map(({ name, files, seed, runs }) => ({ name, files, seed, runs }));
  const conform = grading.conformance && { year: grading.year, only: grading.conformance.only };
  const played = { networks, conform, commands: commandsOf(grading, student) };
  const content = directory === undefined ? problem : await hashDirectory(directory);
  const all = JSON.stringify([content, played, others]);
  return createHash('sha256').update(all).digest('hex');
}

/** A hash of the files and links in a directory with their paths, without .git. */
async function hashDirectory(directory: string): Promise<string> {
  const hash = createHash('sha256');
  await addDirectory(hash, directory, '');
  return hash.digest('hex');
}

async function addDirectory(hash: Hash, root: string, path: string): Promise<void> {
  const entries = await readdir(join(root, path), { withFileTypes: true }).catch(() => []); // who builds it will say that it cannot be read
  for (const entry of entries.toSorted((a, b) => (a.name < b.name ? -1 : 1))) {
    const child = join(path, entry.name);
    if (entry.name === '.git') continue;
    hash.update(`\0${child}\0`);
    if (entry.isDirectory()) await addDirectory(hash, root, child);
    else if (entry.isSymbolicLink()) hash.update(await readlink(join(root, child)).catch(() => ''));
    else if (entry.isFile()) hash.update(await readFile(join(root, child)).catch(() => ''));
  }
}
