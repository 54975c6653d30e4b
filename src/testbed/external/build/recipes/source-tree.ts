/** The files of a handed-in program. Paths are relative, with `/`. */
export interface SourceTree {
  /** Sorted. */
  readonly paths: readonly string[];
  /** The text of a file; of a binary one, its bytes as Latin-1. */
  readonly read: (path: string) => string;
}

/** A file, or a directory with the texts of its files. */
export interface Source {
  readonly path: string;
  readonly text: string;
}

/** The files whose paths are wanted. */
export function sourcesIn(tree: SourceTree, isWanted: (path: string) => boolean): readonly Source[] {
  return tree.paths.filter(isWanted).map((path) => ({ path, text: tree.read(path) }));
}

/** The directory of a file or directory; empty: the root. */
export function directoryOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf('/')));
}

export function nameOf(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}

export function joinPath(...parts: readonly string[]): string {
  return parts.filter((part) => part !== '' && part !== '.').join('/');
}

/** Whether `path` is `directory` or lies in it. */
export function isInside(path: string, directory: string): boolean {
  return directory === '' || path === directory || path.startsWith(`${directory}/`);
}

/** The path as seen from a directory around it. */
export function pathFrom(directory: string, path: string): string {
  return directory === '' ? path : path.slice(directory.length + 1);
}

export function depthOf(path: string): number {
  return path === '' ? 0 : path.split('/').length;
}

/** The deepest directory around all of them. */
export function commonDirectory(directories: readonly string[]): string {
  const [first = '', ...others] = directories;
  let common = first;
  while (!others.every((directory) => isInside(directory, common))) common = directoryOf(common);
  return common;
}

/** The innermost directory around a file that has a file of one of these names; undefined: there is none. */
export function findDirectoryWith(names: readonly string[], tree: SourceTree, path: string): string | undefined {
  for (let directory = directoryOf(path); ; directory = directoryOf(directory)) {
    if (names.some((name) => tree.paths.includes(joinPath(directory, name)))) return directory;
    if (directory === '') return undefined;
  }
}
