import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { aroundAll, beforeEach, onTestFinished } from 'vitest';

interface TestDirectory {
  readonly path: string;
  /** Writes a file, creating parent directories as needed, and returns its path. */
  readonly write: (name: string, content: string | Uint8Array) => string;
}

/**
 * Creates a temporary directory for the current file or suite. The directory is removed after all teardown hooks of that
 * file or suite, because those hooks may stop processes that still write to it.
 */
export function makeTestDirectory(): TestDirectory {
  const directory = realpathSync(mkdtempSync(join(tmpdir(), 'peerster-test-')));
  aroundAll((runSuite) => runSuite().finally(() => rmSync(directory, { recursive: true, force: true })));
  const write = (name: string, content: string | Uint8Array): string => {
    const path = join(directory, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, content);
    return path;
  };
  return { path: directory, write };
}

/**
 * Creates a temporary directory before each test and passes it to `use`. The directory is removed after the `afterEach`
 * hooks.
 */
export function directoryForEachTest(use: (path: string) => void): void {
  beforeEach(() => use(newDirectory()));
}

/** Creates a temporary directory that is removed when the current test finishes. */
export function newDirectory(): string {
  const directory = realpathSync(mkdtempSync(join(tmpdir(), 'peerster-test-')));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}
