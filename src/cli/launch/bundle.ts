// Runs a bundle with a V8 code cache, which is created on first use. See docs/design/start-up.md.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename } from 'node:path';
import { Script } from 'node:vm';
import type { Io } from '../io.js';
import type { main } from '../main.js';
import { CodeCache } from './code-cache.js';

/** Commands that call `Io.beforeReady`. They save their cache at that point, because they often end by SIGKILL. */
const SERVER_COMMANDS = new Set(['node', 'network serve']);
const HELP_FLAG = /^--?h(elp)?$/;

/** The function that wraps the code of a bundle, with the parameters of a CommonJS module. */
type BundleFunction = (require: NodeJS.Require, module: object, exports: object) => void;

/** Evaluates the bundle as a CommonJS module, runs a command line and returns its exit status. */
export function runBundle(path: string, argv: readonly string[], io: Io): Promise<number> {
  const requireFromBundle = createRequire(path);
  // With --enable-source-maps, Node.js maps the stack frames of modules, but not those of a `vm.Script`.
  const evaluate: BundleFunction = process.sourceMapsEnabled ? requireFromBundle(path) : loadWithCache(path, argv, io);
  const bundle = { exports: {} as { main: typeof main } };
  evaluate(requireFromBundle, bundle, bundle.exports);
  return bundle.exports.main(argv, io);
}

/** Compiles a bundle with the cache of a command. If the command has no usable cache, arranges for one to be saved. */
function loadWithCache(path: string, argv: readonly string[], io: Io): BundleFunction {
  const command = argv.slice(0, argv[0] === 'network' ? 2 : 1).join(' ');
  const onError = ({ message }: Error): void => {
    if (io.env.PEERSTER_DEBUG !== undefined) io.err(`peerster: cannot use the code cache: ${message}\n`);
  };
  const cache = new CodeCache(basename(path), command, onError);
  const ownData = cache.read();
  // If this command has no cache, use the cache of another command in the same bundle, which still avoids parsing the
  // bundle. A read-only container cannot save caches, and has only one cache per bundle.
  const script = compile(path, ownData ?? cache.readAny());
  if ((ownData === undefined || script.cachedDataRejected === true) && cache.isWritable()) {
    const save = (): void => cache.write(() => script.createCachedData());
    if (SERVER_COMMANDS.has(command)) io.beforeReady = save;
    // A run that prints help or fails may have compiled little of the command's code. Its cache would be of little use
    // to later runs, so it is not saved.
    else if (!argv.some((argument) => HELP_FLAG.test(argument))) onSuccessfulExit(save);
  }
  return script.runInThisContext();
}

function compile(path: string, cachedData: Buffer | undefined): Script {
  // A bundle is ASCII, so it can be read as Latin-1. That is faster than UTF-8, because Node.js neither decodes a large
  // Latin-1 string nor copies it into the JavaScript heap.
  return new Script(readFileSync(path, 'latin1'), {
    // V8 restores the name from the code cache, so the name must not depend on where the program is installed.
    filename: basename(path),
    ...(cachedData !== undefined && { cachedData }),
  });
}

function onSuccessfulExit(callback: () => void): void {
  process.once('exit', (status) => {
    if (status === 0) callback();
  });
}
