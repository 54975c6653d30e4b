// From a directory of sources to a built program: finds the recipe that fits, and runs its commands in a copy. A build has less than the whole machine, and a cache of Go's packages that all builds share but none can change
// for others.
import { execFileSync } from 'node:child_process';
import { closeSync, constants, fstatSync, openSync, readdirSync, readSync } from 'node:fs';
import { cp, lstat, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { homedir, tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { invalidRequest, PeersterError } from '../../../core/protocol/errors.js';
import { ensureDirectory } from '../../../node/storage/ensure-directory.js';
import { formatShellWord } from '../../scenario/programs/commands.js';
import { type ExternalProgram, needsRecipe, type ProgramLimits } from '../../scenario/programs/external-program.js';
import { programFailed, type SupervisorClient } from '../../supervisor/process-handle.js';
import { prepareSandbox, SANDBOX_PATHS, type Sandbox, sandboxOf } from '../../supervisor/sandbox.js';
import { findRecipe } from './recipes/find-recipe.js';
import { SKIPPED } from './recipes/recipe.js';
import { joinPath, type SourceTree } from './recipes/source-tree.js';

/**
 * The program with the commands of a recipe, where only its directory is given, and how they were found, in plain words. Throws PROGRAM_FAILED where no recipe
 * fits, INVALID_REQUEST. `node`: the command that starts a node, where that is graded: then it throws also where the program would lack packages.
 */
export function applyRecipe(
  program: ExternalProgram,
  node?: string,
): { readonly program: ExternalProgram; readonly steps: readonly string[] } {
  const { directory, client, isInPlace } = program;
  if (directory === undefined || !needsRecipe(program)) return { program, steps: [] };
  try {
    const purpose = { node, client, isInPlace, mayLackPackages: node === undefined };
    const { directory: subdirectory, steps, ...commands } = findRecipe(readSourceTree(directory), purpose);
    return {
      program: { ...program, ...commands, client: client ?? commands.client, directory: join(directory, subdirectory) },
      steps,
    };
  } catch (error) {
    if (!(error instanceof PeersterError) || error.code !== 'PROGRAM_FAILED') throw error;
    throw new PeersterError('PROGRAM_FAILED', `${directory}: ${error.message}`, error.metadata);
  }
}

/** Files of a tree that are looked at. A submission with more is a mistake, or an attack. */
const MOST_FILES = 20_000;

/** Bytes that are read of a file. Programs in Go have some ten million. */
const MOST_BYTES = 64 * 2 ** 20;

/** The files of a directory, without following links: one may lead out of it. Throws INVALID_REQUEST where it cannot be read. */
export function readSourceTree(root: string): SourceTree {
  const paths: string[] = [];
  const directories = [''];
  for (
    let directory = directories.shift();
    directory !== undefined && paths.length < MOST_FILES;
    directory = directories.shift()
  ) {
    for (const entry of listDirectory(join(root, directory))) {
      const path = joinPath(directory, entry.name);
      if (entry.isFile()) paths.push(path);
      else if (entry.isDirectory() && !SKIPPED.has(entry.name)) directories.push(path);
    }
  }
  const texts = new Map<string, string>();
  const read = (path: string): string => {
    const text = texts.get(path) ?? readText(join(root, path));
    texts.set(path, text);
    return text;
  };
  return { paths: paths.toSorted(), read };
}

function listDirectory(path: string) {
  try {
    return readdirSync(path, { withFileTypes: true });
  } catch (error) {
    throw invalidRequest(`cannot read directory ${path}: ${(error as Error).message}`);
  }
}

/** A file with a zero byte near its beginning is binary, unless it begins with the mark of UTF-16, as PowerShell writes it. Marks are no part of the text. */
function readText(path: string): string {
  const file = openSync(path, 'r');
  try {
    const room = Buffer.alloc(Math.min(fstatSync(file).size, MOST_BYTES));
    const bytes = room.subarray(0, readSync(file, room));
    const isWide = bytes[0] === 0xff && bytes[1] === 0xfe;
    if (!isWide && bytes.subarray(0, 8_000).includes(0)) return bytes.toString('latin1');
    return new TextDecoder(isWide ? 'utf-16le' : 'utf-8').decode(bytes).replaceAll('\r\n', '\n');
  } finally {
    closeSync(file);
  }
}

/** Bytes of a program's directory that are copied for every node. */
const MOST_COPIED = 512 * 2 ** 20;

/** Copies a directory without its .git. Throws INVALID_REQUEST where it is too large, or the system refuses it. */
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
  await cp(from, to, {
    recursive: true,
    verbatimSymlinks: true,
    mode: constants.COPYFILE_FICLONE,
    filter: async (file) => {
      if (basename(file) === '.git') return false;
      const entry = await lstat(file).catch(() => undefined);
      if (entry === undefined) return false; // its name is not in UTF-8, so that no path leads to it
      if (!entry.isFile() && !entry.isDirectory() && !entry.isSymbolicLink()) return false; // pipes, sockets and devices have no copies
      if (entry.isFile()) bytes += entry.size;
      if (bytes > MOST_COPIED)
        throw invalidRequest(
          `${from} is too large to copy for each node (more than ${MOST_COPIED} bytes); run the program in place instead (--in-place or "inPlace: true")`,
        );
      return true;
    },
  });
}

/** How much more memory, disk and processes than a node a build may take. */
const BUILD_FACTOR = 4;

/** Builds a program in a directory that has its sources. Throws PROGRAM_FAILED. */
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
    const sandbox = isSandboxed ? createBuildSandbox(directory, kind, goCache) : undefined;
    const bin = kind === 'fetch' ? undefined : program.bin; // what lies there before is handed in, and would have a network
    const process = supervisor.launch({
      argv: ['/bin/sh', '-c', command],
      directory,
      bin,
      sandbox,
      limits: buildLimits(program),
    });
    const exit = await process.exitWithin(program.limits.build);
    const what =
      kind === 'fetch' ? `cannot fetch the dependencies of ${program.directory}` : `cannot build ${program.directory}`;
    const isLate = exit.timedOut === true || exit.status === 124 || kind === 'fetch'; // `timeout` ended it, or a network may be the reason
    if (exit.status === 0) return;
    const isMissing = [124, 126, 127].includes(exit.status ?? 0); // a shell was to run what is no program, or not yet
    const words = exit.lines.map(({ text }) => text).filter((text) => !text.startsWith('# ')); // go prints the package so
    const lacking = kind === 'build' ? findLacking([...words, exit.reason].join('\n'), directory) : undefined;
    const first = words.find((text) => /^[^\s:]+:\d+/.test(text)) ?? words[0] ?? 'no output';
    throw programFailed(
      what,
      { ...exit, timedOut: isLate, reason: `${first} (${command}: ${exit.reason})` },
      {
        step: kind,
        ...(lacking ? { missingTool: lacking } : exit.timedOut === true && { silent: 'yes' }),
        ...(isMissing && { missing: first }),
      },
    );
  };
  // Links, so that what this build adds is its own. Without them it only takes longer.
  if (goCache !== undefined) await run(`cp -rs ${formatShellWord(goCache)} "$GOCACHE" || true`, 'build');
  for (const command of fetch) await run(command, 'fetch');
  for (const command of build) await run(command, 'build');
}

