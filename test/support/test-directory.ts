import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeEach, onTestFinished } from 'vitest';

interface TestDirectory {
  readonly path: string;
  /** Writes a file, with the directories around it, and returns its path. */
  readonly write: (name: string, content: string | Uint8Array) => string;
}

/** A directory for the tests of a file, which is removed after the last one. */
export function makeTestDirectory(): TestDirectory {
  const directory = realpathSync(mkdtempSync(join(tmpdir(), 'peerster-test-')));
  afterAll(() => rmSync(directory, { recursive: true, force: true }));
  const write = (name: string, content: string | Uint8Array): string => {
    const path = join(directory, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, content);
    return path;
  };
  return { path: directory, write };
}

/** Gives each test a new directory, which is removed after all else has ended with the test. */
export function directoryForEachTest(use: (path: string) => void): void {
  beforeEach(() => use(newDirectory()));
}

/** A new directory for the test that asks for it. */
export function newDirectory(): string {
  const directory = realpathSync(mkdtempSync(join(tmpdir(), 'peerster-test-')));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}
