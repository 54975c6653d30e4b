// Heuristics that distinguish one program from a directory of programs, and programs from other files.
import { existsSync, lstatSync, readdirSync, type Stats } from 'node:fs';
import { join } from 'node:path';
import { type BoundedSourceTree, inspectSourceTree } from '../../testbed/builds/build-program.js';
import { definesClientFlags, definesNodeFlags } from '../../testbed/builds/recipes/course-programs.js';
import { isTestFile } from '../../testbed/builds/recipes/script-recipes.js';
import { INSPECTION_TIMEOUT_MS } from '../../testbed/builds/recipes/source-tree.js';
import { GRADESCOPE_FILE, parseUploadName } from './platforms.js';
import { hasArchiveExtension, isArchive, readMagicBytes, stripArchiveExtension } from './unpack.js';

/**
 * Names of files and directories that mark the root of a program. All subdirectories of that root belong to the
 * program.
 */
const PROGRAM_ROOT_MARKERS =
  /^(client|go\.mod|cmakelists\.txt|cargo\.toml|pom\.xml|build\.(gradle|gradle\.kts|sbt|zig)|mix\.exs)$/i;
/**
 * Matches build files. These usually indicate a program, but an instructor may also keep them next to the submissions.
 */
const BUILD_FILES = /^((gnu)?makefile|dockerfile|package\.json|pyproject\.toml|requirements\.txt)$/i;

const SOURCE = /\.(go|py|rs|java|kt|scala|js|mjs|cjs|ts|c|cc|cpp|cxx|h|hpp|cs|hs|ml|ex|exs|erl|rb|swift|zig)$/i;

/** Matches files that are certainly not programs. */
export const DOCUMENT = /(\.(pdf|txt|md|docx?|odt|rtf|html?|png|jpe?g)|readme|license)$/i;

/** Matches the spreadsheets and slides that instructors keep next to the submissions. */
const OFFICE_FILE = /\.([ct]sv|xls[xm]?|od[sp]|numbers|pptx?)$/i;

/** Conventional names of the source directories in a program. */
const SOURCE_DIRECTORIES = ['src', 'cmd'];

/** Matches hidden files and the metadata that operating systems, editors and learning platforms create. */
const IGNORED_NAMES = new RegExp(String.raw`^(\..*|__MACOSX|Thumbs\.db|desktop\.ini|~\$.*|${GRADESCOPE_FILE})$`, 'i');

export function isMetadata(name: string): boolean {
  // A student's name can start with a dot. The prefix `._` marks the metadata that macOS stores for another file.
  return IGNORED_NAMES.test(name) && (name.startsWith('._') || !(hasArchiveExtension(name) || parseUploadName(name)));
}

