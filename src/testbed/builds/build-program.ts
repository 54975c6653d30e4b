// Builds an external program from its source directory.
//
// `applyRecipe` detects the build commands, `copyDirectory` copies the sources, and `runBuild` runs the commands under
// resource limits. In a sandbox, only the commands that fetch dependencies have network access. Sandboxed Go builds
// share a precompiled standard library, which is read-only so that one build cannot affect another.
import { isUtf8 } from 'node:buffer';
import { randomUUID } from 'node:crypto';
import { closeSync, constants, fstatSync, openSync, readdirSync, readSync } from 'node:fs';
import { chmod, cp, lstat, realpath, rm, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { runInNewContext } from 'node:vm';
import { invalidRequest, PeersterError } from '../../core/protocol/errors.js';
import { ensureDirectory } from '../../system/ensure-directory.js';
import { makeTemporaryDirectory } from '../../system/partial-files.js';
import { formatInputLimit, INPUT_LIMITS } from '../../text/input-limits.js';
import { type ExternalProgram, needsRecipe, type ProgramLimits } from '../scenario/programs/external-program.js';
import { programFailedError, type SupervisorClient } from '../supervisor/process-handle.js';
import { prepareSandbox, SANDBOX_PATHS, type Sandbox, sandboxOf } from '../supervisor/sandbox.js';
import { removeDirectory } from '../supervisor/supervisor.js';
import { queryTool } from '../supervisor/toolchains.js';
import { getFetchEnvironment, hideSecrets } from './fetch-environment.js';
import { findMirrorSettings } from './mirrors.js';
import { findRecipe } from './recipes/find-recipe.js';
import { type Recipe, SKIPPED_DIRECTORIES } from './recipes/recipe.js';
import { INSPECTION_TIMEOUT_MS, joinPath, type SourceTree } from './recipes/source-tree.js';

/**
 * Detects a recipe for a program that specifies only a directory, and fills in the program's commands.
 *
 * @param node The node command, if the program is being graded as a node. If set, a package that cannot be installed is
 *   an error.
 * @returns The completed program, human-readable steps that describe what was detected, and `Recipe.doubt`.
 * @throws PROGRAM_FAILED if no recipe matches, or INVALID_REQUEST if the directory cannot be read.
 */
export function applyRecipe(
  program: ExternalProgram,
  node?: string,
): { readonly program: ExternalProgram } & Pick<Recipe, 'steps' | 'doubt'> {
  const { directory, client, isInPlace, isSandboxed } = program;
  if (directory === undefined || !needsRecipe(program)) return { program, steps: [] };
  try {
    const keepsToolSettings = isInPlace && !isSandboxed;
    const options = { node, client, isInPlace, keepsToolSettings, allowMissingPackages: node === undefined };
    const recipe = inspectSourceTree(directory, (tree) => findRecipeWithinLimits(tree, options));
    const { directory: subdirectory, steps, doubt, ...commands } = recipe;
    return {
      program: { ...program, ...commands, client: client ?? commands.client, directory: join(directory, subdirectory) },
      steps,
      doubt,
    };
  } catch (error) {
    if (!(error instanceof PeersterError) || error.code !== 'PROGRAM_FAILED') throw error;
    throw new PeersterError('PROGRAM_FAILED', `${directory}: ${error.message}`, error.metadata);
  }
}

/** Calls `findRecipe`. If a limit hid a part of the files, a failure may be the fault of the detection. */
function findRecipeWithinLimits(tree: BoundedSourceTree, options: Parameters<typeof findRecipe>[1]): Recipe {
  try {
    const recipe = findRecipe(tree, options);
    const { omission } = tree;
    return omission === undefined ? recipe : { ...recipe, steps: [...recipe.steps, omission], doubt: omission };
  } catch (error) {
    if (tree.omission === undefined || !(error instanceof PeersterError)) throw error;
    const unclear = `${error.message.split('\n', 1)[0]} (${tree.omission})`;
    throw new PeersterError(error.code, unclear, { ...error.metadata, unclear });
  }
}

/** A source tree that omits the files and the contents beyond the limits on input. */
export interface BoundedSourceTree extends SourceTree {
  /** Describes the first limit that has been reached so far, if any. */
  readonly omission: string | undefined;
}

type OnLimit = (limit: keyof typeof INPUT_LIMITS, what: string) => void;

/**
 * Calls `inspect` with the files in a directory tree, which are read on demand. All parsing of a program's files goes
 * through this function, because a crafted text can keep a parser or a regular expression busy for hours.
 *
 * @throws INVALID_REQUEST if a directory cannot be read, or PROGRAM_FAILED after `timeoutMs`.
 */
export function inspectSourceTree<T>(
  root: string,
  inspect: (tree: BoundedSourceTree) => T,
  timeoutMs = INSPECTION_TIMEOUT_MS,
): T {
  try {
    // Only `node:vm` can interrupt a regular expression.
    return runInNewContext('run()', { run: () => inspect(readSourceTree(root)) }, { timeout: timeoutMs }) as T;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw error;
    const reason = `cannot analyze the files within ${timeoutMs / 1_000} s`;
    throw new PeersterError('PROGRAM_FAILED', reason, { unclear: reason, timedOut: 'yes' });
  }
}

function readSourceTree(root: string): BoundedSourceTree {
  let paths: readonly string[] | undefined;
  const texts = new Map<string, string>();
  let remainingBytes = INPUT_LIMITS.sourceTree.max;
  let omission: string | undefined;
  const onLimit: OnLimit = (limit, what) =>
    (omission ??= `Peerster read only the first ${formatInputLimit(limit)} of ${what}`);
  return {
    get omission() {
      return omission;
    },
    get paths() {
      return (paths ??= listFiles(root, onLimit));
    },
    read: (path) => {
      const known = texts.get(path);
      if (known !== undefined) return known;
      if (remainingBytes <= 0) onLimit('sourceTree', 'the files');
      const text = remainingBytes > 0 ? readText(join(root, path), onLimit) : '';
      remainingBytes -= text.length;
      texts.set(path, text);
      return text;
    },
  };
}

/**
 * Lists the regular files in a directory tree. Symbolic links are skipped because they could point outside the tree.
 * Hidden entries are skipped because they hold settings, metadata or an editor's copies instead of source code.
 */
function listFiles(root: string, onLimit: OnLimit): readonly string[] {
  const paths: string[] = [];
  const directories = [''];
  for (const directory of directories) {
    if (paths.length >= INPUT_LIMITS.sourceFiles.max) {
      onLimit('sourceFiles', 'the directory');
      break;
    }
    for (const entry of listDirectory(join(root, directory))) {
      const path = joinPath(directory, entry.name);
      // Invalid UTF-8 in a name is decoded to U+FFFD. A submission could add a symbolic link with the decoded name, and
      // opening the path would then follow that link out of the tree, for example to another student's source.
      if (entry.name.includes('\uFFFD') || entry.name.startsWith('.')) continue;
      if (entry.isFile()) paths.push(path);
      else if (entry.isDirectory() && !SKIPPED_DIRECTORIES.has(entry.name)) directories.push(path);
    }
  }
  return paths.toSorted();
}

function listDirectory(path: string) {
  try {
    return readdirSync(path, { withFileTypes: true });
  } catch (error) {
    throw invalidRequest(`cannot read directory ${path}: ${(error as Error).message}`);
  }
}

/**
 * Reads a file as text, removing any byte order mark and normalizing line endings. A file with a NUL byte near its
 * start is treated as binary and decoded as Latin-1, unless it starts with the UTF-16 byte order mark that PowerShell
 * writes. Other text that is not UTF-8 is decoded as Latin-1 too, which keeps the accents of most code pages valid
 * letters. A special file counts as empty, and a symbolic link is an error.
 */
function readText(path: string, onLimit: OnLimit): string {
  const file = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    const { size } = fstatSync(file);
    const limit = /\.(json|toml)$/.test(path) ? 'manifest' : 'sourceFile';
    if (size > INPUT_LIMITS[limit].max) onLimit(limit, basename(path));
    const buffer = Buffer.alloc(Math.min(size, INPUT_LIMITS[limit].max));
    const bytes = buffer.subarray(0, readSync(file, buffer));
    const isWide = bytes[0] === 0xff && bytes[1] === 0xfe;
    if (!isWide && bytes.subarray(0, 8_000).includes(0)) return bytes.toString('latin1');
    return new TextDecoder(isWide ? 'utf-16le' : isUtf8(bytes) ? 'utf-8' : 'latin1')
      .decode(bytes)
      .replaceAll('\r\n', '\n');
  } finally {
    closeSync(file);
  }
}

