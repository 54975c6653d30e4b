// What a program that is not trusted may see and use: its own directory, the system's programs and its language's tools, and no network but loopback.
import { execFile, execFileSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { existsSync, readdirSync, realpathSync, statSync } from 'node:fs';
import { release } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { readProcFile } from '../../node/proc-file.js';
import { ensureDirectory } from '../../node/storage/ensure-directory.js';
import type { ProgramLimits } from '../scenario/programs/external-program.js';

/** What a program in a sandbox has, besides its working directory and the programs of the system. */
export interface Sandbox {
  /** `shared`: the network of the process that starts it. `none`: only a loopback of its own. */
  readonly network: 'shared' | 'none';
  /** A directory that is its HOME and its /tmp. */
  readonly home: string;
  /** Directories with more programs, which it may read. */
  readonly readable: readonly string[];
  /** Variables of its environment, over the few that each program has. */
  readonly env?: Readonly<Record<string, string>>;
}

/** Where a program in a sandbox finds its working directory and its home. They are always the same: absolute paths in a directory stay right in its copies. */
export const INSIDE = { directory: '/submission', home: '/tmp' } as const;

/** The programs of the system and their libraries. */
const SYSTEM_DIRECTORIES = ['/usr', '/bin', '/sbin', '/lib', '/lib32', '/lib64', '/libx32', '/nix/store'];

/** Files in /etc by which programs find libraries, addresses, certificates and the time zone. */
const SYSTEM_FILES =
  /^(alternatives|ca-certificates|crypto-policies|host\.conf|hosts|java.*|ld\.so\..*|localtime|mime\.types|nsswitch\.conf|pki|protocols|resolv\.conf|services|ssl)$/;

/** Open files of a program without a limit of its own. */
const DEFAULT_FILES = 4_096;

/** Linux 5.14 counts the processes of a user in each user namespace apart; before, those outside the sandbox count too. */
const COUNTS_BY_NAMESPACE = [5, 14] as const;

/**
 * Names the user in its home, which alone can be written, sets the limits that the system enforces, then becomes the program. If memory runs out,
 * the system ends such a program before any other. The shells do not agree on the letter for processes.
 */
const WITH_LIMITS = `{ echo "submission:x:$(id -u):$(id -g)::${INSIDE.home}:/bin/sh" >${INSIDE.home}/.passwd; echo 1000 >/proc/self/oom_score_adj
  ulimit -c 0; ulimit -n "$1"; ulimit -f "$2"; ulimit -u "$3" || ulimit -p "$3"; } 2>/dev/null; shift 3; exec "$@"`;

/** The environment of a program in a sandbox. */
export function environmentInSandbox({ env }: Sandbox): NodeJS.ProcessEnv {
  const path = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
  return { PATH: path, HOME: INSIDE.home, TMPDIR: INSIDE.home, USER: 'submission', LANG: 'C.UTF-8', ...env };
}

/** The command that runs a program in a sandbox. Once the program ends, all that it has started is killed. */
export function commandInSandbox(
  argv: readonly string[],
  directory: string,
  sandbox: Sandbox,
  limits: Partial<ProgramLimits>,
): readonly string[] {
  const { network, home, readable } = sandbox;
  const systemFiles = readdirSync('/etc').filter((name) => SYSTEM_FILES.test(name));
  const visible = [...SYSTEM_DIRECTORIES, ...systemFiles.map((name) => `/etc/${name}`), ...readable];
  return [
    ...[findBubblewrap(), '--die-with-parent', '--unshare-pid', '--unshare-ipc', '--unshare-uts'],
    ...(network === 'none' ? ['--unshare-net'] : []),
    ...directoriesAround(visible).flatMap((path) => ['--perms', '0755', '--dir', path]),
    ...visible.flatMap((path) => ['--ro-bind-try', path, path]),
    ...['--symlink', `${INSIDE.home}/.passwd`, '/etc/passwd'],
    ...['--proc', '/proc', '--dev', '/dev', '--bind', home, '/dev/shm', '--bind', home, INSIDE.home],
    ...[
      '--bind',
      directory,
      INSIDE.directory,
      '--chdir',
      INSIDE.directory,
      '--remount-ro',
      '/dev',
      '--remount-ro',
      '/',
      '--',
    ],
    ...(isSystemRoot() ? withoutPrivileges(statSync(directory).uid) : []),
    ...withLimits(argv, limits),
  ];
}

/** The directories on the way to others, outermost first. Unless they are made for everybody, only root gets through them. */
function directoriesAround(paths: readonly string[]): readonly string[] {
  const around = paths.flatMap((path) => {
    const names = path.split('/').slice(1, -1);
    return names.map((_, at) => `/${names.slice(0, at + 1).join('/')}`);
  });
  return [...new Set(around)].filter(
    (path) => !SYSTEM_DIRECTORIES.some((directory) => path === directory || path.startsWith(`${directory}/`)),
  );
}

/** Whether this process is the system's root, and not only that of a user namespace. */
export function isSystemRoot(): boolean {
  return process.getuid?.() === 0 && readProcFile('/proc/self/uid_map').trim().endsWith(' 4294967295');
}

/** Root needs no user namespace for the sandbox, but the system sets no limit to the number of its processes. */
function withoutPrivileges(uid: number): readonly string[] {
  if (uid === 0) throw new Error('cannot run a sandboxed program as root; change the owner of its directory first');
  return ['setpriv', `--reuid=${uid}`, `--regid=${uid}`, '--clear-groups', '--inh-caps=-all', '--bounding-set=-all'];
}

/** The limit of processes is the one at which a program is killed: the two processes that hold the sandbox are counted, too, so that it is exceeded. */
function withLimits(
  argv: readonly string[],
  { openFiles = DEFAULT_FILES, disk, processes }: Partial<ProgramLimits>,
): readonly string[] {
  const blocks = disk === undefined ? 'unlimited' : Math.ceil(disk / 512);
  const most = processes === undefined || !isCountedHere() ? 'unlimited' : processes;
  return ['/bin/sh', '-c', WITH_LIMITS, 'sh', `${openFiles}`, `${blocks}`, `${most}`, ...argv];
}

/** Whether the system counts only the processes inside the sandbox for their limit. */
function isCountedHere(): boolean {
  const [major = 0, minor = 0] = release().split('.').map(Number);
  const [neededMajor, neededMinor] = COUNTS_BY_NAMESPACE;
  return isSystemRoot() || major > neededMajor || (major === neededMajor && minor >= neededMinor);
}

/** User ids that no system gives to anybody. */
const FIRST_ID = 2_000_000_000;
const END_ID = 2_100_000_000;

/**
 * Makes a directory ready for a program in a sandbox, with a home beside it. Where this process is root, both are handed over to a user that exists
 * nowhere else: the program runs as the owner of its directory. Other users start such programs as themselves.
 */
export async function prepareSandbox(directory: string): Promise<void> {
  const { home } = sandboxOf(directory);
  ensureDirectory(home);
  const [command, ...args] = handOverCommand(directory, home);
  if (isSystemRoot()) await promisify(execFile)(command, args);
}

/** The sandbox around a program in a directory that `prepareSandbox` has made ready. */
export function sandboxOf(directory: string, network: Sandbox['network'] = 'shared'): Sandbox {
  toolchains ??= findToolchains();
  const path = [...toolchains.map((each) => join(each, 'bin')), '/usr/bin', '/bin'];
  return { network, home: `${directory}-home`, readable: toolchains, env: { PATH: path.join(delimiter) } };
}

/** The command that gives directories to a new user. */
export function handOverCommand(...directories: readonly string[]): readonly [string, ...string[]] {
  const id = randomInt(FIRST_ID, END_ID);
  return ['chown', '-R', '-h', `${id}:${id}`, ...directories];
}

/** The toolchains of the languages, each with the question that returns its directory. Version managers put other programs before the real ones. */
const QUESTIONS: readonly (readonly [program: string, ...args: string[]])[] = [
  ['go', 'env', 'GOROOT'],
  ['python3', '-I', '-c', 'import sys; print(sys.base_prefix)'],
  ['rustc', '--print', 'sysroot'],
];

/** The directories of the compilers and interpreters of this machine, for programs that see only part of it. They are looked for once. */
let toolchains: readonly string[] | undefined;

function findToolchains(): readonly string[] {
  const asked = QUESTIONS.flatMap(ask);
  const followed = ['java', 'mvn', 'make', 'cc'].flatMap(follow);
  const directories = [...asked, ...followed, dirname(dirname(realpathSync(process.execPath)))];
  return [...new Set(directories)].filter((directory) => directory !== '/' && existsSync(join(directory, 'bin')));
}

function ask([program, ...args]: readonly [string, ...string[]]): string[] {
  try {
    return [execFileSync(program, args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] }).trim()];
  } catch {
    return []; // it is not installed
  }
}

/** The program that makes the sandbox. Those inside have another PATH, by which it may not be found. */
export function findBubblewrap(): string {
  return join(directoryOnPath('bwrap') ?? '', 'bwrap');
}

function directoryOnPath(program: string): string | undefined {
  return (process.env['PATH'] ?? '').split(delimiter).find((each) => each !== '' && existsSync(join(each, program)));
}

/** The directory around the `bin` of a program, behind all links. */
function follow(program: string): string[] {
  const directory = directoryOnPath(program);
  return directory === undefined ? [] : [dirname(dirname(realpathSync(join(directory, program))))];
}
