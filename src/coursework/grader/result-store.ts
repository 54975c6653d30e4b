// Caches the result of each submission on disk, so that the grader reruns only the submissions whose inputs have
// changed. A result is valid as long as its fingerprint matches.

import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { lstat, readdir, readFile, readlink } from 'node:fs/promises';
import { join } from 'node:path';
import { ensureDurableDirectory } from '../../system/ensure-directory.js';
import { replaceFile, WORLD_READABLE_MODE } from '../../system/partial-files.js';
import { INPUT_LIMITS } from '../../text/input-limits.js';
import { type GradingConfig, getCommandOverrides } from './grading-file.js';
import type { Submission } from './submission.js';
import type { SubmissionResult } from './submission-result.js';

/**
 * Stores each submission's result as a JSON file in one directory. Writes are atomic, so a crash cannot leave a partial
 * file.
 */
export class ResultStore {
  /** Creates `directory` if it does not exist. */
  constructor(private readonly directory: string) {
    ensureDurableDirectory(directory);
  }

  /**
   * Returns the stored result of a submission, or undefined if the result is missing, is unreadable or has a different
   * fingerprint.
   *
   * Results that are marked `isPermanent` are also ignored, so they are retried each time the grader is started. The
   * cause may have been fixed in the meantime, for example by installing `make`.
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
    replaceFile(this.pathOf(result.submission), `${JSON.stringify(result, undefined, 2)}\n`, WORLD_READABLE_MODE);
  }

  /**
   * Returns the path of a submission's result file. A hash suffix distinguishes names that would collide after
   * sanitizing or on a case-insensitive file system.
   */
  private pathOf(submission: string): string {
    const hash = createHash('sha256').update(submission).digest('hex').slice(0, 8);
    return join(this.directory, `${submission.replaceAll(/[^\p{L}\p{N}.-]+/gu, '_').slice(0, 80)}-${hash}.json`);
  }
}

/** All inputs that affect a result, other than the submission itself. */
interface GradingConditions {
  readonly grading: GradingConfig;
  readonly isSandboxed: boolean;
  /** Hash of the grader's own code. */
  readonly program: string;
}

/**
 * Returns a hash of all inputs that affect a submission's result. Points are excluded because grades are recomputed
 * from the stored results.
 */
export async function hashGradingInputs(
  { name: student, directory, problem }: Submission,
  conditions: GradingConditions,
): Promise<string> {
  const { grading, ...others } = conditions;
  const networks = grading.networks.map(({ name, files, seed, runs }) => ({ name, files, seed, runs }));
  const testPlan = {
    networks,
    checks: grading.checks,
    year: grading.year,
    commands: getCommandOverrides(grading, student),
    overlay: grading.overlay?.archive,
  };
  const content = directory === undefined ? problem : await hashDirectory(directory);
  const all = JSON.stringify([content, testPlan, others]);
  return createHash('sha256').update(all).digest('hex');
}

/**
 * Returns a hash of the paths, file contents and link targets in a directory tree, excluding `.git`. Contents beyond
 * `INPUT_LIMITS.programCopy` are not read, because the build rejects such a submission anyway.
 */
async function hashDirectory(root: string): Promise<string> {
  const hash = createHash('sha256');
  const directories = [''];
  let bytes = 0;
  for (const directory of directories) {
    // Treat anything unreadable as empty. The build step reports the error.
    const names = await readdir(join(root, directory)).catch(() => []);
    for (const name of names.filter((each) => each !== '.git').toSorted()) {
      const path = join(root, directory, name);
      const entry = await lstat(path).catch(() => undefined);
      hash.update(`\0${join(directory, name)}\0`);
      if (entry?.isFile()) bytes += entry.size;
      if (entry?.isDirectory()) directories.push(join(directory, name));
      else if (entry?.isSymbolicLink()) hash.update(await readlink(path).catch(() => ''));
      else if (entry?.isFile() && bytes <= INPUT_LIMITS.programCopy.max)
        hash.update(await readFile(path).catch(() => ''));
    }
  }
  return hash.digest('hex');
}