/** Block size of common file systems, in bytes. */
const BLOCK_BYTES = 4_096;

/**
 * Estimates the disk space for a file of `size` bytes. Empty files and directories count as one block, so that a limit
 * on space also limits the number of inodes.
 */
export function sizeOnDisk(size: number): number {
  return Math.max(1, Math.ceil(size / BLOCK_BYTES)) * BLOCK_BYTES;
}

/** Matches the metadata of Git and macOS, and the copies that editors keep. A build's wildcards could match them. */
const NOT_COPIED = /^(?:\.git|\._.*|__MACOSX|\.history|\.ipynb_checkpoints)$/;

/**
 * Copies a directory recursively, excluding `NOT_COPIED`.
 *
 * @throws INVALID_REQUEST if the directory is too large or the copy fails.
 */
export async function copyDirectory(from: string, to: string): Promise<void> {
  try {
    await copyAll(from, to);
  } catch (error) {
    if (error instanceof PeersterError) throw error;
    const { code = '', message } = error as NodeJS.ErrnoException;
    throw new PeersterError(
      'INVALID_REQUEST',
      `cannot copy ${from}: ${message}; run the program in place instead (--in-place or "inPlace: true")`,
      {
        system: code,
      },
    );
  }
}

async function copyAll(from: string, to: string): Promise<void> {
  let bytes = 0;
  // If `from` is a symbolic link, `cp` would copy only the link.
  await cp(await realpath(from), to, {
    recursive: true,
    verbatimSymlinks: true,
    mode: constants.COPYFILE_FICLONE,
    filter: async (file) => {
      if (NOT_COPIED.test(basename(file))) return false;
      const entry = await lstat(file).catch(() => undefined);
      if (entry === undefined) return false; // The file is inaccessible if its name is not valid UTF-8.
      // Pipes, sockets and devices cannot be copied.
      if (!entry.isFile() && !entry.isDirectory() && !entry.isSymbolicLink()) return false;
      bytes += sizeOnDisk(entry.isFile() ? entry.size : 0);
      if (bytes > INPUT_LIMITS.programCopy.max)
        throw new PeersterError(
          'INVALID_REQUEST',
          `${from} is too large to copy for each node (more than ${INPUT_LIMITS.programCopy.max} bytes); run the program in place instead (--in-place or "inPlace: true")`,
          { step: 'copy' },
        );
      return true;
    },
  });
}

