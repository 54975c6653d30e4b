// Helpers that start `peerster` commands for end-to-end tests, either as child processes (`TestProcess`) or inside the
// test process (`InProcessCommand`). `TestProcesses` tracks both kinds for cleanup.

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { main } from '../../src/cli/main.js';
import { FakeIo } from '../cli/fake-io.js';
import { PROGRAM } from '../support/build.js';

/** The JSON object that a node prints when it is started with -ready. */
export interface ReadyMessage {
  readonly name: string;
  readonly gossipAddress: string;
  readonly uiAddress: string;
  /** URL of the web UI, or undefined if the node does not serve it. */
  readonly webUrl?: string;
  /** URL of the metrics endpoint, or undefined if metrics are disabled. */
  readonly metricsUrl?: string;
  readonly incarnation: string;
  readonly pid: number;
}

/** Matches the line that -ready prints. */
const READY = /^\{"ready":true.*\n/m;

/** A child process whose output is captured, so that tests can wait for specific output. */
export class TestProcess {
  stdout = '';
  stderr = '';
  readonly child: ChildProcess;
  readonly exited: Promise<number | null>;
  private waiting: (() => void)[] = [];
  private closed = false;

  constructor(command: string, argv: readonly string[], env: Readonly<Record<string, string>> = {}) {
    this.child = spawn(command, argv, { env: { ...process.env, ...env }, stdio: ['ignore', 'pipe', 'pipe'] });
    this.child.stdout?.setEncoding('utf8').on('data', (text: string) => this.notify(() => (this.stdout += text)));
    this.child.stderr?.setEncoding('utf8').on('data', (text: string) => this.notify(() => (this.stderr += text)));
    this.exited = once(this.child, 'close').then(([code]) => {
      this.notify(() => (this.closed = true));
      return code as number | null;
    });
  }

  get lines(): readonly string[] {
    return this.stdout.split('\n').slice(0, -1);
  }

  get errorLines(): readonly string[] {
    return this.stderr.split('\n').slice(0, -1);
  }

  /** Waits until `condition` is true. Throws if the process exits first. */
  async until(condition: (program: this) => boolean): Promise<void> {
    while (!condition(this)) {
      if (this.closed)
        throw new Error(`the process exited with status ${this.child.exitCode}: ${this.stdout}${this.stderr}`);
      await new Promise<void>((resolve) => this.waiting.push(resolve));
    }
  }

  async ready(): Promise<ReadyMessage> {
    await this.until(({ stdout }) => READY.test(stdout));
    return JSON.parse(READY.exec(this.stdout)?.[0] as string) as ReadyMessage;
  }

  /** Sends a signal to the process and returns its exit status. */
  stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
    this.child.kill(signal);
    return this.exited;
  }

  private notify(note: () => unknown): void {
    note();
    const waiting = this.waiting;
    this.waiting = [];
    for (const resolve of waiting) resolve();
  }
}

/** A `FakeIo` that also captures direct writes to the output file descriptors, using temporary files. */
class FileIo extends FakeIo {
  private readonly directory = mkdtempSync(join(tmpdir(), 'peerster-local-'));
  override readonly outFd = openSync(join(this.directory, 'out'), 'w');
  override readonly errFd = openSync(join(this.directory, 'err'), 'w');

  read(name: 'out' | 'err'): string {
    return readFileSync(join(this.directory, name), 'utf8');
  }

  remove(): void {
    for (const fd of [this.outFd, this.errFd]) closeSync(fd);
    rmSync(this.directory, { recursive: true });
  }
}

/**
 * A long-running `peerster` command inside the test process. Use this class if a test needs a node or server but not a
 * separate process, which takes about 0.3 s of CPU time to start.
 */
export class InProcessCommand {
  readonly exited: Promise<number>;
  private readonly io = new FileIo();
  /** The final stdout and stderr, or undefined while the command is running. */
  private last: readonly [string, string] | undefined;

  constructor(argv: readonly string[], { isOutputTerminal = false } = {}) {
    const io = Object.assign(this.io, { isOutputTerminal });
    this.exited = main(argv, io).then((status) => {
      this.last = [io.stdout + io.read('out'), io.stderr + io.read('err')];
      io.remove();
      return status;
    });
  }

  get stdout(): string {
    return this.last?.[0] ?? this.io.stdout + this.io.read('out');
  }

  get stderr(): string {
    return this.last?.[1] ?? this.io.stderr + this.io.read('err');
  }

  /** Waits until `condition` is true. Throws if the command exits first. */
  async until(condition: (program: this) => boolean): Promise<void> {
    while (!condition(this)) {
      if (this.last !== undefined) throw new Error(`the command exited: ${this.last.join('')}`);
      await sleep(5);
    }
  }

  async ready(): Promise<ReadyMessage> {
    await this.until(({ stdout }) => READY.test(stdout));
    return JSON.parse(READY.exec(this.stdout)?.[0] as string) as ReadyMessage;
  }

  /** Stops the command as SIGTERM would, and returns its exit status. */
  stop(): Promise<number> {
    this.io.stop.abort();
    return this.exited;
  }
}

/** Starts programs for a test and tracks them, so that `killAll` can stop them when the test ends. */
export class TestProcesses {
  private readonly all: TestProcess[] = [];
  private readonly local: InProcessCommand[] = [];

  start(argv: readonly string[], env?: Readonly<Record<string, string>>): TestProcess {
    return this.run(process.execPath, [PROGRAM, ...argv], env);
  }

  run(command: string, argv: readonly string[], env?: Readonly<Record<string, string>>): TestProcess {
    const program = new TestProcess(command, argv, env);
    this.all.push(program);
    return program;
  }

  /** Starts a node in a child process and waits until it is ready. The node uses ephemeral ports by default. */
  async node(...argv: string[]): Promise<TestProcess & { readonly info: ReadyMessage }> {
    const program = this.start(['node', '-UIPort=0', '--gossip-addr=127.0.0.1:0', '-ready', ...argv]);
    return Object.assign(program, { info: await program.ready() });
  }

  /** Starts a `peerster` command inside the test process. */
  startLocally(...argv: string[]): InProcessCommand {
    const program = new InProcessCommand(argv);
    this.local.push(program);
    return program;
  }

  /** Starts a node inside the test process and waits until it is ready. The node uses ephemeral ports by default. */
  async localNode(...argv: string[]): Promise<InProcessCommand & { readonly info: ReadyMessage }> {
    const node = this.startLocally('node', '-UIPort=0', '--gossip-addr=127.0.0.1:0', '-ready', ...argv);
    return Object.assign(node, { info: await node.ready() });
  }

  /** Runs a `peerster` command in a child process and waits for it to exit. */
  async runToEnd(
    ...argv: string[]
  ): Promise<{ status: number | null; lines: readonly string[]; errorLines: readonly string[] }> {
    const program = this.start(argv);
    const status = await program.exited;
    return { status, lines: program.lines, errorLines: program.errorLines };
  }

  async killAll(): Promise<void> {
    await Promise.all([
      ...this.all.splice(0).map((program) => program.stop('SIGKILL')),
      ...this.local.splice(0).map((program) => program.stop()),
    ]);
  }
}
