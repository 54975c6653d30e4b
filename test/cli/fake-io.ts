import type { Io } from '../../src/cli/io.js';
import { main } from '../../src/cli/main.js';

/** An in-memory `Io` that captures a command's output, for running commands inside a test. */
export class FakeIo implements Io {
  readonly outFd: number = -1;
  readonly errFd: number = -1;
  readonly isInteractive = false;
  isInputTerminal = false;
  isOutputTerminal = false;
  readonly stop = new AbortController();
  stdout = '';
  stderr = '';

  constructor(
    readonly env: Readonly<Record<string, string>> = {},
    readonly stdin: AsyncIterable<Uint8Array> = inputChunks(''),
  ) {}

  out(text: string | Uint8Array): void {
    this.stdout += typeof text === 'string' ? text : Buffer.from(text).toString();
  }

  err(text: string): void {
    this.stderr += text;
  }

  preserveExitStatus(): void {}

  stopSignal(): AbortSignal {
    return this.stop.signal;
  }
}

/** Returns a fake standard input that yields the given chunks. */
export async function* inputChunks(...chunks: readonly (string | Uint8Array)[]): AsyncGenerator<Uint8Array> {
  for (const chunk of chunks) yield Buffer.from(chunk as string);
}

/** Runs a command line in this process and returns its exit status and captured output. */
export async function run(...argv: readonly string[]): Promise<{ readonly status: number; readonly io: FakeIo }> {
  const io = new FakeIo();
  return { status: await main(argv, io), io };
}