/** Factor by which a build's memory, disk and process limits exceed those of a node. */
const BUILD_LIMIT_FACTOR = 4;

/**
 * Fetches a program's dependencies and builds it in `directory`, which must contain its sources.
 *
 * @throws PROGRAM_FAILED if a command fails or times out.
 */
export async function runBuild(
  program: ExternalProgram,
  directory: string,
  supervisor: SupervisorClient,
): Promise<void> {
  const { isSandboxed, files = {}, fetch = [], build } = program;
  await writeFiles(directory, files);
  if (isSandboxed) await prepareSandbox(directory);
  const needsGo = [...fetch, ...build].some((command) => /\bgo\s/.test(command));
  const goCache = isSandboxed && needsGo ? await findGoCache(supervisor) : undefined;
  const run = async (command: string, kind: CommandKind): Promise<void> => {
    // A package manager's logs and caches name the registry, so each fetch has a temporary home directory. Its name is
    // unpredictable, or a submission could make npm create a file there, which Python would import when pip runs.
    const name = randomUUID();
    const home = `${SANDBOX_PATHS.home}/${name}`;
    const mirror = isSandboxed && kind === 'fetch' ? findMirrorSettings(command) : undefined;
    const env = mirror && { ...getFetchEnvironment(mirror.env), HOME: home, TMPDIR: home };
    const sandbox = isSandboxed ? createBuildSandbox(directory, goCache, env, mirror?.readable) : undefined;
    // Do not add `bin` to PATH while fetching dependencies. That directory may still contain programs from the
    // submission, which must not run with network access.
    const bin = kind === 'fetch' ? undefined : program.bin;
    const process = supervisor.launch({
      argv: ['/bin/sh', '-c', env === undefined ? command : `mkdir "$HOME" || exit; ${command}`],
      directory,
      bin,
      sandbox,
      limits: buildLimits(program),
    });
    const ended = await process.exitWithin(program.limits.build);
    if (env !== undefined) await removeDirectory(join(sandboxOf(directory).home, name));
    const hide = (text: string): string => hideSecrets(text, env ?? {});
    const lines = ended.lines.map((line) => ({ ...line, text: hide(line.text) }));
    const exit = { ...ended, lines, crash: ended.crash && hide(ended.crash) };
    const what =
      kind === 'fetch' ? `cannot fetch the dependencies of ${program.directory}` : `cannot build ${program.directory}`;
    // These failures may be transient. Status 124 comes from `timeout`, and another submission may have filled the disk
    // for a moment.
    const isDiskFull = exit.lines.some(({ text }) => /no space left on device/i.test(text));
    const isTransient = exit.timedOut === true || exit.status === 124 || isDiskFull;
    if (exit.status === 0) return;
    // These statuses mean that a command timed out (124), was not executable (126) or was not found (127).
    const isMissing = [124, 126, 127].includes(exit.status ?? 0);
    // Skip the "# package" headings that the Go compiler prints.
    const output = exit.lines.map(({ text }) => text).filter((text) => !text.startsWith('# '));
    const missingTool =
      kind === 'build'
        ? inspectSourceTree(directory, (tree) => findMissingDependency([...output, exit.reason].join('\n'), tree))
        : undefined;
    const first = output.find((text) => /^[^\s:]+:\d+/.test(text)) ?? output[0];
    const cause = exit.crash ?? first;
    throw programFailedError(
      what,
      {
        ...exit,
        crash: undefined,
        timedOut: isTransient,
        reason: cause === undefined ? `${command}: ${exit.reason}` : `${cause} (${command}: ${exit.reason})`,
      },
      {
        step: kind,
        ...(missingTool && { missingTool }),
        ...(isMissing && { missing: first ?? exit.reason }),
      },
    );
  };
  // Populate the build's private Go cache with symbolic links to the shared cache. If this fails, the build is only
  // slower.
  if (goCache !== undefined) await run(`cp -rs ${SANDBOX_PATHS.cache} "$GOCACHE" || true`, 'build');
  for (const command of fetch) await run(command, 'fetch');
  for (const command of build) await run(command, 'build');
}

