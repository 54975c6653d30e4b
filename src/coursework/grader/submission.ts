// The students of a class, their submissions, and the names under which the submissions appear in reports.
import { basename } from 'node:path';
import { INSPECTION_TIMEOUT_MS } from '../../testbed/builds/recipes/source-tree.js';
import { INPUT_LIMITS } from '../../text/input-limits.js';
import { type Author, parseUploadName } from './platforms.js';
import { SourceScanner } from './program-layout.js';
import { ExtractionBudget } from './unpack.js';

/** Number of students who must reach their limits before an argument of the command fails as a whole. */
const CLASS_SHARES = 8;

/**
 * The owner of the files that are being searched. Each student has separate limits, so that no student can use up
 * another's. Without an `author`, the owner may turn out to be several students.
 */
export class Student {
  /** Limit on the data extracted from archives. */
  readonly budget: ExtractionBudget;
  /** Searches the source code within a time limit. */
  readonly scanner: SourceScanner;

  /**
   * @param level `class` for the only argument of the command, `argument` for one of several, and `entry` for what an
   *   argument contains.
   * @param parent The entry that contains this student, if any. It shares its limits, or a student could multiply them
   *   by uploading something that looks like an export.
   */
  constructor(
    readonly name: string,
    readonly author: Author | undefined,
    readonly level: 'class' | 'argument' | 'entry',
    parent?: Student,
  ) {
    const shares = this.mayBeExport ? CLASS_SHARES : 1;
    this.budget = parent?.budget ?? new ExtractionBudget(shares);
    this.scanner = parent?.scanner ?? new SourceScanner(shares * INSPECTION_TIMEOUT_MS);
  }

  /** Whether the students among this owner's files get limits of their own. */
  get mayBeExport(): boolean {
    return this.level === 'class' || (this.level === 'argument' && this.author === undefined);
  }

  get maxPrograms(): number {
    if (this.level === 'class') return Number.POSITIVE_INFINITY;
    return INPUT_LIMITS[this.author === undefined ? 'groupPrograms' : 'studentPrograms'].max;
  }
}

/** The work that one student or group submitted. */
export interface Submission {
  /** Name of the student or group, as shown in reports. The name is unique within a class. */
  readonly name: string;
  /** The student or group according to a learning platform, or undefined if the submission is not from an export. */
  readonly author?: Author | undefined;
  /** Name of the export that contains the submission, if the input contains several exports. */
  readonly section?: string | undefined;
  /** Path to show to the instructor. Inside an archive, this is the archive's path followed by the entry's path. */
  readonly path: string;
  /** Directory that contains the program, or undefined if no program was found. */
  readonly directory: string | undefined;
  /** Reason why no program was found, or undefined if `directory` is set. */
  readonly problem: string | undefined;
  /**
   * Whether `problem` was caused by the grader or its machine rather than by the student. If so, the submission is left
   * ungraded instead of receiving zero points.
   */
  readonly isGraderFailure?: boolean;
  /** A link among the student's files that was not extracted, as a path within its archive. */
  readonly skippedLink?: string | undefined;
}

type Origin = Pick<Submission, 'name' | 'path' | 'author' | 'section'>;

export function withProblem({ name, path, author, section }: Origin, problem: string): Submission {
  return { name, path, author, section, directory: undefined, problem };
}

export function withGraderFailure(origin: Origin, error: unknown): Submission {
  const problem = `cannot read ${basename(origin.path)}: ${(error as Error).message}`;
  return { ...withProblem(origin, problem), isGraderFailure: true };
}

/** Maximum length of a submission's name, which a student may have chosen. Every report repeats the name. */
const MAX_NAME_CHARS = 300;

/**
 * Makes the names of submissions unique. Each duplicate name is replaced with the shortest path suffix that identifies
 * the submission. If the name is still taken, a number is appended.
 */
export function withUniqueNames(found: readonly Submission[]): readonly Submission[] {
  // Normalize to NFC because macOS stores accented letters in decomposed form.
  const submissions = found.map((each) => ({ ...each, name: each.name.slice(0, MAX_NAME_CHARS).normalize('NFC') }));
  const byName = Map.groupBy(submissions, ({ name }) => name);
  const taken = new Set<string>();
  return submissions.map((each) => {
    const others = byName.get(each.name) as Submission[];
    const plain = others.length === 1 ? each.name : shortestPath(each, others).normalize('NFC');
    let name = plain;
    for (let count = 2; taken.has(name); count++) name = `${plain} (${count})`;
    taken.add(name);
    return { ...each, name };
  });
}

/**
 * Returns the shortest suffix of a submission's path that is unique among `others`. The suffix has at least two
 * components if the path does, and it includes the component that a platform named after the student.
 */
function shortestPath({ path }: Submission, others: readonly Submission[]): string {
  const parts = splitPath(path);
  const owner = parts.findIndex((part) => parseUploadName(part) !== undefined);
  for (let count = Math.max(2, owner < 0 ? 0 : parts.length - owner); count < parts.length; count++) {
    const endOf = (each: string) => splitPath(each).slice(-count).join('/');
    if (others.filter((other) => endOf(other.path) === endOf(path)).length === 1) return endOf(path);
  }
  return parts.join('/');
}

function splitPath(path: string): readonly string[] {
  return path.split(/[/\\]/).filter((part) => part !== '' && part !== '.' && part !== '..');
}
