// The outputs of an event loop's handlers, which are best-effort sends, log lines and errors. They need no response, so
// they travel with the loop's next request.

import { Console } from 'node:console';
import { Writable } from 'node:stream';
import type { SendMessageRequest } from '../../../src/gen/peerster/v1/node.js';
import type * as api from '../../../src/gen/peerster/v1alpha/network.js';
import { fromDuration } from './durations.js';
import { LONE_SURROGATE, toReportText } from './options.js';

const MAX_PAYLOAD_BYTES = 8_192;
/** Keeps a line below the size of the largest message. The trace shortens a long line further. */
const MAX_LOG_CHARACTERS = 2_000;
/** Keeps a request with the largest outputs below gRPC's limit of 4 MiB. */
const MAX_OUTPUTS_PER_REQUEST = 256;

/** The changes that a loop has not sent yet. */
export class UnsentChanges {
  /** The changes for the next request. */
  current = createRequest();
  /** Earlier outputs, which fill whole requests. */
  readonly fullRequests: api.RunEventLoopRequest[] = [];

  get hasOutputs(): boolean {
    return this.current.outputs.length > 0 || this.fullRequests.length > 0;
  }

  addOutput(taskId: number, output: api.HandlerOutput['output']): void {
    const { consumedEventCount, outputs } = this.current;
    if (outputs.push({ taskId, consumedEventCount, output }) < MAX_OUTPUTS_PER_REQUEST) return;
    this.fullRequests.push({ ...createRequest(), consumedEventCount, outputs });
    this.current = { ...this.current, consumedEventCount: 0, outputs: [] };
  }

  /** Removes the changes for the next request, which must follow the full requests. */
  take(action: api.RunEventLoopRequest['action']): api.RunEventLoopRequest {
    const request = { ...this.current, action };
    this.current = createRequest();
    return request;
  }
}

function createRequest(): api.RunEventLoopRequest {
  return { consumedEventCount: 0, newTimers: [], canceledTimerIds: [], outputs: [], action: undefined };
}

/** Converts a best-effort send, unless its payload is invalid or it has an option that an output cannot express. */
export function toBestEffortSend(request: SendMessageRequest): api.BestEffortSend | undefined {
  const { bestEffort, destination, text, data, topic, requestId, minReplicas, timeout } = request;
  if (!bestEffort || topic || requestId || minReplicas || fromDuration(timeout) < 0) return undefined;
  const isText = typeof text === 'string' && text !== '';
  const size = isText ? Buffer.byteLength(text) : (data?.length ?? 0);
  if (size === 0 || size > MAX_PAYLOAD_BYTES || (text && data?.length) || LONE_SURROGATE.test(text)) return undefined;
  // The handler may reuse its buffer.
  const payload = isText
    ? { $case: 'text' as const, value: text }
    : { $case: 'data' as const, value: Uint8Array.from(data ?? []) };
  return { destination, payload };
}

/** Limits the length of a text, and replaces unpaired surrogates. */
export function toTraceText(text: string): string {
  return toReportText(text, MAX_LOG_CHARACTERS);
}

/** Returns a console that passes each line to `write`, with the level of the method that has logged it. */
export function createConsole(write: (line: api.LogLine) => void): Console {
  let level = 'INFO';
  const stdout = new Writable({
    decodeStrings: false,
    write(chunk: string, _encoding, done) {
      write({ level, text: toTraceText(chunk.slice(0, -1)) });
      done();
    },
  });
  const result = new Console({ stdout, colorMode: false, inspectOptions: { breakLength: Number.POSITIVE_INFINITY } });
  for (const method of ['debug', 'warn', 'error'] as const)
    result[method] = (...values: unknown[]) => {
      level = method.toUpperCase();
      try {
        result.log(...values);
      } finally {
        level = 'INFO';
      }
    };
  return result;
}