type CommandKind = 'fetch' | 'build';

/**
 * Matches build errors caused by a missing system header, library, package, program or network connection. Errors about
 * `#include "..."` headers are not matched, because those headers are part of the submission.
 */
const MISSING_DEPENDENCY =
  /fatal error: (\S+): No such file[^]*#include *<\1>|cannot find -l([\w.+-]+)|Package '?([\w.+-]+)'?,? .*not found|exec: "([\w.+-]+)": executable file not found|sh: \d+: ([\w.+-]+): not found[^]*(?:\*\*\* .*Error|status) 127|(network) is unreachable|Could NOT find (\S+)|configuration file provided by\s+"(\S+)"/;

/** Matches the errors of build tools for a feature that the selected or installed language version lacks. */
const NEWER_LANGUAGE =
  /requires go1\.\d+ or later|preview (?:feature|API)s?\b|not supported in -source \d+|class file has wrong version|requires rustc [\d.]+|feature `[\w-]+` is required|error\[E0(?:554|658)\]|CMake [\d.]+ or higher is required/;

/** Matches the error of javac for a library that was not submitted. In `System.ot.println()`, `System` is no package. */
const MISSING_JAVA_PACKAGE = /package (?!java\.)([a-z][\w.]*) does not exist\s+import /;

/** Matches the output of javac if an annotation processor cannot run, for example a Lombok that is older than the JDK. */
const BROKEN_JAVA_PROCESSOR = /annotation processor threw|Bad service configuration|at \S*com\.sun\.tools\.javac\./;

