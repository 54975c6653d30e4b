// Reads standard input and the files that are named on the command line.

import { describeReadError, readBoundedFile, readBoundedStream } from '../system/read-bounded.js';
import type { InputLimitName } from '../text/input-limits.js';
import { createStreamDecoder, decodeText } from '../text/utf8.js';
import { type Io, UsageError } from './io.js';

type Input = Pick<Io, 'stdin' | 'isInputTerminal' | 'err'>;

/** Combined size of a byte order mark and a line ending, which do not count toward the limit of an argument. */
const FRAMING_BYTES = 5;

/**
 * Returns standard input. If it is a terminal, first prints a prompt so that the command does not appear to hang.
 *
 * @param content Description of the expected input, for the prompt.
 */
export function openStandardInput(io: Input, content: string): AsyncIterable<Uint8Array> {
  if (io.isInputTerminal) io.err(`reading ${content} from standard input; press Ctrl-D on an empty line to finish\n`);
  return io.stdin;
}

/** Reads a file, or standard input if `path` is `-`. Throws UsageError if the input is unreadable or too large. */
export async function readInput(path: string, io: Input, content: string, limit: InputLimitName): Promise<Buffer> {
  try {
    return path === '-' ? await readBoundedStream(openStandardInput(io, content), limit) : readBoundedFile(path, limit);
  } catch (error) {
    throw unreadableInput(path, error);
  }
}

/**
 * Returns the argument, or the text on standard input if the argument is `-`. One trailing newline, such as `echo`
 * adds, is removed from the input.
 */
export async function readArgument(
  argument: string,
  io: Input,
  content: string,
  limit: InputLimitName,
): Promise<string> {
  if (argument !== '-') return argument;
  try {
    const bytes = await readBoundedStream(openStandardInput(io, content), limit, FRAMING_BYTES);
    return decodeText(bytes).replace(/\r?\n$/, '');
  } catch (error) {
    throw unreadableInput('-', error);
  }
}

/**
 * Yields the lines that each chunk of standard input completes, without their line endings. A line with more than
 * `maxLength` characters is yielded before its end arrives, which bounds the buffer. The caller must reject that line.
 */
export async function* readLines(input: AsyncIterable<Uint8Array>, maxLength: number): AsyncGenerator<string[], void> {
  const decodeChunk = createStreamDecoder();
  const decode = (chunk: Uint8Array, isLast: boolean): string => {
    try {
      return decodeChunk(chunk, isLast);
    } catch (error) {
      throw new Error(`standard input is ${(error as Error).message}`, { cause: error });
    }
  };
  let partial = '';
  for await (const chunk of input) {
    const lines = (partial + decode(chunk, false)).split(/\r?\n/);
    // A chunk can end between the CR and the LF of a line of maximum length. Allow one extra character, so that such a
    // line is not treated as too long.
    partial = (lines.at(-1) as string).length > maxLength + 1 ? '' : (lines.pop() as string);
    yield lines;
  }
  yield [partial + decode(new Uint8Array(), true)];
}

/** Returns the error for a file that cannot be read or decoded. The path `-` stands for standard input. */
export function unreadableInput(path: string, error: unknown): UsageError {
  const name = path === '-' ? 'standard input' : path;
  return new UsageError(`cannot read ${name}: ${describeReadError(error)}`, { cause: error });
}
