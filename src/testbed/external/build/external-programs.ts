// Programs of others, from their directory to running nodes: each is built once, every node has a copy and free ports, and all that it starts ends with this
// process. Networks, `peerster conform` and graded classes share this.
import { randomInt } from 'node:crypto';
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, stat } from 'node:fs/promises';
import { createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { invalidRequest, type PeersterError } from '../../../core/protocol/errors.js';
import { ensureDirectory } from '../../../node/storage/ensure-directory.js';
import {
  courseOf,
  type ExternalProgram,
  hasSockets,
  type ProgramAssignment,
} from '../../scenario/programs/external-program.js';
import { findBuiltProgram } from '../../supervisor/built-program.js';
import { SupervisorClient, splitFailure } from '../../supervisor/process-handle.js';
import type { LaunchOptions } from '../../supervisor/protocol.js';
import { prepareSandbox, sandboxOf } from '../../supervisor/sandbox.js';
import { removeDirectory } from '../../supervisor/supervisor.js';
import { applyRecipe, copyDirectory, runBuild, writeFiles } from './build-program.js';

/** Programs of others in directories of their own, which are removed with it, also after a crash of this process. */
export class ExternalPrograms {
  readonly freePorts = new FreePorts();
  private root: Promise<string> | undefined;
  /** The programs with the commands of their recipes. */
  private readonly prepared = new Map<ExternalProgram, ExternalProgram>();
  /** The directory of each build, by its options. */
  private readonly builds = new Map<string, Promise<string | undefined>>();
  private created = 0;
  private readonly stop = (): void => void this.supervisor.close();

  /** `signal`: kills all that runs; builds fail then. `supervisor`: of a network, which it is closed with. */
  constructor(
    private readonly signal?: AbortSignal,
    readonly supervisor: SupervisorClient = SupervisorClient.open(findBuiltProgram()),
  ) {
    signal?.addEventListener('abort', this.stop, { once: true });
  }

  /** The directory of a node, the same in all its instances; builds the program first where that is not done. Throws PROGRAM_FAILED, INVALID_REQUEST. */
  async directoryOf(node: number | string, program: ExternalProgram): Promise<string> {
    const built = await this.build(program);
    if (built !== undefined && program.isInPlace) return built;
    const directory = join(await this.rootDirectory(), `node-${node}`);
    if (existsSync(directory)) return directory;
    if (built === undefined) {
      ensureDirectory(directory); // another network may be at it, too
      await writeFiles(directory, program.files ?? {});
    } else await copyDirectory(built, directory);
    if (program.isSandboxed) await prepareSandbox(directory);
    return directory;
  }

  /** A new directory: with a copy of the built program, or empty. Throws PROGRAM_FAILED, INVALID_REQUEST. */
  async createDirectory(program?: ExternalProgram): Promise<string> {
    return program === undefined
      ? mkdtemp(join(await this.rootDirectory(), 'new-'))
      : this.directoryOf(`copy-${this.created++}`, program);
  }

  /** Removes such a directory, whose programs are gone. */
  async removeDirectory(directory: string): Promise<void> {
    await removeDirectory(directory);
    await removeDirectory(sandboxOf(directory).home);
  }

  /** The program with all its commands: a recipe for its directory is looked for once. Throws PROGRAM_FAILED, INVALID_REQUEST. */
  withRecipe(given: ExternalProgram): ExternalProgram {
    const program = this.prepared.get(given) ?? applyRecipe(given).program;
    this.prepared.set(given, program);
    return program;
  }

  /** The same programs, in the directories in which they have been built. Throws PROGRAM_FAILED, INVALID_REQUEST. */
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

  /** The directory in which a program is built; undefined where it has none. Throws PROGRAM_FAILED, INVALID_REQUEST. */
  build(program: ExternalProgram): Promise<string | undefined> {
    const { directory, isInPlace, isSandboxed, files, fetch, build } = program;
    const key = JSON.stringify({ directory, isInPlace, isSandboxed, files, fetch, build });
    let built = this.builds.get(key);
    if (built === undefined) this.builds.set(key, (built = this.buildAnew(program, this.builds.size)));
    return built;
  }

  /** Why this machine is to blame for the failure of a program; undefined: it is not. Tries its tools and its network without any file of the program. */
  async findMachineFault(program: ExternalProgram, { message, metadata }: PeersterError): Promise<string | undefined> {
    const { trial = [], fetchTrial, fetch = [], build, node, client = '' } = program;
    const isFetching = metadata['step'] === 'fetch';
    if (isFetching && fetchTrial === undefined) return message;
    const tools = [...fetch, ...build, node, client].flatMap(
      (each) => /(?<=^(?:env \S+ )?)(?!env )[\w.+-]+(?=\s|$)/.exec(each) ?? [],
    );
    const needed = [...new Set(tools)].map(
      (tool) => `command -v ${tool} || { echo '${tool} is not installed on this machine'; exit 1; }`,
    );
    const commands = [ROOM, ...needed, ...trial, ...(isFetching ? (fetchTrial ?? []) : [])];
    try {
      const directory = await this.createDirectory();
      await this.build({ ...program, directory, isInPlace: false, files: {}, fetch: commands, build: [] });
      return metadata['missingTool'];
    } catch (error) {
      const { title, lines } = splitFailure((error as Error).message);
      return lines.map((line) => line.trim()).join('; ') || title;
    }
  }

  /** Ends all that it has started, and removes the directories. */
  async close(): Promise<void> {
    this.signal?.removeEventListener('abort', this.stop);
    await this.supervisor.close();
    if (this.root !== undefined) await removeDirectory(await this.root);
  }

  private async buildAnew(program: ExternalProgram, number: number): Promise<string | undefined> {
    const { directory, isInPlace, files = {} } = program;
    if (directory === undefined) return undefined;
    if (!(await stat(directory).catch(() => undefined))?.isDirectory())
      throw invalidRequest(`program directory ${directory} does not exist`);
    if (isInPlace && Object.keys(files).length > 0)
      throw invalidRequest(
        `cannot run ${directory} in place: the build generates ${Object.keys(files).join(', ')}, which requires a copy of the directory`,
      );
    const buildDirectory = isInPlace ? directory : join(await this.rootDirectory(), `build-${number}`);
    if (!isInPlace) {
      await copyDirectory(directory, buildDirectory);
      for (const name of courseOf(program).programs?.directories ?? [])
        await mkdir(join(buildDirectory, name)).catch(() => {}); // it is there
    }
    await runBuild(program, buildDirectory, this.supervisor);
    return buildDirectory;
  }

  private rootDirectory(): Promise<string> {
    this.root ??= mkdtemp(join(tmpdir(), 'peerster-network-')).then((directory) => {
      this.supervisor.removeAtExit(directory);
      return directory;
    });
    return this.root;
  }
}

/** Fails where no compiler gets far. That is measured, for a program may print what it likes. */
const ROOM =
  "head -c 33554432 /dev/zero > room && rm room || { echo 'the disk is full: free some space, or set TMPDIR to a directory on another disk'; exit 1; }";

/**
 * The directory, the limits and the sandbox of a node or a client. Each process of a program is started with them, so that none is left outside. Without a program it
 * has the rights of this process.
 */
export function surroundingsOf(program: ExternalProgram | undefined, directory: string): Omit<LaunchOptions, 'argv'> {
  if (program === undefined) return { directory };
  const network = hasSockets(program) ? 'shared' : 'none';
  const { disk, ...limits } = program.limits;
  // A directory that nodes share may have any size.
  return {
    directory,
    bin: program.bin,
    limits: program.isInPlace ? limits : { ...limits, disk },
    sandbox: program.isSandboxed ? sandboxOf(directory, network) : undefined,
  };
}

/** Ports below those that the system assigns by itself: no other program gets one of these by chance before its node does. */
const FIRST = 15_000;
const END = 32_000;

/** Starts of a node that finds its ports taken: another program may get one after it was chosen. */
export const MOST_STARTS = 3;

/** Allocates free ports, each once. */
export class FreePorts {
  private next = randomInt(FIRST, END);

  /** A port that is free for UDP and TCP. */
  async take(): Promise<number> {
    for (let tried = FIRST; tried < END; tried++) {
      this.next = this.next + 1 < END ? this.next + 1 : FIRST;
      const port = this.next; // others take theirs while this one is tried
      if (await areFree([port])) return port;
    }
    throw new Error(`all ports from ${FIRST} to ${END - 1} are in use`);
  }
}

/** Whether ports are free for UDP and TCP. That is tried, also after a program has failed: it may print what it likes. */
export async function areFree(ports: readonly number[]): Promise<boolean> {
  for (const port of ports) {
    const at = { port, exclusive: true };
    if (!(await canListen(createSocket('udp4').bind(at))) || !(await canListen(createServer().listen(at))))
      return false;
  }
  return true;
}

/** Whether a socket that is being opened gets its port. It is closed afterward. */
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

const UDP = ['/proc/net/udp', '/proc/net/udp6'];
const TCP = ['/proc/net/tcp', '/proc/net/tcp6'];

/**
 * Whether any process has a socket at that port; undefined where the system does not report it. The kernel takes milliseconds for a table of TCP: those are read
 * last, and only if they are needed.
 */
export async function isPortOpen(port: number, kind: 'udp' | 'any'): Promise<boolean | undefined> {
  const local = new RegExp(`^ *\\d+: [0-9A-F]+:${port.toString(16).toUpperCase().padStart(4, '0')} `, 'm');
  for (const path of kind === 'udp' ? UDP : [...UDP, ...TCP]) {
    const table = await readFile(path, 'latin1').catch(() => undefined);
    if (table === undefined && path === UDP[0]) return undefined;
    if (table !== undefined && local.test(table)) return true;
  }
  return false;
}
