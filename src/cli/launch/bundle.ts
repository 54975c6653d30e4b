// Loads the program bundle with its V8 code cache. See docs/design/start-up.md.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename } from 'node:path';
import { Script } from 'node:vm';
import type { main } from '../main.js';

export interface LoadedBundle {
  readonly main: typeof main;
  /** Serializes the code that V8 has compiled so far. */
  createCodeCache(): Buffer;
}

/**
 * Returns the path of a bundle's code cache. The file name includes the Node.js version. Two Node.js versions can share
 * a V8 version, and V8 crashes if one of them loads a cache that the other created. The name also includes
 * the platform, because the packages carry the cache to other machines and a cache is not portable.
 */
export function codeCachePath(bundlePath: string): string {
  return `${bundlePath}.${process.version}-${process.platform}-${process.arch}.cache`;
}

/** Evaluates the bundle as a CommonJS module. If there is no matching code cache, loading still works but is slower. */
export function loadBundle(path: string): LoadedBundle {
  const cachedData = readCodeCache(path);
  // The wrapper has its own line so that positions in stack traces match the file.
  const script = new Script(`(function (require, module, exports) {\n${readFileSync(path, 'utf8')}\n})`, {
    // V8 restores the name from the code cache, so the name must not depend on where the program is installed.
    filename: basename(path),
    lineOffset: -1,
    ...(cachedData !== undefined && { cachedData }),
  });
  const bundle = { exports: {} as { main: typeof main } };
  script.runInThisContext()(createRequire(path), bundle, bundle.exports);
  return { main: bundle.exports.main, createCodeCache: () => script.createCachedData() };
}

function readCodeCache(bundlePath: string): Buffer | undefined {
  try {
    return readFileSync(codeCachePath(bundlePath));
  } catch {
    return undefined;
  }
}