/** Returns the entries of a directory in natural sort order, without hidden and metadata files. */
export function listDirectory(directory: string): readonly string[] {
  return readdirSync(directory)
    .filter((name) => !isMetadata(name))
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
export function isProgramDirectory(directory: string, isClass: boolean, scanner: SourceScanner): boolean {
  const names = listDirectory(directory);
  const markers = names.filter((name) => PROGRAM_ROOT_MARKERS.test(name));
  if (markers.some((name) => !isDirectory(join(directory, name)))) return true;
  const hasOwnFile = (isWanted: (text: string, path: string) => boolean) =>
    scanner.find(directory, isWanted, { isRecursive: false }) !== undefined;
  if (markers.length > 0) {
    // A student can be named `client`. That directory then has a node, or is one of several students in a class.
    const hasNode = (name: string) =>
      isDirectory(join(directory, name))
        ? !isTestFile(`${name}/`) && scanner.find(join(directory, name), definesNodeFlags)
        : isClass && isArchive(join(directory, name));
    const mayBeStudent = markers.some(hasNode) || (isClass && !hasOwnFile(definesNodeFlags));
    return !mayBeStudent || names.filter(hasNode).length < 2;
  }
  if (!hasProgramFiles(directory, names)) return false;
  const isProgram = (text: string, path: string) =>
    (definesNodeFlags(text) && !isTestFile(path)) ||
    (isClass && (hasArchiveExtension(path) || path.split('/').some((part) => PROGRAM_ROOT_MARKERS.test(part))));
  const mayContainProgram = (name: string) =>
    isDirectory(join(directory, name))
      ? scanner.find(join(directory, name), isProgram)
      : isClass && isArchive(join(directory, name));
  const isProject = !isClass && hasOwnFile((text, path) => PROJECT_FILES.test(path) || definesNodeFlags(text));
  if (
    !isProject &&
    names.filter((name) => !SOURCE_DIRECTORIES.includes(name) && !isTestFile(`${name}/`) && mayContainProgram(name))
      .length > 1
  )
    return false;
  return (
    scanner.find(directory, definesNodeFlags) !== undefined ||
    scanner.find(directory, (_, path) => hasArchiveExtension(path)) === undefined
  );
}

/**
 * Returns the relative path of a client's source file in any language, or undefined if the directory contains no
 * client.
 */
export function findClient(directory: string | undefined, scanner = new SourceScanner()): string | undefined {
  return scanner.find(directory, (text, path) => definesClientFlags(text) && !isTestFile(path));
}

/** Searches source code. All searches share one time limit, so that many slow directories cannot stall the grader. */
export class SourceScanner {
  constructor(private remainingMs = INSPECTION_TIMEOUT_MS) {}

  /**
   * Returns the relative path of the first file that satisfies `isWanted`. The predicate receives empty contents for
   * files that are not source code. Returns '.' if the directory is unreadable, the time is up or a limit ended the
   * search, because the directory may contain a match.
   */
  find(
    directory: string | undefined,
    isWanted: (text: string, path: string) => boolean,
    { isRecursive = true } = {},
  ): string | undefined {
    if (directory === undefined) return undefined;
    try {
      return this.inspect(directory, (tree) => {
        const paths = tree.paths.filter((path) => isRecursive || !path.includes('/'));
        const match = paths.find((path) => isWanted(SOURCE.test(path) ? tree.read(path) : '', path));
        // The top level is listed first, so it is complete even in a class that exceeds the limit on files.
        return match ?? (isRecursive && tree.omission !== undefined ? '.' : undefined);
      });
    } catch {
      return '.';
    }
  }

  /** Calls `inspectSourceTree` with the remaining time. */
  inspect<T>(directory: string, inspect: (tree: BoundedSourceTree) => T): T {
    if (this.remainingMs <= 0) throw new Error('no time is left');
    const startedAt = performance.now();
    try {
      return inspectSourceTree(directory, inspect, Math.ceil(this.remainingMs));
    } finally {
      this.remainingMs -= performance.now() - startedAt;
    }
  }
}

export function hasProgramFiles(directory: string, names: readonly string[]): boolean {
  return names.some((name) => BUILD_FILES.test(name) || isProgramEntry(directory, name));
}

function isProgramEntry(directory: string, name: string): boolean {
  const path = join(directory, name);
  if (isDirectory(path)) return SOURCE_DIRECTORIES.includes(name);
  return !parseUploadName(name) && (SOURCE.test(name) || (!name.includes('.') && isExecutable(path)));
}

/**
 * Returns whether a file starts with a shebang or the ELF magic number. The file mode is ignored because archives often
 * lose the execute permission.
 */
function isExecutable(path: string): boolean {
  const start = readMagicBytes(path);
  return start.startsWith('#!') || start.startsWith('\u007fELF');
}

/**
 * Returns the reason to skip a file or directory regardless of its contents, or undefined if it may be a submission.
 */
export function getSkipReason(file: string, scanner: SourceScanner): string | undefined {
  // A symbolic link could point to another student's program or form a cycle.
  if (tryLstat(file)?.isSymbolicLink()) return 'symbolic links are not followed; pass the target path instead';
  const twin = stripArchiveExtension(file);
  if (twin !== file && isDirectory(twin) && scanner.find(twin, (_, path) => !DOCUMENT.test(path)))
    return 'already extracted into a directory of the same name';
  const hasGrades = ['results', 'grades.csv'].every((name) => existsSync(join(file, name)));
  return hasGrades && !scanner.find(file, definesNodeFlags) ? 'contains grades from an earlier run' : undefined;
}

/** Returns the status of an entry without following a symbolic link, or undefined if the entry is inaccessible. */
export function tryLstat(path: string): Stats | undefined {
  try {
    return lstatSync(path);
  } catch {
    return undefined;
  }
}

function isDirectory(path: string): boolean {
  return tryLstat(path)?.isDirectory() === true;
}

/**
 * Returns whether a file in a class directory may be a submission in an unknown format, such as a disk image. Text
 * files, documents and executables are assumed to be the instructor's.
 */
export function isUnknownBinary(file: string): boolean {
  const isBinary = Buffer.from(readMagicBytes(file), 'latin1').some((byte) => byte < '\t'.charCodeAt(0));
  return isBinary && !DOCUMENT.test(file) && !OFFICE_FILE.test(file) && !isExecutable(file);
}

/** Returns whether an entry is a directory or an archive. */
export function isContainer(file: string): boolean {
  // `existsSync` cannot find a name that is not valid UTF-8. Such an entry may be a student's directory.
  return isArchive(file) || isDirectory(file) || !existsSync(file);
}
