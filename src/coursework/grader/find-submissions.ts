// Finds the submissions of a class in directories and nested archives, and determines the student or group for each
// submission. Exports from Moodle, Canvas, Gradescope and GitHub Classroom are recognized by their naming conventions.
//
// Students package their work in many ways, so the search relies on heuristics that distinguish one program from a
// directory of programs. A student whose files contain no program still gets a `Submission`, whose `problem` explains
// what is wrong.
import { existsSync, lstatSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { parse } from 'yaml';
import { PeersterError } from '../../core/protocol/errors.js';
import { isDirectory } from '../../node/storage/ensure-directory.js';
import { copyDirectory, readSourceTree } from '../../testbed/external/build/build-program.js';
import { definesClientFlags, definesNodeFlags } from '../../testbed/external/build/recipes/course-programs.js';
import { isTestFile } from '../../testbed/external/build/recipes/script-recipes.js';
import { removeDirectory } from '../../testbed/supervisor/supervisor.js';
import { ExtractionBudget, extractArchive, isArchive, readMagicBytes, stripArchiveExtension } from './unpack.js';

/** Maximum nesting depth of directories and archives to search for programs. */
const MAX_SEARCH_DEPTH = 8;

/** Magic numbers of the archive formats that the instructor must extract manually: RAR, 7z, bzip2 and xz. */
const UNSUPPORTED_ARCHIVE_MAGIC = /^(Rar!|7z|BZh|.7zX)/;

/** A file or directory to search for submissions. */
interface SearchLocation {
  /** Path to show to the instructor. Inside an archive, this is the archive's path followed by the entry's path. */
  readonly path: string;
  /** Actual path on disk. */
  readonly file: string;
  /** Name of the student or group that owns this location. */
  readonly name: string;
  /** Whether this location may contain the submissions of several students. False within one student's files. */
  readonly isClass: boolean;
  readonly depth: number;
  /** Limit on the data extracted from archives. Each student has one, so that no student can use up another's limit. */
  readonly budget: ExtractionBudget;
  /** Whether this location is inside an archive that was charged to `budget`. */
  readonly isExtracted: boolean;
}

interface SearchDirectories {
  /** Temporary directory for extracted archives and merged submissions. */
  readonly scratch: string;
  /** Absolute path of a directory to exclude from the search. */
  readonly except?: string;
}

/**
 * Finds the submissions of a class. No student is omitted: files that contain no program yield a submission with a
 * `problem`.
 *
 * @param paths Directories and archives. Each contains either one program or further programs, archives and
 *   directories.
 * @returns The submissions, which have unique names, and the files that were skipped.
 */
export async function findSubmissions(
  paths: readonly string[],
  directories: SearchDirectories,
): Promise<ClassSubmissions> {
  const finder = new SubmissionFinder(directories);
  // Deduplicate by real path, so that a submission that is listed twice is graded once.
  const files = new Map(paths.map((path) => [realpathSync(path), path]));
  const found: Submission[] = [];
  for (const [file, path] of files) {
    const studentOf = createStudentResolver({ path: dirname(resolve(path)), file: dirname(file) });
    found.push(
      ...(await finder.search({
        path,
        file,
        name: studentOf(stripArchiveExtension(basename(resolve(path)))),
        isClass: true,
        depth: 0,
        budget: new ExtractionBudget(),
        isExtracted: false,
      })),
    );
  }
  return {
    submissions: withUniqueNames(await finder.mergeByParticipant(found, getMoodleParticipantId)),
    skipped: finder.skipped,
  };
}

class SubmissionFinder {
  readonly skipped: SkippedFile[] = [];
  private unpacked = 0;

  constructor(private readonly directories: SearchDirectories) {}

  /**
   * Returns the submissions at a location. Errors are not thrown but are recorded in a submission's `problem` field, so
   * that the search can continue.
   */
  async search(location: SearchLocation): Promise<readonly Submission[]> {
    const { path, file, name, depth, isClass } = location;
    try {
      if (isArchive(file) && !isDirectory(file)) return await this.searchArchive(location);
      if (!statSync(file).isDirectory()) {
        if (!DOCUMENT.test(path))
          throw new Error('if this file is a program, move it into a directory of the same name');
        return [withProblem(location, `no program found, only the file ${basename(path)}`)];
      }
      if (isProgramDirectory(file, isClass)) return [{ name, path, directory: file, problem: undefined }];
      if (depth > MAX_SEARCH_DEPTH) throw new Error('directories are nested too deeply; move the program further up');
      return await this.searchDirectory(location);
    } catch (error) {
      return [withGraderFailure(location, error)];
    }
  }

  /**
   * Merges the uploads that have the same participant ID. A failure to merge one participant's files does not affect
   * the other participants.
   */
  async mergeByParticipant(
    found: readonly Submission[],
    idOf: (of: Submission) => string | undefined,
  ): Promise<readonly Submission[]> {
    const joined: Submission[] = [];
    for (const each of found) {
      const id = idOf(each);
      const all = id === undefined ? [each] : found.filter((other) => idOf(other) === id);
      if (all[0] !== each) continue;
      const chosen = await this.choose(all).catch((error: unknown) => [withGraderFailure(each, error)]);
      joined.push(...(chosen.length === 1 ? chosen : chosen.map(withFileName)));
    }
    return joined;
  }

  private async searchArchive(location: SearchLocation): Promise<readonly Submission[]> {
    if (UNSUPPORTED_ARCHIVE_MAGIC.test(readMagicBytes(location.file)))
      throw new Error(
        'unsupported archive format; extract it next to the archive, into a directory with the same name',
      );
    const directory = join(this.directories.scratch, String(this.unpacked++));
    if (!location.isExtracted) location.budget.allowFor(location.file);
    try {
      await extractArchive(location.file, directory, location.budget);
    } catch (error) {
      await removeDirectory(directory);
      // Errors such as a full disk or a password-protected archive are not counted against the student.
      if (error instanceof PeersterError || (error as NodeJS.ErrnoException).syscall !== undefined) throw error;
      return [withProblem(location, `cannot extract ${basename(location.path)}: ${(error as Error).message}`)];
    }
    return this.search({ ...location, file: directory, depth: location.depth + 1, isExtracted: true });
  }

  private async searchDirectory(location: SearchLocation): Promise<readonly Submission[]> {
    const { path, file, isClass } = location;
    const names = this.filterEntries(location, listDirectory(file));
    // `existsSync` cannot find a name that is not valid UTF-8. Keep such an entry anyway, because it may be a student's
    // directory.
    const containers = names.filter(
      (name) => isArchive(name) || isDirectory(join(file, name)) || !existsSync(join(file, name)),
    );
    if (isClass && (containers.length > 1 || names.some(isNamedByPlatform))) {
      const found = await this.searchClass(location, names, containers);
      const isSingleSubmission =
        containers.some((name) => CLIENT_NAME.test(name)) && isNodeWithClient(found.map(({ directory }) => directory));
      return isSingleSubmission ? (await this.choose(found)).map((each) => ({ ...each, name: location.name })) : found;
    }
    const studentOf = createStudentResolver(location);
    const found: Submission[] = [];
    for (const name of containers) {
      const owner =
        containers.length > 1 ? `${location.name}/${studentOf(stripArchiveExtension(name))}` : location.name;
      found.push(...(await this.search(getChildLocation(location, name, owner))));
    }
    if (found.every(({ directory, isGraderFailure = false }) => directory === undefined && !isGraderFailure)) {
      // A file of an unknown type may be a program in an unknown language.
      const hasUnknownFiles = names.some((name) => !containers.includes(name) && !DOCUMENT.test(name));
      if (hasUnknownFiles || hasProgramFiles(file, names))
        return [{ name: location.name, path, directory: file, problem: undefined }];
      if (found.length !== 1) return [withProblem(location, describeContent(names))];
    }
    const chosen = await this.choose(found, true);
    return chosen.length === 1 ? [{ ...(chosen[0] as Submission), name: location.name }] : chosen;
  }

  /** Searches a class directory, in which each subdirectory or archive belongs to one student or group. */
  private async searchClass(
    location: SearchLocation,
    names: readonly string[],
    containers: readonly string[],
  ): Promise<readonly Submission[]> {
    const studentOf = createStudentResolver(location);
    const idsInCanvas = new Map<Submission, string | undefined>();
    for (const name of names) {
      if (containers.includes(name) || isNamedByPlatform(name)) {
        const found = await this.search({
          ...getChildLocation(location, name, studentOf(stripArchiveExtension(name))),
          isClass: false,
          budget: new ExtractionBudget(),
          isExtracted: false,
        });
        for (const each of found) idsInCanvas.set(each, CANVAS.exec(name)?.groups?.['participant']);
      } else this.skipped.push({ path: join(location.path, name), reason: 'not a directory or an archive' });
    }
    return this.mergeByParticipant([...idsInCanvas.keys()], (each) => idsInCanvas.get(each));
  }

  /**
   * Selects the actual submissions from candidates that were found together, and records the other candidates as
   * skipped.
   *
   * Programs that contain a node are preferred. If there are none, all programs are selected, and if there are no
   * programs, one candidate is selected to report the problem. A single node whose client is in a separate program is
   * merged with all other programs into one directory.
   *
   * @param isGroup Whether the candidates may belong to different students. If so, and several candidates qualify, all
   *   candidates are returned.
   */
  private async choose(found: readonly Submission[], isGroup = false): Promise<readonly Submission[]> {
    if (found.length === 1) return found;
    const programs = found.filter(({ directory }) => directory !== undefined);
    const nodes = programs.filter((each) => findSource(each.directory, definesNodeFlags));
    const unread = found.filter(({ isGraderFailure }) => isGraderFailure);
    const selected = [nodes, programs, unread.slice(0, 1), found.slice(0, 1)].find(({ length }) => length > 0) ?? [];
    if (isGroup && selected.length > 1) return found;
    const [node] = selected as [Submission];
    const hasSeparateClient = isNodeWithClient(programs.map(({ directory }) => directory));
    const parts = hasSeparateClient ? programs : selected;
    for (const each of found)
      if (!parts.includes(each))
        this.skipped.push({
          path: each.path,
          reason: each.problem ?? 'contains no node program; the node was found elsewhere in the submission',
        });
    if (!hasSeparateClient) return selected;
    const directory = join(this.directories.scratch, String(this.unpacked++));
    for (const [at, part] of parts.entries()) {
      const name = stripArchiveExtension(basename(part.path));
      // Names collide if, for example, each archive contains a directory named Peerster.
      const isTaken = existsSync(join(directory, name));
      await copyDirectory(part.directory as string, join(directory, isTaken ? String(at) : '', name));
    }
    return [{ ...node, directory }];
  }

  private filterEntries({ path, file }: SearchLocation, names: readonly string[]): readonly string[] {
    return names.filter((name) => {
      if (join(file, name) === this.directories.except) return false;
      const reason = getSkipReason(join(file, name));
      if (reason !== undefined) this.skipped.push({ path: join(path, name), reason });
      return reason === undefined;
    });
  }
}

/**
 * Returns the reason to skip a file or directory regardless of its contents, or undefined if it may be a submission.
 */
function getSkipReason(file: string): string | undefined {
  const kindOf = (path: string) => lstatSync(path, { throwIfNoEntry: false });
  // A symbolic link could point to another student's program or form a cycle.
  if (kindOf(file)?.isSymbolicLink()) return 'symbolic links are not followed; pass the target path instead';
  if (isArchive(file) && kindOf(stripArchiveExtension(file))?.isDirectory())
    return 'already extracted into a directory of the same name';
  return ['results', 'grades.csv'].every((name) => existsSync(join(file, name)))
    ? 'contains grades from an earlier run'
    : undefined;
}

function getChildLocation(location: SearchLocation, child: string, name: string): SearchLocation {
  return {
    ...location,
    path: join(location.path, child),
    file: join(location.file, child),
    name,
    depth: location.depth + 1,
  };
}

function withProblem({ name, path }: Pick<SearchLocation, 'name' | 'path'>, problem: string): Submission {
  return { name, path, directory: undefined, problem };
}

function withGraderFailure(location: Pick<SearchLocation, 'name' | 'path'>, error: unknown): Submission {
  return {
    ...withProblem(location, `cannot read ${basename(location.path)}: ${(error as Error).message}`),
    isGraderFailure: true,
  };
}

/**
 * Appends the uploaded file's name to the student's name. This distinguishes several programs from the same student if
 * the export has no per-student directories.
 */
function withFileName(each: Submission): Submission {
  const file = splitPath(each.path).find(isNamedByPlatform) ?? '';
  const own = stripArchiveExtension(file).replace(MOODLE, '').replace(CANVAS, '');
  return own === '' || each.name.includes('/') ? each : { ...each, name: `${each.name}/${own}` };
}

/** Maximum number of file names to list in the error for a directory that contains no program. */
const MAX_LISTED_NAMES = 3;

function describeContent(names: readonly string[]): string {
  if (names.length === 0) return 'no program found: the directory is empty or contains only symbolic links';
  const more = names.length > MAX_LISTED_NAMES ? `, and ${names.length - MAX_LISTED_NAMES} more` : '';
  return `no program found, only ${names.slice(0, MAX_LISTED_NAMES).join(', ')}${more}`;
}

/**
 * Makes the names of submissions unique. Each duplicate name is replaced with the shortest path suffix that identifies
 * the submission.
 */
function withUniqueNames(found: readonly Submission[]): readonly Submission[] {
  // Normalize to NFC because macOS stores accented letters in decomposed form.
  const submissions = found.map((each) => ({ ...each, name: each.name.normalize('NFC') }));
  const byName = new Map<string, Submission[]>();
  for (const each of submissions) byName.set(each.name, [...(byName.get(each.name) ?? []), each]);
  return submissions.map((each) => {
    const others = byName.get(each.name) as Submission[];
    return others.length === 1 ? each : { ...each, name: shortestPath(each, others) };
  });
}

/**
 * Returns the shortest suffix of a submission's path that is unique among `others`. The suffix has at least two
 * components if the path does.
 */
function shortestPath({ path }: Submission, others: readonly Submission[]): string {
  const parts = splitPath(path);
  for (let count = 2; count < parts.length; count++) {
    const endOf = (each: string) => splitPath(each).slice(-count).join('/');
    if (others.filter((other) => endOf(other.path) === endOf(path)).length === 1) return endOf(path);
  }
  return parts.join('/');
}

function splitPath(path: string): readonly string[] {
  return path.split(/[/\\]/).filter((part) => part !== '' && part !== '.' && part !== '..');
}

/**
 * Names of files and directories that mark the root of a program. All subdirectories of that root belong to the
 * program.
 */
const PROGRAM_ROOT_MARKERS =
  /^(client|go\.mod|cmakelists\.txt|cargo\.toml|pom\.xml|build\.(gradle|gradle\.kts|sbt|zig)|mix\.exs)$/i;
/**
 * Matches typical names for a client's directory or archive, which are unlikely to be student names. If such an entry
 * is next to a node program, both are assumed to belong to the same submission.
 */
const CLIENT_NAME = /^[a-z_-]*cli(ent)?(?![a-z])/i;
/**
 * Matches build files. These usually indicate a program, but an instructor may also keep them next to the submissions.
 */
const BUILD_FILES = /^((gnu)?makefile|dockerfile|package\.json|pyproject\.toml|requirements\.txt)$/i;

const SOURCE = /\.(go|py|rs|java|kt|scala|js|mjs|cjs|ts|c|cc|cpp|cxx|h|hpp|cs|hs|ml|ex|exs|erl|rb|swift|zig)$/i;

/** Matches files that are certainly not programs. */
const DOCUMENT = /(\.(pdf|txt|md|docx?|odt|rtf|html?|png|jpe?g)|readme|license)$/i;

/** Conventional names of the source directories in a program. */
const SOURCE_DIRECTORIES = ['client', 'src', 'cmd'];

/** Name of the metadata file that Gradescope exports next to directories such as `submission_4711`. */
const GRADESCOPE_FILE = 'submission_metadata.yml';

/** Matches hidden files and the metadata that operating systems, editors and learning platforms create. */
const IGNORED_NAMES = new RegExp(String.raw`^(\..*|__MACOSX|Thumbs\.db|desktop\.ini|~\$.*|${GRADESCOPE_FILE})$`, 'i');

/** Returns the entries of a directory in natural sort order, without hidden and metadata files. */
function listDirectory(directory: string): readonly string[] {
  return readdirSync(directory)
    .filter((name) => !IGNORED_NAMES.test(name))
    .toSorted((a, b) => a.localeCompare(b, 'en', { numeric: true }));
}

/** Manifests that conventionally sit at the root of a Python or JavaScript project. */
const PROJECT_FILES = /^(package\.json|pyproject\.toml|requirements\.txt)$/i;

/**
 * Returns whether a directory is a single program rather than a collection of programs.
 *
 * A script or Makefile alone is not conclusive, because instructors keep such files next to the submissions. The
 * directory is therefore a collection if several of its entries may contain a program. At the class level, any archive
 * may contain a program. Below the class level, only a directory with a node counts, and a top-level node or project
 * manifest makes the whole directory one program.
 */
function isProgramDirectory(directory: string, isClass: boolean): boolean {
  const names = listDirectory(directory);
  if (names.some((name) => PROGRAM_ROOT_MARKERS.test(name))) return true;
  if (!hasProgramFiles(directory, names)) return false;
  const isProgram = (text: string, path: string) =>
    (definesNodeFlags(text) && !isTestFile(path)) ||
    (isClass && (isArchive(path) || path.split('/').some((part) => PROGRAM_ROOT_MARKERS.test(part))));
  const mayContainProgram = (name: string) =>
    isDirectory(join(directory, name)) ? findSource(join(directory, name), isProgram) : isClass && isArchive(name);
  const isProject =
    !isClass &&
    findSource(directory, (text, path) => !path.includes('/') && (PROJECT_FILES.test(path) || definesNodeFlags(text)));
  if (
    !isProject &&
    names.filter((name) => !SOURCE_DIRECTORIES.includes(name) && !isTestFile(`${name}/`) && mayContainProgram(name))
      .length > 1
  )
    return false;
  return (
    findSource(directory, definesNodeFlags) !== undefined ||
    findSource(directory, (_, path) => isArchive(path)) === undefined
  );
}

/**
 * Returns whether the directories form one program: exactly one directory contains a node, and the client is in another
 * directory.
 */
function isNodeWithClient(directories: readonly (string | undefined)[]): boolean {
  const [node, ...others] = directories.filter((each) => findSource(each, definesNodeFlags));
  return node !== undefined && others.length === 0 && !findClient(node) && directories.some(findClient);
}

/**
 * Returns the relative path of a client's source file in any language, or undefined if the directory contains no
 * client.
 */
export function findClient(directory: string | undefined): string | undefined {
  return findSource(directory, (text, path) => definesClientFlags(text) && !isTestFile(path));
}

/**
 * Returns the relative path of the first file that satisfies `isWanted`. The predicate receives empty contents for
 * files that are not source code. Returns '.' if the directory is unreadable, because such a directory may contain a
 * match.
 */
function findSource(
  directory: string | undefined,
  isWanted: (text: string, path: string) => boolean,
): string | undefined {
  try {
    const { paths, read } = readSourceTree(directory ?? '');
    return paths.find((path) => isWanted(SOURCE.test(path) ? read(path) : '', path));
  } catch {
    return '.';
  }
}

function hasProgramFiles(directory: string, names: readonly string[]): boolean {
  return names.some((name) => BUILD_FILES.test(name) || isProgramEntry(directory, name));
}

function isProgramEntry(directory: string, name: string): boolean {
  const path = join(directory, name);
  if (isDirectory(path)) return SOURCE_DIRECTORIES.includes(name);
  return !isNamedByPlatform(name) && (SOURCE.test(name) || (!name.includes('.') && isExecutable(path)));
}

/**
 * Returns whether a file starts with a shebang or the ELF magic number. The file mode is ignored because archives often
 * lose the execute permission.
 */
function isExecutable(path: string): boolean {
  if (statSync(path, { throwIfNoEntry: false })?.isFile() !== true) return false;
  const start = readMagicBytes(path);
  return start.startsWith('#!') || start === '\u007fELF';
}

/**
 * Matches a directory name or file name prefix in a Moodle export, for example `Ann Lee_4711_assignsubmission_file_`.
 */
const MOODLE = /^(?<student>.+?)_(?<participant>\d+)_assignsubmission_[a-z]+_?/;
/** Matches a file name in a Canvas export, for example `leeann_LATE_4711_9876_project.zip`. */
const CANVAS = /^(?<student>[^_]+)_(?:LATE_)?(?<participant>\d+)_\d+_(?=.)/;
/**
 * Matches the directory that `gh classroom clone student-repos` creates. Its repositories are named `ASSIGNMENT-USER`.
 */
const CLASSROOM = /^(?<assignment>.+)-submissions$/;

/** Returns whether a name follows the Moodle or Canvas convention for submitted files. */
function isNamedByPlatform(name: string): boolean {
  return MOODLE.test(name) || CANVAS.test(name);
}

/**
 * Returns a function that maps the name of an entry in this directory to the student's name. The function returns its
 * argument if the entry follows no platform's naming convention.
 */
function createStudentResolver({ path, file }: Pick<SearchLocation, 'path' | 'file'>): (name: string) => string {
  const submitters = readSubmitters(join(file, GRADESCOPE_FILE));
  const assignment = CLASSROOM.exec(stripArchiveExtension(basename(resolve(path))))?.groups?.['assignment'];
  return (name) => {
    // GitHub Classroom prefixes each repository with the name of the assignment.
    if (assignment !== undefined && name.startsWith(`${assignment}-`)) return name.slice(assignment.length + 1) || name;
    return submitters.get(name) ?? (MOODLE.exec(name) ?? CANVAS.exec(name))?.groups?.['student'] ?? name;
  };
}

/** Returns the Moodle participant ID of a submission, or undefined if the submission is not from a Moodle export. */
export function getMoodleParticipantId({ path }: Submission): string | undefined {
  return splitPath(path).flatMap((part) => MOODLE.exec(part)?.groups?.['participant'] ?? [])[0];
}

interface GradescopeSubmission {
  readonly ':submitters'?: readonly { readonly ':name'?: unknown }[];
}

/**
 * Reads Gradescope's metadata file and returns the comma-separated names of the submitters for each directory. Returns
 * an empty map if the file is missing or has an unexpected format.
 */
function readSubmitters(file: string): ReadonlyMap<string, string> {
  try {
    const submissions = Object.entries(
      parse(readFileSync(file, 'utf8')) as Record<string, GradescopeSubmission | null>,
    );
    const namesOf = (submission: GradescopeSubmission | null) =>
      (submission?.[':submitters'] ?? []).map((each) => each[':name']);
    return new Map(
      submissions
        .map(([directory, submission]) => [directory, namesOf(submission).join(', ')] as const)
        .filter(([, names]) => names !== ''),
    );
  } catch {
    return new Map();
  }
}

/** The work that one student or group submitted. */
export interface Submission {
  /** Name of the student or group, as shown in reports. The name is unique within a class. */
  readonly name: string;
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
}

/** A file or directory that was not treated as a submission, and the reason. */
interface SkippedFile {
  readonly path: string;
  readonly reason: string;
}

/** The result of searching for the submissions of a class. */
export interface ClassSubmissions {
  readonly submissions: readonly Submission[];
  readonly skipped: readonly SkippedFile[];
}
