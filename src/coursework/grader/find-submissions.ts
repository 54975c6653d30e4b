// Finds the programs of a class in what a learning platform exports: directories and archives of any depth, with the name of each student.
import { existsSync, lstatSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { parse } from 'yaml';
import { PeersterError } from '../../core/protocol/errors.js';
import { isDirectory } from '../../node/storage/ensure-directory.js';
import { copyDirectory, readSourceTree } from '../../testbed/external/build/build-program.js';
import { isClient, isNode } from '../../testbed/external/build/recipes/course-programs.js';
import { isTest } from '../../testbed/external/build/recipes/script-recipes.js';
import { Allowance, isArchive, startOf, stemOf, unpack } from './unpack.js';

/** Directories in directories, and archives in archives, in which programs are looked for. */
const DEEPEST = 8;

/** How archives begin that are left to the teacher's own tools: rar, 7z, bzip2, xz. */
const FOREIGN = /^(Rar!|7z|BZh|.7zX)/;

/** A file or directory in which submissions are looked for. */
interface Place {
  /** As the teacher names it; in an archive with the path there. */
  readonly path: string;
  /** Where it is on the disk. */
  readonly file: string;
  /** Whose it is. */
  readonly name: string;
  /** Whether it may hold those of several students, because nothing before it did. */
  readonly isClass: boolean;
  readonly depth: number;
  /** Of the archive around it; undefined: it is in none, or there each student has one of his own. */
  readonly allowance?: Allowance | undefined;
}

interface SearchDirectories {
  /** For what is unpacked. */
  readonly scratch: string;
  /** Absolute; nothing is looked for there. */
  readonly except?: string;
}

/**
 * Finds the submissions of a class in directories and archives: each of them a program, or a directory of programs, of archives and of further directories. Nobody who has
 * handed in something is left out: what has no program is a submission with a problem.
 */
export async function findSubmissions(paths: readonly string[], places: SearchDirectories): Promise<ClassSubmissions> {
  const finder = new SubmissionFinder(places);
  const files = new Map(paths.map((path) => [realpathSync(path), path])); // one that is named twice is graded once
  const found: Submission[] = [];
  for (const [file, path] of files) {
    const studentOf = studentsIn({ path: dirname(resolve(path)), file: dirname(file) });
    found.push(
      ...(await finder.search({
        path,
        file,
        name: studentOf(stemOf(basename(resolve(path)))),
        isClass: true,
        depth: 0,
      })),
    );
  }
  return { submissions: withUniqueNames(await finder.joinParticipants(found, participantOf)), skipped: finder.skipped };
}

class SubmissionFinder {
  readonly skipped: SkippedFile[] = [];
  private unpacked = 0;

  constructor(private readonly directories: SearchDirectories) {}

  /** Nothing that is wrong with one place keeps the others from being found. */
  async search(place: Place): Promise<readonly Submission[]> {
    const { path, file, name, depth, isClass } = place;
    try {
      if (isArchive(file) && !isDirectory(file)) return await this.searchArchive(place);
      if (!statSync(file).isDirectory())
        return [withProblem(place, `no program found, only the file ${basename(path)}`)];
      if (isProgramDirectory(file, isClass)) return [{ name, path, directory: file, problem: undefined }];
      return depth > DEEPEST
        ? [withProblem(place, 'no program found: directories are nested too deeply')]
        : await this.searchDirectory(place);
    } catch (error) {
      return [withOwnFailure(place, error)];
    }
  }

  /** What each participant has handed in, in place of all that was found of him. Where his files cannot be put together, the others are still found. */
  async joinParticipants(
    found: readonly Submission[],
    idOf: (of: Submission) => string | undefined,
  ): Promise<readonly Submission[]> {
    const joined: Submission[] = [];
    for (const each of found) {
      const id = idOf(each);
      const all = id === undefined ? [each] : found.filter((other) => idOf(other) === id);
      if (all[0] !== each) continue;
      const chosen = await this.choose(all).catch((error: unknown) => [withOwnFailure(each, error)]);
      joined.push(...(chosen.length === 1 ? chosen : chosen.map(withFileName)));
    }
    return joined;
  }

  private async searchArchive(place: Place): Promise<readonly Submission[]> {
    if (FOREIGN.test(startOf(place.file)))
      throw new Error('unsupported archive format; extract the archive into a directory of the same name next to it');
    const directory = join(this.directories.scratch, String(this.unpacked++));
    const allowance = place.allowance ?? (await Allowance.of(place.file));
    try {
      await unpack(place.file, directory, allowance);
    } catch (error) {
      if (error instanceof PeersterError || (error as NodeJS.ErrnoException).syscall !== undefined) throw error; // as on a full disk
      return [withProblem(place, `cannot extract ${basename(place.path)}: ${(error as Error).message}`)];
    }
    return this.search({ ...place, file: directory, depth: place.depth + 1, allowance });
  }

  private async searchDirectory(place: Place): Promise<readonly Submission[]> {
    const { path, file, isClass } = place;
    const names = this.withoutOthers(place, listDirectory(file));
    // No path leads to a directory whose name is not in UTF-8.
    const holders = names.filter(
      (name) => isArchive(name) || isDirectory(join(file, name)) || !existsSync(join(file, name)),
    );
    if (isClass && (holders.length > 1 || names.some(isNamedByPlatform))) {
      const found = await this.searchClass(place, names, holders);
      const isOne =
        holders.some((name) => CLIENT_NAME.test(name)) && isNodeWithClient(found.map(({ directory }) => directory));
      return isOne ? (await this.choose(found)).map((each) => ({ ...each, name: place.name })) : found;
    }
    const studentOf = studentsIn(place);
    const found: Submission[] = [];
    for (const name of holders) {
      const whose = holders.length > 1 ? `${place.name}/${studentOf(stemOf(name))}` : place.name;
      found.push(...(await this.search(placeIn(place, name, whose))));
    }
    if (found.every(({ directory, isGraderFailure = false }) => directory === undefined && !isGraderFailure)) {
      if (hasParts(file, names)) return [{ name: place.name, path, directory: file, problem: undefined }];
      if (found.length !== 1) return [withProblem(place, describeContent(names))];
    }
    const chosen = await this.choose(found, true);
    return chosen.length === 1 ? [{ ...(chosen[0] as Submission), name: place.name }] : chosen;
  }

  /** Each directory and archive is a student's, or a group of them. */
  private async searchClass(
    place: Place,
    names: readonly string[],
    holders: readonly string[],
  ): Promise<readonly Submission[]> {
    const studentOf = studentsIn(place);
    const idsInCanvas = new Map<Submission, string | undefined>();
    for (const name of names) {
      if (holders.includes(name) || isNamedByPlatform(name)) {
        const found = await this.search({
          ...placeIn(place, name, studentOf(stemOf(name))),
          isClass: false,
          allowance: undefined,
        });
        for (const each of found) idsInCanvas.set(each, CANVAS.exec(name)?.groups?.['participant']);
      } else this.skipped.push({ path: join(place.path, name), reason: 'not a directory or an archive' });
    }
    return this.joinParticipants([...idsInCanvas.keys()], (each) => idsInCanvas.get(each));
  }

  /**
   * The submissions among the things that lie together: each program with a node, and to a single one belongs the client that lies apart from it, with all other
   * programs. Where no node is to be seen, every program; where there is none, one thing without. `isGroup`: several nodes may be those of several students, of
   * whom nobody is left out.
   */
  private async choose(found: readonly Submission[], isGroup = false): Promise<readonly Submission[]> {
    if (found.length === 1) return found;
    const programs = found.filter(({ directory }) => directory !== undefined);
    const nodes = programs.filter((each) => findSource(each.directory, isNode));
    const unread = found.filter(({ isGraderFailure }) => isGraderFailure);
    const kept = [nodes, programs, unread.slice(0, 1), found.slice(0, 1)].find(({ length }) => length > 0) ?? [];
    if (isGroup && kept.length > 1) return found;
    const [node] = kept as [Submission];
    const isApart = isNodeWithClient(programs.map(({ directory }) => directory));
    const parts = isApart ? programs : kept;
    for (const each of found)
      if (!parts.includes(each))
        this.skipped.push({
          path: each.path,
          reason: each.problem ?? 'contains no node program, but another part of the submission does',
        });
    if (!isApart) return kept;
    const directory = join(this.directories.scratch, String(this.unpacked++));
    for (const [at, part] of parts.entries()) {
      const name = stemOf(basename(part.path));
      const isTaken = existsSync(join(directory, name)); // as where each archive has a directory Peerster
      await copyDirectory(part.directory as string, join(directory, isTaken ? String(at) : '', name));
    }
    return [{ ...node, directory }];
  }

  private withoutOthers({ path, file }: Place, names: readonly string[]): readonly string[] {
    return names.filter((name) => {
      if (join(file, name) === this.directories.except) return false;
      const reason = reasonToLeaveOut(join(file, name));
      if (reason !== undefined) this.skipped.push({ path: join(path, name), reason });
      return reason === undefined;
    });
  }
}

/** Why a file or directory is nobody's submission, whatever it has; undefined: it may be one. */
function reasonToLeaveOut(file: string): string | undefined {
  const kindOf = (path: string) => lstatSync(path, { throwIfNoEntry: false });
  // It may lead to the program of another student, or around in a circle.
  if (kindOf(file)?.isSymbolicLink()) return 'symbolic links are not followed; pass the target path instead';
  if (isArchive(file) && kindOf(stemOf(file))?.isDirectory())
    return 'already extracted into a directory of the same name';
  return ['results', 'grades.csv'].every((name) => existsSync(join(file, name)))
    ? 'contains grades from an earlier run'
    : undefined;
}

function placeIn(place: Place, child: string, name: string): Place {
  return { ...place, path: join(place.path, child), file: join(place.file, child), name, depth: place.depth + 1 };
}

function withProblem({ name, path }: Pick<Place, 'name' | 'path'>, problem: string): Submission {
  return { name, path, directory: undefined, problem };
}

function withOwnFailure(place: Pick<Place, 'name' | 'path'>, error: unknown): Submission {
  return {
    ...withProblem(place, `cannot read ${basename(place.path)}: ${(error as Error).message}`),
    isGraderFailure: true,
  };
}

/** One of several programs of a student, with his name before its own, also where a platform has put them into no directory. */
function withFileName(each: Submission): Submission {
  const file = partsOf(each.path).find(isNamedByPlatform) ?? '';
  const own = stemOf(file).replace(MOODLE, '').replace(CANVAS, '');
  return own === '' || each.name.includes('/') ? each : { ...each, name: `${each.name}/${own}` };
}

/** Names that are listed of a directory without a program. */
const LISTED = 3;

function describeContent(names: readonly string[]): string {
  if (names.length === 0) return 'no program found: the directory is empty or contains only symbolic links';
  const more = names.length > LISTED ? `, and ${names.length - LISTED} more` : '';
  return `no program found, only ${names.slice(0, LISTED).join(', ')}${more}`;
}

/** The same submissions with names that tell them apart, as people type them: where several have the same, each gets as much of its path as it takes. */
function withUniqueNames(found: readonly Submission[]): readonly Submission[] {
  const submissions = found.map((each) => ({ ...each, name: each.name.normalize('NFC') })); // macOS takes letters and accents apart
  const byName = new Map<string, Submission[]>();
  for (const each of submissions) byName.set(each.name, [...(byName.get(each.name) ?? []), each]);
  return submissions.map((each) => {
    const others = byName.get(each.name) as Submission[];
    return others.length === 1 ? each : { ...each, name: shortestPath(each, others) };
  });
}

/** The last parts of a path by which it differs from all others. */
function shortestPath({ path }: Submission, others: readonly Submission[]): string {
  const parts = partsOf(path);
  for (let count = 2; count < parts.length; count++) {
    const endOf = (each: string) => partsOf(each).slice(-count).join('/');
    if (others.filter((other) => endOf(other.path) === endOf(path)).length === 1) return endOf(path);
  }
  return parts.join('/');
}

function partsOf(path: string): readonly string[] {
  return path.split(/[/\\]/).filter((part) => part !== '' && part !== '.' && part !== '..');
}

/** What only a program has: the directories in it are its parts, whatever they have themselves. */
const OWN_FILES =
  /^(client|go\.mod|cmakelists\.txt|cargo\.toml|pom\.xml|build\.(gradle|gradle\.kts|sbt|zig)|mix\.exs)$/i;
/** How students name the directory or archive of a client, and nobody that of a student: beside a node it shows that both are one submission. */
const CLIENT_NAME = /^[a-z_-]*cli(ent)?(?![a-z])/i;
/** Files that say how a program is built, but that may also lie beside the submissions of a class. */
const BUILD_FILES = /^((gnu)?makefile|dockerfile|package\.json|pyproject\.toml|requirements\.txt)$/i;

const SOURCE = /\.(go|py|rs|java|kt|scala|js|mjs|cjs|ts|c|cc|cpp|cxx|h|hpp|cs|hs|ml|ex|exs|erl|rb|swift|zig)$/i;

/** Directories in which programs keep their parts. */
const PARTS = ['client', 'src', 'cmd'];

/** What Gradescope puts beside the directories `submission_4711` of an export. */
const GRADESCOPE_FILE = 'submission_metadata.yml';

/** What systems, editors and platforms leave in directories and archives. */
const LITTER = new RegExp(String.raw`^(\..*|__MACOSX|Thumbs\.db|desktop\.ini|~\$.*|${GRADESCOPE_FILE})$`, 'i');

/** The names in a directory, in the order of the alphabet, without what no person has put there. */
function listDirectory(directory: string): readonly string[] {
  return readdirSync(directory)
    .filter((name) => !LITTER.test(name))
    .toSorted((a, b) => a.localeCompare(b, 'en', { numeric: true }));
}

/** What lies beside all parts of a project. */
const PROJECT_FILES = /^(package\.json|pyproject\.toml|requirements\.txt)$/i;

/**
 * Whether a directory is one program, and not a directory of programs. A script or Makefile that a teacher keeps beside the submissions makes no program of them: in a
 * class each archive may be one, elsewhere only what has a node, and there a node or the file of a project joins what lies beside it.
 */
function isProgramDirectory(directory: string, isClass: boolean): boolean {
  const names = listDirectory(directory);
  if (names.some((name) => OWN_FILES.test(name))) return true;
  if (!hasParts(directory, names)) return false;
  const isProgram = (text: string, path: string) =>
    (isNode(text) && !isTest(path)) ||
    (isClass && (isArchive(path) || path.split('/').some((part) => OWN_FILES.test(part))));
  const mayHoldOne = (name: string) =>
    isDirectory(join(directory, name)) ? findSource(join(directory, name), isProgram) : isClass && isArchive(name);
  const isProject =
    !isClass &&
    findSource(directory, (text, path) => !path.includes('/') && (PROJECT_FILES.test(path) || isNode(text)));
  if (!isProject && names.filter((name) => !PARTS.includes(name) && !isTest(`${name}/`) && mayHoldOne(name)).length > 1)
    return false;
  return (
    findSource(directory, isNode) !== undefined || findSource(directory, (_, path) => isArchive(path)) === undefined
  );
}

/** Whether directories are one program: a node, and its client apart from it. */
function isNodeWithClient(directories: readonly (string | undefined)[]): boolean {
  const [node, ...others] = directories.filter((each) => findSource(each, isNode));
  return node !== undefined && others.length === 0 && !findClient(node) && directories.some(findClient);
}

/** The source of a client in any language; undefined: a directory has none. */
export function findClient(directory: string | undefined): string | undefined {
  return findSource(directory, (text, path) => isClient(text) && !isTest(path));
}

/** A source in a directory that is wanted, or another file by its path. What cannot be read may be anything. */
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

function hasParts(directory: string, names: readonly string[]): boolean {
  return names.some((name) => BUILD_FILES.test(name) || isPart(directory, name));
}

function isPart(directory: string, name: string): boolean {
  const path = join(directory, name);
  if (isDirectory(path)) return PARTS.includes(name);
  return !isNamedByPlatform(name) && (SOURCE.test(name) || (!name.includes('.') && isExecutable(path)));
}

/** Whether a file begins as a script or a program of Linux does. Archives lose the permission to execute it. */
function isExecutable(path: string): boolean {
  if (statSync(path, { throwIfNoEntry: false })?.isFile() !== true) return false;
  const start = startOf(path);
  return start.startsWith('#!') || start === '\u007fELF';
}

/** `Ann Lee_4711_assignsubmission_file_`, also as the beginning of a file's name. */
const MOODLE = /^(?<student>.+?)_(?<participant>\d+)_assignsubmission_[a-z]+_?/;
/** `leeann_LATE_4711_9876_project.zip`. */
const CANVAS = /^(?<student>[^_]+)_(?:LATE_)?(?<participant>\d+)_\d+_(?=.)/;
/** A directory of `gh classroom clone student-repos`, with repositories named `ASSIGNMENT-USER`. */
const CLASSROOM = /^(?<assignment>.+)-submissions$/;

/** Whether a learning platform has named a file or directory after its student. */
function isNamedByPlatform(name: string): boolean {
  return MOODLE.test(name) || CANVAS.test(name);
}

/** Returns whose submission a file or directory in this one is, by its name. Of a name that no platform gave, it is the name itself. */
function studentsIn({ path, file }: Pick<Place, 'path' | 'file'>): (name: string) => string {
  const submitters = readSubmitters(join(file, GRADESCOPE_FILE));
  const assignment = CLASSROOM.exec(stemOf(basename(resolve(path))))?.groups?.['assignment'];
  return (name) => {
    // Each repository of GitHub Classroom begins with the name of the assignment.
    if (assignment !== undefined && name.startsWith(`${assignment}-`)) return name.slice(assignment.length + 1) || name;
    return submitters.get(name) ?? (MOODLE.exec(name) ?? CANVAS.exec(name))?.groups?.['student'] ?? name;
  };
}

/** The id by which Moodle knows whose submission it is; undefined: it is not from there. */
export function participantOf({ path }: Submission): string | undefined {
  return partsOf(path).flatMap((part) => MOODLE.exec(part)?.groups?.['participant'] ?? [])[0];
}

interface GradescopeSubmission {
  readonly ':submitters'?: readonly { readonly ':name'?: unknown }[];
}

/** The submitters of each directory, those of a group with commas. Empty where there is no such file, or another one of its name. */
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

/** What one student or group has handed in. */
export interface Submission {
  /** The student or group, as reports name them. No two of a class have the same. */
  readonly name: string;
  /** Where it was found, as the teacher names it; in an archive with the path there. */
  readonly path: string;
  /** The directory with its program; undefined: there is none. */
  readonly directory: string | undefined;
  /** Why there is none. */
  readonly problem: string | undefined;
  /** Only this machine or program cannot read it: there is no grade. */
  readonly isGraderFailure?: boolean;
}

/** A file or directory that is no submission. */
interface SkippedFile {
  readonly path: string;
  readonly reason: string;
}

/** All that was found in the directories of a class. */
export interface ClassSubmissions {
  readonly submissions: readonly Submission[];
  readonly skipped: readonly SkippedFile[];
}