/**
 * Describes a build dependency that is missing from this machine. Returns undefined if the build output does not
 * mention a missing dependency, or if the dependency is part of the submission.
 */
function findMissingDependency(output: string, { paths }: SourceTree): string | undefined {
  const [version] = NEWER_LANGUAGE.exec(output) ?? [];
  if (version !== undefined) return `the build needs a newer language version (${version}); set a "build" command`;
  if (BROKEN_JAVA_PROCESSOR.test(output))
    return 'an annotation processor in a submitted library does not work with this JDK; replace the library or set a "build" command';
  const [, library] = MISSING_JAVA_PACKAGE.exec(output) ?? [];
  if (library !== undefined)
    return `the Java sources import ${library}, which cannot be fetched safely because Maven and Gradle run the project's code. Copy the JAR files to the lib directory, for example with "mvn dependency:copy-dependencies -DoutputDirectory=lib"`;
  const name = MISSING_DEPENDENCY.exec(output)?.slice(1).join(''); // Exactly one capture group contains the name.
  const isSubmitted = (path: string): boolean =>
    `/${path}`.endsWith(`/${name}`) || basename(path).startsWith(`lib${name}.`);
  if (name === undefined || paths.some(isSubmitted)) return undefined;
  return `the build requires ${name}, which was not found in the submission or on this machine; install it or set a different "build" command`;
}

/**
 * Writes files into a directory, replacing existing files. Symbolic links anywhere along a path are removed first,
 * because they could point outside the directory.
 */
export async function writeFiles(
  directory: string,
  files: Readonly<Record<string, string | Uint8Array>>,
): Promise<void> {
  for (const [path, text] of Object.entries(files)) {
    const names = path.split('/');
    for (const at of names.keys()) {
      const part = join(directory, ...names.slice(0, at + 1));
      // The copy of a read-only directory is read-only too.
      const parent = await lstat(dirname(part)).catch(() => undefined);
      if (parent !== undefined && (parent.mode & 0o200) === 0) await chmod(dirname(part), parent.mode | 0o700);
      const entry = await lstat(part).catch(() => undefined);
      if (entry !== undefined && (!entry.isDirectory() || at === names.length - 1)) await rm(part, { recursive: true });
    }
    const file = join(directory, path);
    ensureDirectory(dirname(file));
    await writeFile(file, text);
  }
}

/** Creates the sandbox for a build command. Only a fetch command, which has `fetchEnv`, has network access. */
function createBuildSandbox(
  directory: string,
  goCache: string | undefined,
  fetchEnv: Sandbox['env'],
  readable: Sandbox['readable'] = [],
): Sandbox {
  const sandbox = sandboxOf(directory, fetchEnv === undefined ? 'none' : 'shared');
  return {
    ...sandbox,
    readable: [...sandbox.readable, ...readable],
    cache: goCache,
    env: { ...sandbox.env, ...buildEnvironment(SANDBOX_PATHS.home), ...fetchEnv },
  };
}

/**
 * Returns the resource limits for a build, which needs more resources than the program it produces. Without a sandbox,
 * the build runs with the user's privileges and only its output is limited.
 */
function buildLimits({
  limits: { output, memory, disk, processes },
  isSandboxed,
}: ExternalProgram): Partial<ProgramLimits> {
  if (!isSandboxed) return { output };
  return {
    output,
    memory: BUILD_LIMIT_FACTOR * memory,
    disk: BUILD_LIMIT_FACTOR * disk,
    processes: BUILD_LIMIT_FACTOR * processes,
  };
}

