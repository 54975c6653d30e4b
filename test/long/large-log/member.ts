// One `peerster node` process in the large-log check, and its measurements.

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { type Connection, connect } from '../../../clients/typescript/src/connect.js';

export class Member {
  /** Whether the check has begun to stop the process. From then on, calls may fail. */
  isStopping = false;

  private constructor(
    readonly name: string,
    readonly epoch: string,
    readonly connection: Connection,
    private readonly child: ChildProcess,
    private readonly metricsPort: number,
  ) {}

  /** Starts the program in `directory/dist`, and waits until it serves calls. */
  static async start(directory: string, name: string, metricsPort: number, flags: readonly string[]): Promise<Member> {
    const stderr = openSync(join(directory, `${name}.log`), 'a');
    const own = [`-name=${name}`, `-data=${name}`, `-metrics=${metricsPort}`, '-UIPort=0', '-output=none', '-ready'];
    const child = spawn(process.execPath, ['dist/peerster.cjs', 'node', ...own, ...flags], {
      cwd: directory,
      stdio: ['ignore', 'pipe', stderr],
    });
    closeSync(stderr);
    const kill = (): void => void child.kill('SIGKILL');
    process.once('exit', kill);
    child.once('exit', () => process.off('exit', kill));
    const line = await new Promise<string>((resolve, reject) => {
      createInterface({ input: child.stdout as Readable }).once('line', resolve);
      child.once('exit', () => reject(new Error(`${name} exited at startup`)));
    });
    const connection = connect((JSON.parse(line) as { uiAddress: string }).uiAddress);
    const self = (await connection.node.listMembers({})).members.find(({ local }) => local);
    if (self === undefined) throw new Error(`${name} does not list itself as a member`);
    return new Member(name, self.epoch, connection, child, metricsPort);
  }

  /** The highest resident memory of the process so far, in MiB. */
  get peakMiB(): number {
    return this.readCounter('status', /VmHWM:\s+(\d+)/) / 1_024;
  }

  /** Number of bytes that the process has read from files, including the page cache. Datagrams do not count. */
  get readBytes(): number {
    return this.readCounter('io', /rchar: (\d+)/);
  }

  /** Returns the reason why the member is not ready, if any. */
  async findReadinessProblem(): Promise<string | undefined> {
    const response = await fetch(`http://127.0.0.1:${this.metricsPort}/readyz`);
    const text = await response.text();
    return response.ok ? undefined : text.trim();
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    this.isStopping = true;
    if (this.child.kill(signal)) await once(this.child, 'exit');
    this.connection.close();
  }

  private readCounter(file: string, pattern: RegExp): number {
    return Number(pattern.exec(readFileSync(`/proc/${this.child.pid}/${file}`, 'utf8'))?.[1]);
  }
}
