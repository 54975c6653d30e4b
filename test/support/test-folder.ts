import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeEach, onTestFinished } from 'vitest';

interface TestFolder {
  readonly path: string;
  /** Writes a file, with the folders around it, and returns its path. */
  readonly write: (name: string, content: string | Uint8Array) => string;
}

/** A folder for the tests of a file, which is removed after the last one. */
export function makeTestFolder(): TestFolder {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'peerster-test-')));
  afterAll(() => rmSync(folder, { recursive: true, force: true }));
  const write = (name: string, content: string | Uint8Array): string => {
    const path = join(folder, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, content);
    return path;
  };
  return { path: folder, write };
}

/** Gives each test a new folder, which is removed after all else has ended with the test. */
export function folderForEachTest(use: (path: string) => void): void {
  beforeEach(() => use(newFolder()));
}

/** A new folder for the test that asks for it. */
export function newFolder(): string {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'peerster-test-')));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}
