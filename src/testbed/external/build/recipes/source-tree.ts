/** The files of a handed-in program. Paths are relative, with `/`. */
export interface SourceTree {
  /** Sorted. */
  readonly paths: readonly string[];
  /** The text of a file; of a binary one, its bytes as Latin-1. */
  readonly read: (path: string) => string;
}

/** A file, or a folder with the texts of its files. */
export interface Source {
  readonly path: string;
  readonly text: string;
}

/** The files whose paths are wanted. */
export function sourcesIn(tree: SourceTree, isWanted: (path: string) => boolean): readonly Source[] {
  return tree.paths.filter(isWanted).map((path) => ({ path, text: tree.read(path) }));
}

/** The folder of a file or folder; empty: the root. */
export function folderOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf('/')));
}

export function nameOf(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}

export function joinPath(...parts: readonly string[]): string {
  return parts.filter((part) => part !== '' && part !== '.').join('/');
}

/** Whether `path` is `folder` or lies in it. */
export function isInside(path: string, folder: string): boolean {
  return folder === '' || path === folder || path.startsWith(`${folder}/`);
}

/** The path as seen from a folder around it. */
export function pathFrom(folder: string, path: string): string {
  return folder === '' ? path : path.slice(folder.length + 1);
}

export function depthOf(path: string): number {
  return path === '' ? 0 : path.split('/').length;
}

/** The deepest folder around all of them. */
export function commonFolder(folders: readonly string[]): string {
  const [first = '', ...others] = folders;
  let common = first;
  while (!others.every((folder) => isInside(folder, common))) common = folderOf(common);
  return common;
}

/** The innermost folder around a file that has a file of one of these names; undefined: there is none. */
export function findFolderWith(names: readonly string[], tree: SourceTree, path: string): string | undefined {
  for (let folder = folderOf(path); ; folder = folderOf(folder)) {
    if (names.some((name) => tree.paths.includes(joinPath(folder, name)))) return folder;
    if (folder === '') return undefined;
  }
}
