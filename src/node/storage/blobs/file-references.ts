// Tracks which blocks a node's files use, so that deleting one file does not have to read the others.
//
// Files can have blocks in common, so the store counts the references from complete files to each block. The counts are
// only in memory, and are rebuilt at startup. An unfinished file is not counted, because the stored part of its hash tree
// can still grow. Each collection walks the unfinished files instead.

import type { LocalFile } from '../../../core/files/catalog.js';
import { walkHashTree } from './walk.js';

/** The store that keeps the reference counts. */
export interface ReferenceCounter {
  addReferences(hash: string, count: 1 | -1): void;
}

/** Follows the changes to a node's catalog, and applies them to the reference counts of a store. */
export class FileReferences {
  private readonly byName = new Map<string, readonly LocalFile[]>();
  private readonly unfinished = new Set<LocalFile>();
  /** Number of complete files with each metahash. */
  private readonly copies = new Map<string, number>();
  /** The metahashes whose references the store's counts include. */
  private readonly counted = new Set<string>();
  /** The metahashes that may have to be added to `counted` or removed from it. */
  private readonly changed = new Set<string>();

  constructor(files: Iterable<LocalFile>) {
    for (const file of files) this.record(file.name, [...(this.byName.get(file.name) ?? []), file]);
  }

  /** Replaces the files that have a name. */
  record(name: string, files: readonly LocalFile[]): void {
    for (const file of this.byName.get(name) ?? []) if (!this.unfinished.delete(file)) this.addCopies(file, -1);
    for (const file of files) {
      if (file.isComplete) this.addCopies(file, 1);
      else this.unfinished.add(file);
    }
    if (files.length === 0) this.byName.delete(name);
    else this.byName.set(name, files);
  }

  /**
   * Brings the counts up to date, including the changes that are recorded meanwhile. Yields and expects blocks like
   * `walkHashTree`. If the update does not finish, the caller must clear the counts and call `forgetCounts`.
   */
  *update(counter: ReferenceCounter): Generator<string, void, Uint8Array | undefined> {
    for (const metahash of this.changed) {
      this.changed.delete(metahash);
      const isUsed = this.copies.has(metahash);
      if (isUsed === this.counted.has(metahash)) continue;
      if (isUsed) this.counted.add(metahash);
      else this.counted.delete(metahash);
      yield* visitBlocks(metahash, (hash) => counter.addReferences(hash, isUsed ? 1 : -1));
    }
  }

  /** Makes the next update count all files again. */
  forgetCounts(): void {
    this.counted.clear();
    for (const metahash of this.copies.keys()) this.changed.add(metahash);
  }

  isCounted(metahash: string): boolean {
    return this.counted.has(metahash);
  }

  /** Returns the metahashes that a collection must walk: those of `others` and of all files, unless they are counted. */
  listUncounted(others: Iterable<string>): Set<string> {
    const added = [...this.changed].filter((metahash) => this.copies.has(metahash));
    const all = [...Array.from(this.unfinished, ({ metahash }) => metahash), ...added, ...others];
    return new Set(all.filter((metahash) => !this.counted.has(metahash)));
  }

  private addCopies({ metahash }: LocalFile, count: 1 | -1): void {
    const copies = (this.copies.get(metahash) ?? 0) + count;
    if (copies === 0) this.copies.delete(metahash);
    else this.copies.set(metahash, copies);
    this.changed.add(metahash);
  }
}

/** Calls `visit` for every chunk, metafile and tree block of a file. Yields and expects blocks like `walkHashTree`. */
export function* visitBlocks(
  metahash: string,
  visit: (hash: string) => void,
): Generator<string, void, Uint8Array | undefined> {
  const walk = walkHashTree(metahash, visit);
  for (let step = walk.next(); step.done !== true; step = walk.next(yield step.value)) visit(step.value);
}
