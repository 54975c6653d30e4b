// A read-only view of a submission's files, with helpers for relative paths. The empty string denotes the root
// directory.

/** The files of a submission. Paths are relative and use `/` as the separator. */
export interface SourceTree {
  /** The paths of all files, in sorted order. */
  readonly paths: readonly string[];
  /** Returns the contents of a file. Binary files are decoded as Latin-1. */
  readonly read: (path: string) => string;
}

/** A source file, or a directory with the concatenated contents of its source files. */
export interface Source {
  readonly path: string;
  readonly text: string;
}

/** Reads the files whose paths satisfy `isWanted`. */
export function readMatchingSources(tree: SourceTree, isWanted: (path: string) => boolean): readonly Source[] {
  return tree.paths.filter(isWanted).map((path) => ({ path, text: tree.read(path) }));
}

/** Returns the parent directory of a path, or an empty string for the root directory. */
export function directoryOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf('/')));
}

export function nameOf(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}

export function joinPath(...parts: readonly string[]): string {
  return parts.filter((part) => part !== '' && part !== '.').join('/');
}

/** Whether `path` equals `directory` or is located inside it. */
export function isInside(path: string, directory: string): boolean {
  return directory === '' || path === directory || path.startsWith(`${directory}/`);
}

/** Returns `path` relative to `directory`, which must contain it. */
export function pathRelativeTo(directory: string, path: string): string {
  return directory === '' ? path : path.slice(directory.length + 1);
}

export function pathDepth(path: string): number {
  return path === '' ? 0 : path.split('/').length;
}

/** Returns the deepest directory that contains all the given directories. */
export function commonDirectory(directories: readonly string[]): string {
  const [first = '', ...others] = directories;
  let common = first;
  while (!others.every((directory) => isInside(directory, common))) common = directoryOf(common);
  return common;
}

/**
 * Returns the nearest ancestor directory of `path` that contains one of the named files, or undefined if there is none.
 */
export function findDirectoryWith(names: readonly string[], tree: SourceTree, path: string): string | undefined {
  for (let directory = directoryOf(path); ; directory = directoryOf(directory)) {
    if (names.some((name) => tree.paths.includes(joinPath(directory, name)))) return directory;
    if (directory === '') return undefined;
  }
}

/** Time limit for parsing one program's files, in milliseconds. Real programs take well under a second. */
export const INSPECTION_TIMEOUT_MS = 10_000;