type CommandKind = 'fetch' | 'build';

/** How compilers and their tools name a header, library, package, network or program that is not there, where the build ended by it. A header in quotes would be the student's own. */
const NOT_FOUND =
  /fatal error: (\S+): No such file[^]*#include *<\1>|cannot find -l([\w.+-]+)|Package '?([\w.+-]+)'?,? .*not found|exec: "([\w.+-]+)": executable file not found|sh: \d+: ([\w.+-]+): not found[^]*(?:\*\*\* .*Error|status) 127|(network) is unreachable/;

/** What a build lacks that was not to be handed in, in words. */
function findLacking(output: string, directory: string): string | undefined {
  const name = NOT_FOUND.exec(output)?.slice(1).join(''); // one group has it
  const isHandedIn = (path: string): boolean =>
    `/${path}`.endsWith(`/${name}`) || basename(path).startsWith(`lib${name}.`);
  if (name === undefined || readSourceTree(directory).paths.some(isHandedIn)) return undefined;
  return `the build requires ${name}, which is neither in the submission nor installed on this machine; install it or set a different "build" command`;
}

/** Replaces what is there. Links are removed, also on the way: they may lead out of the directory. */
export async function writeFiles(directory: string, files: Readonly<Record<string, string>>): Promise<void> {
  for (const [path, text] of Object.entries(files)) {
    const names = path.split('/');
    for (const at of names.keys()) {
      const part = join(directory, ...names.slice(0, at + 1));
      const entry = await lstat(part).catch(() => undefined);
      if (entry !== undefined && !entry.isDirectory()) await rm(part);
    }
    const file = join(directory, path);
    ensureDirectory(dirname(file));
    await writeFile(file, text);
  }
}