/**
 * Returns the environment for sandboxed build commands. `home` is the sandbox's home directory, which stores the
 * caches.
 */
function buildEnvironment(home: string) {
  return {
    GOCACHE: `${home}/go-build`,
    GOPATH: `${home}/go`,
    GOENV: 'off',
    GOFLAGS: '-buildvcs=false -modcacherw',
    GOTOOLCHAIN: 'local',
    GOWORK: 'off',
    // A Makefile or a script can run CMake too. See `findScriptRecipe`.
    CMAKE_POLICY_VERSION_MINIMUM: '3.5',
  } as const;
}

/** Go standard library packages that nodes commonly import. Other packages are compiled on demand by each build. */
const PRECOMPILED_PACKAGES = [
  ...[
    'bufio',
    'bytes',
    'container/heap',
    'container/list',
    'crypto/aes',
    'crypto/cipher',
    'crypto/ecdsa',
    'crypto/md5',
    'crypto/rand',
  ],
  ...[
    'crypto/rsa',
    'crypto/sha1',
    'crypto/sha256',
    'crypto/x509',
    'encoding/base64',
    'encoding/binary',
    'encoding/gob',
    'encoding/hex',
  ],
  ...[
    'encoding/json',
    'encoding/pem',
    'errors',
    'flag',
    'fmt',
    'hash/fnv',
    'html/template',
    'io/ioutil',
    'log',
    'math/big',
    'math/rand',
  ],
  ...[
    'net',
    'net/http',
    'net/url',
    'os/exec',
    'os/signal',
    'path/filepath',
    'reflect',
    'regexp',
    'runtime/debug',
    'sort',
    'strconv',
  ],
  ...['strings', 'sync/atomic', 'text/tabwriter', 'text/template', 'time', 'unicode/utf8'],
];

/**
 * Timeout for precompiling the Go packages, in milliseconds. The timeout is generous because the machine may be busy.
 */
const PRECOMPILE_TIMEOUT_MS = 1_200_000;

/**
 * Resolves to the shared Go build cache directory, or to undefined if Go is unavailable. All builds in this process
 * wait for the same promise.
 */
let sharedGoCache: Promise<string | undefined> | undefined;

/**
 * Returns the directory of a Go build cache that contains the precompiled standard library, populating it on first use.
 * The cache persists across runs. Sandboxed builds can only read it, so one submission cannot affect another's build.
 */
function findGoCache(supervisor: SupervisorClient): Promise<string | undefined> {
  sharedGoCache ??= warmGoCache(supervisor)
    .catch(() => undefined)
    .then((cache) => {
      // Let the next build retry, because this attempt may have failed only because its supervisor was closed.
      if (cache === undefined) sharedGoCache = undefined;
      return cache;
    });
  return sharedGoCache;
}

async function warmGoCache(supervisor: SupervisorClient): Promise<string | undefined> {
  const name = queryTool('go', 'version')
    ?.trim()
    .replaceAll(/[^\w.]+/g, '-');
  if (name === undefined) return undefined;
  const cache = join(process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'peerster', name);
  ensureDirectory(cache);
  const directory = makeTemporaryDirectory('go');
  supervisor.removeAtExit(directory);
  const imports = PRECOMPILED_PACKAGES.map((each) => `import _ "${each}"\n`).join('');
  await writeFile(join(directory, 'main.go'), `package main\n\n${imports}\nfunc main() {}\n`);
  const env = { ...process.env, ...buildEnvironment(directory), GOCACHE: cache };
  // Go compiles only the packages that are not cached yet. Concurrent builds can safely share the cache.
  const exit = await supervisor
    .launch({ argv: ['go', 'build', '-o', '/dev/null', 'main.go'], directory, env })
    .exitWithin(PRECOMPILE_TIMEOUT_MS);
  return exit.status === 0 ? cache : undefined;
}
