// Finds the compilers and interpreters that a sandboxed program can use, and the paths that the sandbox mounts for them.
//
// A tool's installation prefix is the parent of its `bin` directory. A prefix can also contain the user's files: for
// ~/bin/make, it is the home directory.
//
// Invariant: no mounted path is a home directory, an ancestor of a home directory or a `.local` directory.
//
// Of the tools that are installed directly in such a directory, only Node.js and Python are available. Of any other
// prefix, the sandbox shows the standard subdirectories, such as `bin`, `lib`, `share` and `conf`.

import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { homedir } from 'node:os';
import { basename, delimiter, dirname, isAbsolute, join, normalize } from 'node:path';
import { tryListDirectory } from '../../system/inspect-path.js';

export interface Toolchains {
  /** The directories for the sandbox's PATH, except /usr/bin, which must come last so that it hides no toolchain. */
  readonly binDirectories: readonly string[];
  /** The files and directories to mount. */
  readonly readable: readonly string[];
}

/** Selects entries of a prefix. Each key is a directory relative to the prefix, and its pattern matches names in it. */
type Selection = Readonly<Record<string, RegExp>>;

interface Tool {
  /** The installation prefix, or undefined if the tool is not installed. */
  readonly prefix: string | undefined;
  /** Whether the prefix belongs to the tool alone, so that the sandbox can mount all of it. */
  readonly ownsPrefix?: boolean;
  /** The tool's own files in a personal prefix. Without them, the tool is unavailable if it is installed there. */
  readonly ownFiles?: Selection;
}

/** The parts of a prefix that hold programs and libraries, including those of a JDK, Maven and a conda compiler. */
const STANDARD_ENTRIES: Selection = {
  '.': /^(bin|boot|conf|include|jmods|jre|lib|lib64|libexec|release|share|ssl|.*-linux-gnu)$/,
};

/** Locates the tools. Those that can report their prefix are queried, because version managers put shims on PATH. */
function findTools(): readonly Tool[] {
  return [
    { prefix: queryPrefix('go', 'env', 'GOROOT'), ownsPrefix: true },
    {
      prefix: queryPrefix('python3', '-I', '-c', 'import sys; print(sys.base_prefix)'),
      ownFiles: { bin: /^python[\d.]*$/, lib: /^(lib)?python3/ },
    },
    { prefix: queryPrefix('rustc', '--print', 'sysroot') },
    ...['java', 'mvn', 'make', 'cc'].map((program) => ({ prefix: prefixOf(findOnPath(program)) })),
    { prefix: queryCompilerPrefix() },
    { prefix: prefixOf(process.execPath), ownFiles: { bin: /^(node|npm|npx)$/, 'lib/node_modules': /^npm$/ } },
  ];
}

/** Returns this machine's toolchains. The search starts several processes, so cache the result. */
export function findToolchains(): Toolchains {
  const homes = listHomeDirectories();
  const binDirectories = new Set<string>();
  const readable = new Set<string>();
  for (const { prefix, ownsPrefix, ownFiles = {} } of findTools()) {
    if (prefix === undefined || prefix === '/' || !existsSync(join(prefix, 'bin'))) continue;
    const parts = ownsPrefix ? [prefix] : select(prefix, STANDARD_ENTRIES);
    const paths = isPersonal(prefix, homes) ? select(prefix, ownFiles) : parts;
    // An entry can be a symbolic link to a home directory.
    for (const path of paths) if (!isPersonal(path, homes)) readable.add(path);
    if (prefix !== '/usr') binDirectories.add(join(prefix, 'bin'));
  }
  return { binDirectories: [...binDirectories], readable: [...readable] };
}

/** Returns the full path of a program on PATH, or undefined if there is none. */
export function findOnPath(program: string): string | undefined {
  const directories = (process.env['PATH'] ?? '').split(delimiter).filter(isAbsolute);
  return directories.map((each) => join(each, program)).find(existsSync);
}

function queryPrefix(program: string, ...args: string[]): string | undefined {
  const prefix = queryTool(program, ...args)?.trim() ?? '';
  return isAbsolute(prefix) ? prefix : undefined;
}

/** Returns the prefix of the GCC that `cc` uses. It differs from the prefix of `cc` if `cc` is a wrapper script. */
function queryCompilerPrefix(): string | undefined {
  const library = queryPrefix('cc', '-print-libgcc-file-name') ?? '';
  return /^(.+)\/lib(64)?\/gcc\//.exec(normalize(library))?.[1];
}

/**
 * Returns the output of a tool, or undefined if the tool fails or is not installed. The tool runs in the root directory,
 * because the working directory may be a submission, whose rust-toolchain.toml would make `rustc` run a submitted program.
 */
export function queryTool(program: string, ...args: string[]): string | undefined {
  try {
    return execFileSync(program, args, { cwd: '/', encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] });
  } catch {
    return undefined;
  }
}

function prefixOf(program: string | undefined): string | undefined {
  const directory = program === undefined ? '' : dirname(realpathSync(program));
  return basename(directory) === 'bin' ? dirname(directory) : undefined;
}

function select(prefix: string, selection: Selection): string[] {
  return Object.entries(selection).flatMap(([relative, pattern]) => {
    const directory = join(prefix, relative);
    const paths = tryListDirectory(directory).flatMap((name) => (pattern.test(name) ? join(directory, name) : []));
    return paths.filter(existsSync);
  });
}

/** The lowest user ID that Linux distributions assign to people. */
const FIRST_LOGIN_UID = 1_000;

/** Returns the real paths of the home directories. Other users count too, because sudo can keep its caller's PATH. */
export function listHomeDirectories(): readonly string[] {
  const accounts = existsSync('/etc/passwd') ? readFileSync('/etc/passwd', 'utf8').split('\n') : [];
  const listed = accounts.flatMap((line) => {
    const [, , uid, , , home = ''] = line.split(':');
    return uid === '0' || Number(uid) >= FIRST_LOGIN_UID ? home : [];
  });
  try {
    listed.unshift(homedir());
  } catch {
    // HOME is not set, and the user has no passwd entry.
  }
  return [...new Set(listed.filter(existsSync).map((home) => realpathSync(home)))];
}

/** Returns whether a path is a home directory, one of its ancestors or its `.local` directory. */
function isPersonal(path: string, homes: readonly string[]): boolean {
  const real = realpathSync(path);
  // Accounts from a directory service are not in /etc/passwd.
  if (dirname(real) === '/home' || basename(real) === '.local') return true;
  const locals = homes.flatMap((home) => [join(home, '.local'), join(home, '.local/share')]).filter(existsSync);
  return [...homes, ...locals].some((each) => join(realpathSync(each), '/').startsWith(join(real, '/')));
}