/** Only what fetches dependencies has a network. `goCache`: what it may read besides the toolchains. */
function createBuildSandbox(directory: string, kind: CommandKind, goCache: string | undefined): Sandbox {
  const sandbox = sandboxOf(directory, kind === 'fetch' ? 'shared' : 'none');
  const env = kind === 'fetch' ? fetchEnvironment(SANDBOX_PATHS.home) : buildEnvironment(SANDBOX_PATHS.home);
  return {
    ...sandbox,
    readable: [...sandbox.readable, ...(goCache === undefined ? [] : [goCache])],
    env: { ...sandbox.env, ...env },
  };
}

/** A compiler takes more than what it makes. Without a sandbox it runs with the rights of the user, and only its output is limited. */
function buildLimits({
  limits: { output, memory, disk, processes },
  isSandboxed,
}: ExternalProgram): Partial<ProgramLimits> {
  if (!isSandboxed) return { output };
  return { output, memory: BUILD_FACTOR * memory, disk: BUILD_FACTOR * disk, processes: BUILD_FACTOR * processes };
}

/** Variables by which tools find registries, proxies and certificates. */
const NETWORK_VARIABLES =
  /^(?:(?:https?|all|no)_proxy|SSL_CERT_(?:FILE|DIR)|(?:CURL|REQUESTS)_CA_BUNDLE|NODE_EXTRA_CA_CERTS|PIP_(?!CACHE)\w+|npm_config_registry|CARGO_(?:HTTP|NET|REGISTRIES|SOURCE)_\w+)$/i;

/** Settings of the go command that may stand in its own file, which programs in a sandbox do not see. */
const GO_SETTINGS = ['GOPROXY', 'GONOPROXY', 'GOPRIVATE', 'GOSUMDB', 'GONOSUMDB', 'GOINSECURE'];

/** The variables of commands that build a program in a sandbox. `home`: their HOME, which holds the caches. */
function buildEnvironment(home: string) {
  return {
    GOCACHE: `${home}/go-build`,
    GOPATH: `${home}/go`,
    GOENV: 'off',
    GOFLAGS: '-buildvcs=false -modcacherw',
    GOTOOLCHAIN: 'local',
    GOWORK: 'off',
  } as const;
}

/** Those of commands that fetch dependencies. Go runs no version control: it would run code that a server chose. */
function fetchEnvironment(home: string): Readonly<Record<string, string>> {
  const inherited = Object.entries(process.env).filter(
    ([name, value]) => NETWORK_VARIABLES.test(name) && value !== undefined,
  );
  return {
    ...buildEnvironment(home),
    ...(Object.fromEntries(inherited) as Record<string, string>),
    ...readGoSettings(),
    GOVCS: '*:off',
  };
}

function readGoSettings(): Readonly<Record<string, string>> {
  try {
    const text = execFileSync('go', ['env', '-json', ...GO_SETTINGS], {
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    return JSON.parse(text) as Record<string, string>;
  } catch {
    return {}; // there is no Go
  }
}

/** What nodes import of the standard library, directly or not. The rest is compiled where a program needs it. */
const PACKAGES = [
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

/** ms for all of them on a busy machine. */
const MOST_TIME = 1_200_000;

/** The directory with the compiled packages; undefined: there is no Go. All builds of this process wait for the same one. */
let warmed: Promise<string | undefined> | undefined;

/**
 * The standard library of Go, compiled once on this machine, before any program was built with it. It stays for later runs. Programs inside
 * sandbox only read it: none can change what another one is built with.
 */
function findGoCache(supervisor: SupervisorClient): Promise<string | undefined> {
  warmed ??= warmGoCache(supervisor)
    .catch(() => undefined)
    .then((cache) => {
      if (cache === undefined) warmed = undefined; // its supervisor may have been closed meanwhile: the next build tries again
      return cache;
    });
  return warmed;
}

async function warmGoCache(supervisor: SupervisorClient): Promise<string | undefined> {
  const version = await supervisor.launch({ argv: ['go', 'version'] }).exited;
  if (version.status !== 0) return undefined;
  const name = version.lines.map(({ text }) => text.replaceAll(/[^\w.]+/g, '-')).join('-');
  const cache = join(process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'peerster', name);
  ensureDirectory(cache);
  const directory = await mkdtemp(join(tmpdir(), 'peerster-go-'));
  supervisor.removeAtExit(directory);
  const imports = PACKAGES.map((each) => `import _ "${each}"\n`).join('');
  await writeFile(join(directory, 'main.go'), `package main\n\n${imports}\nfunc main() {}\n`);
  const env = { ...process.env, ...buildEnvironment(directory), GOCACHE: cache };
  // It compiles what is not there yet. Several at the same time do one another no harm.
  const exit = await supervisor
    .launch({ argv: ['go', 'build', '-o', '/dev/null', 'main.go'], directory, env })
    .exitWithin(MOST_TIME);
  return exit.status === 0 ? cache : undefined;
}
