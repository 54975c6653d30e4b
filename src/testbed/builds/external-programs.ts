// Manages the builds, working directories and ports of external programs. Networks, `peerster conform` and the grader
// all use this module.
//
// Each program is built once, and each node runs in its own copy of the result unless the program runs in place. A
// supervisor process stops all child processes and removes the directories when this process exits.
import { randomInt } from 'node:crypto';
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, stat } from 'node:fs/promises';
import { createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { invalidRequest, type PeersterError } from '../../core/protocol/errors.js';
import { ensureDirectory } from '../../system/ensure-directory.js';
import { makeTemporaryDirectory, requireExecutableTemporaryDirectory } from '../../system/partial-files.js';
import {
  courseOfProgram,
  type ExternalProgram,
  hasSockets,
  type ProgramAssignment,
} from '../scenario/programs/external-program.js';
import { findBuiltProgram } from '../supervisor/built-program.js';
import { SupervisorClient, splitFailureMessage } from '../supervisor/process-handle.js';
import type { LaunchOptions } from '../supervisor/protocol.js';
import { PROGRAM_DIRECTORY_NAME, prepareSandbox, sandboxOf } from '../supervisor/sandbox.js';
import { removeDirectory } from '../supervisor/supervisor.js';
import { applyRecipe, copyDirectory, runBuild, writeFiles } from './build-program.js';

/**
 * Builds external programs in temporary directories. The directories are removed on `close`, or by the supervisor if
 * this process crashes.
 */
export class ExternalPrograms {
  readonly freePorts = new PortAllocator();
  private root: string | undefined;
  /** Cached results of `withRecipe`, keyed by the original program. */
  private readonly prepared = new Map<ExternalProgram, ExternalProgram>();
  /** The output directory of each build, keyed by the build options. */
  private readonly builds = new Map<string, Promise<string | undefined>>();
  private created = 0;
  private readonly stop = (): void => void this.supervisor.close();

  /**
   * @param signal Kills all running processes when aborted, which makes pending builds fail.
   * @param supervisor The supervisor that runs the commands. `close` also closes the supervisor.
   */
  constructor(
    private readonly signal?: AbortSignal,
    readonly supervisor: SupervisorClient = SupervisorClient.open(findBuiltProgram()),
  ) {
    signal?.addEventListener('abort', this.stop, { once: true });
  }

  /**
   * Returns a node's working directory, building the program first if necessary. The directory is reused when the node
   * restarts.
   *
   * @throws PROGRAM_FAILED if the build fails, or INVALID_REQUEST if the program's directory is unusable.
   */
  async directoryOf(node: number | string, program: ExternalProgram): Promise<string> {
    const built = await this.build(program);
    if (built !== undefined && program.isInPlace) return built;
    const directory = join(this.rootDirectory(), `node-${node}`, PROGRAM_DIRECTORY_NAME);
    if (existsSync(directory)) return directory;
    if (built === undefined) {
      ensureDirectory(directory); // Another network may be creating the same directory concurrently.
      await writeFiles(directory, program.files ?? {});
    } else await copyDirectory(built, directory);
    if (program.isSandboxed) await prepareSandbox(directory);
    return directory;
  }

  /**
   * Creates a directory that contains a copy of the built program, or an empty directory if `program` is undefined.
   *
   * @throws PROGRAM_FAILED if the build fails, or INVALID_REQUEST if the program's directory is unusable.
   */
  async createDirectory(program?: ExternalProgram): Promise<string> {
    return program === undefined
      ? mkdtemp(join(this.rootDirectory(), 'new-'))
      : this.directoryOf(`copy-${this.created++}`, program);
  }

  /** Removes a directory returned by `createDirectory`, and its sandbox home. Its processes must have exited. */
  async removeDirectory(directory: string): Promise<void> {
    for (const each of [directory, sandboxOf(directory).home]) await removeDirectory(each, true);
  }

  /**
   * Returns the program with the commands from its recipe. The result is cached.
   *
   * @throws PROGRAM_FAILED if no recipe matches, or INVALID_REQUEST if the directory cannot be read.
   */
  withRecipe(given: ExternalProgram): ExternalProgram {
    const program = this.prepared.get(given) ?? applyRecipe(given).program;
    this.prepared.set(given, program);
    return program;
  }

  /**
   * Builds all programs and returns equivalent assignments that point to the build directories and need no further
   * build.
   *
   * @throws PROGRAM_FAILED if a build fails, or INVALID_REQUEST if a program's directory is unusable.
   */
  async buildAll(programs: readonly ProgramAssignment[]): Promise<readonly ProgramAssignment[]> {
    const built: ProgramAssignment[] = [];
    for (const { nodes, program: given } of programs) {
      const program = this.withRecipe(given);
      built.push({
        nodes,
        program: { ...program, directory: await this.build(program), files: {}, fetch: [], build: [] },
      });
    }
    return built;
  }

  /**
   * Builds a program once and returns the build directory, or undefined if the program has no source directory.
   *
   * @throws PROGRAM_FAILED if the build fails, or INVALID_REQUEST if the program's directory is unusable.
   */
  build(program: ExternalProgram): Promise<string | undefined> {
    const { directory, isInPlace, isSandboxed, files, fetch, build } = program;
    const key = JSON.stringify({ directory, isInPlace, isSandboxed, files, fetch, build });
    let built = this.builds.get(key);
    if (built === undefined) this.builds.set(key, (built = this.buildUncached(program, this.builds.size)));
    return built;
  }

  /**
   * Determines whether this machine, rather than the program, caused a failure. Checks the free disk space and the
   * installed build tools, without using any of the program's files.
   *
   * @returns A description of what is wrong with the machine, or undefined if all checks pass.
   */
  async findMachineFault(program: ExternalProgram, { metadata }: PeersterError): Promise<string | undefined> {
    const { trial = [], fetch = [], build, node, client = '' } = program;
    const tools = [...fetch, ...build, node, client].flatMap(
      (each) => /(?<=^(?:env \S+ )?)(?!env )[\w.+-]+(?=\s|$)/.exec(each) ?? [],
    );
    const needed = [...new Set(tools)].map(
      (tool) => `command -v ${tool} || { echo '${tool} is not installed on this machine'; exit 1; }`,
    );
    const commands = [DISK_SPACE_CHECK, ...needed, ...trial];
    try {
      const directory = await this.createDirectory();
      await this.build({ ...program, directory, isInPlace: false, files: {}, fetch: [], build: commands });
      return metadata['missingTool'];
    } catch (error) {
      const { title, lines } = splitFailureMessage((error as Error).message);
      return lines.map((line) => line.trim()).join('; ') || title;
    }
  }

  /** Stops all processes that this object started and removes its directories. */
  async close(): Promise<void> {
    this.signal?.removeEventListener('abort', this.stop);
    await this.supervisor.close();
    if (this.root !== undefined) await removeDirectory(this.root);
  }

  private async buildUncached(program: ExternalProgram, number: number): Promise<string | undefined> {
    const { directory, isInPlace, files = {} } = program;
    if (directory === undefined) return undefined;
    if (!(await stat(directory).catch(() => undefined))?.isDirectory())
      throw invalidRequest(`program directory ${directory} does not exist`);
    if (isInPlace && Object.keys(files).length > 0)
      throw invalidRequest(
        `cannot run ${directory} in place: the build must run in a copy of the directory because it generates ${Object.keys(files).join(', ')}`,
      );
    const buildDirectory = isInPlace
      ? directory
      : join(this.rootDirectory(), `build-${number}`, PROGRAM_DIRECTORY_NAME);
    if (!isInPlace) {
      if (!isInterpreted(program)) requireExecutableTemporaryDirectory();
      await copyDirectory(directory, buildDirectory);
      for (const name of courseOfProgram(program).programs?.directories ?? [])
        await mkdir(join(buildDirectory, name)).catch(() => {}); // Ignore the error if the directory already exists.
    }
    await runBuild(program, buildDirectory, this.supervisor);
    return buildDirectory;
  }

  private rootDirectory(): string {
    if (this.root === undefined) {
      this.root = makeTemporaryDirectory('network');
      this.supervisor.removeAtExit(this.root);
    }
    return this.root;
  }
}

/** Returns whether a program only runs scripts with an installed interpreter, which also works on a noexec mount. */
function isInterpreted({ fetch = [], build, node, client = node }: ExternalProgram): boolean {
  const isScript = (command: string) => /^(\/\S*\/)?(node|python[\d.]*) /.test(command);
  return fetch.length === 0 && [...build, node, client].every(isScript);
}

/**
 * Shell command that fails if less than 32 MiB of disk space is free. Looking for a "disk full" message in the build
 * output would be unreliable, because a submission could print a fake one.
 */
const DISK_SPACE_CHECK =
  "head -c 33554432 /dev/zero > room && rm room || { echo 'the disk is full: free some space, or set TMPDIR to a directory on another disk'; exit 1; }";

/**
 * Returns the working directory, resource limits and sandbox for a node or client process. Every process of a program
 * must be launched with these options so that none escapes the sandbox. If `program` is undefined, the process runs
 * with the privileges of this process.
 */
export function launchOptionsFor(program: ExternalProgram | undefined, directory: string): Omit<LaunchOptions, 'argv'> {
  if (program === undefined) return { directory };
  const network = hasSockets(program) ? 'shared' : 'none';
  const { disk, ...limits } = program.limits;
  // The disk limit does not apply to programs that run in place, because their directory is shared and may already be
  // large.
  return {
    directory,
    bin: program.bin,
    limits: program.isInPlace ? limits : { ...limits, disk },
    sandbox: program.isSandboxed ? sandboxOf(directory, network) : undefined,
  };
}

/**
 * Start of the port range for nodes. The range lies below the ephemeral ports, so the operating system does not assign
 * a chosen port to another program before the node binds it.
 */
const MIN_PORT = 15_000;
const PORT_RANGE_END = 32_000;

/**
 * Maximum number of attempts to start a node. Another program can bind a port between its allocation and the node's
 * start.
 */
export const MAX_START_ATTEMPTS = 3;

/** Allocates free ports by cycling through the port range, so that consecutive calls return different ports. */
export class PortAllocator {
  private next = randomInt(MIN_PORT, PORT_RANGE_END);

  /** Returns a port that is currently free for both UDP and TCP. */
  async take(): Promise<number> {
    for (let tried = MIN_PORT; tried < PORT_RANGE_END; tried++) {
      this.next = this.next + 1 < PORT_RANGE_END ? this.next + 1 : MIN_PORT;
      const port = this.next; // Copy the value, because concurrent calls advance `next` during the await.
      if (await arePortsFree([port])) return port;
    }
    throw new Error(`all ports from ${MIN_PORT} to ${PORT_RANGE_END - 1} are in use`);
  }
}

/**
 * Returns whether all of the ports can be bound for both UDP and TCP. Callers also use this function to find out
 * whether a port conflict caused a failed start, because a program's own error messages cannot be trusted.
 */
export async function arePortsFree(ports: readonly number[]): Promise<boolean> {
  for (const port of ports) {
    const at = { port, exclusive: true };
    if (!(await canListen(createSocket('udp4').bind(at))) || !(await canListen(createServer().listen(at))))
      return false;
  }
  return true;
}

/** Whether a socket that is being opened binds its port successfully. Closes the socket afterward. */
async function canListen(socket: Socket | Server): Promise<boolean> {
  try {
    await once(socket, 'listening');
    return true;
  } catch {
    return false;
  } finally {
    socket.close();
  }
}
