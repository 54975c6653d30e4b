// Converts exceptions to gRPC statuses. Each status carries one google.rpc.ErrorInfo with the error's code and
// metadata, so that programs can handle errors without parsing messages. An error with the metadata
// `retryAfterSeconds` also carries a google.rpc.RetryInfo.
import { BinaryWriter } from '@bufbuild/protobuf/wire';
import { type CallContext, ServerError, Status } from 'nice-grpc-common';
import { ErrorInfo, RetryInfo } from 'nice-grpc-error-details';
import { PeersterError } from '../core/protocol/errors.js';
import { utf8Length } from '../core/protocol/utf8.js';
import { ellipsize } from '../text/format.js';
import { GRPC_STATUS_CODES } from './status-codes.js';

/** Trailer key for the encoded google.rpc.Status of a failed call. */
export const STATUS_DETAILS_KEY = 'grpc-status-details-bin';

/** A gRPC error together with its encoded google.rpc.Status. */
interface DetailedStatus {
  readonly error: ServerError;
  readonly details: Uint8Array;
}

/** Callback for an exception that is not a `PeersterError`, which indicates a bug in the server. */
export type InternalErrorHandler = (message: string, error: unknown) => void;

/** The default `InternalErrorHandler`, which emits a process warning. */
export function emitWarning(message: string, error: unknown): void {
  const text = `${message}: ${error instanceof Error ? error.stack : String(error)}`;
  if (typeof process === 'object') process.emitWarning(text);
  else console.error(text); // The playground runs the handlers in a browser.
}

/**
 * Converts a handler's exception to a ServerError, and writes the error details to the trailers. An existing
 * ServerError, such as one forwarded from another server, is returned unchanged.
 */
export function toServerError(
  error: unknown,
  { signal, trailer }: CallContext,
  onInternalError: InternalErrorHandler,
): ServerError {
  if (error instanceof ServerError) return error;
  const status =
    error instanceof PeersterError ? toStatus(error) : signal.aborted ? canceledStatus() : internalStatus();
  if (status.error.code === Status.INTERNAL) onInternalError('internal error while handling an API call', error);
  trailer.set(STATUS_DETAILS_KEY, status.details);
  return status.error;
}

export function toStatus({ code, message, metadata }: PeersterError): DetailedStatus {
  return createStatus(GRPC_STATUS_CODES[code], code, message, metadata);
}

/** Returns the status for an unexpected exception. The cause is logged but not revealed to the client. */
function internalStatus(): DetailedStatus {
  return createStatus(Status.INTERNAL, 'INTERNAL', 'internal error; see the server log for details');
}

function canceledStatus(): DetailedStatus {
  return createStatus(Status.CANCELLED, 'CANCELLED', 'the caller canceled the call');
}

/**
 * Maximum sizes of a status message, of one metadata value and of all values together, in UTF-8 bytes. They are sent in
 * HTTP/2 trailers, which clients limit to 8 KiB. The message is sent percent-encoded, which can triple its size, and
 * again in Base64 together with the metadata.
 */
const MAX_BYTES = { message: 600, metadataValue: 1_000, metadata: 2_800 };

function createStatus(
  code: Status,
  reason: string,
  text: string,
  metadata: Readonly<Record<string, string>> = {},
): DetailedStatus {
  const truncated = truncateMetadata(metadata);
  const message = truncateStatusMessage(text);
  const info = ErrorInfo.encode({ $type: ErrorInfo.$type, reason, domain: 'peerster', metadata: truncated }).finish();
  const details = new Map<string, Uint8Array>([[ErrorInfo.$type, info]]);
  const seconds = metadata['retryAfterSeconds'];
  if (seconds !== undefined) {
    const retry = RetryInfo.fromPartial({ retryDelay: { seconds: Number(seconds) } });
    details.set(RetryInfo.$type, RetryInfo.encode(retry).finish());
  }
  return { error: new ServerError(code, message), details: encodeStatus(code, message, details) };
}

/** Encodes a google.rpc.Status with the given encoded details, by type name. */
function encodeStatus(code: Status, message: string, details: ReadonlyMap<string, Uint8Array>): Uint8Array {
  const writer = new BinaryWriter().uint32(8).int32(code).uint32(18).string(message);
  for (const [type, value] of details)
    writer.uint32(26).fork().uint32(10).string(`type.googleapis.com/${type}`).uint32(18).bytes(value).join();
  return writer.finish();
}

/** Truncates the message of a gRPC status so that it fits into the trailers. */
export function truncateStatusMessage(text: string): string {
  return truncate(text, MAX_BYTES.message);
}

/** Truncates metadata so that it fits into the trailers. Long values share the space that the short values leave. */
function truncateMetadata(metadata: Readonly<Record<string, string>>): Record<string, string> {
  const truncated = { ...metadata };
  const entries = Object.entries(metadata).sort(([, a], [, b]) => utf8Length(a) - utf8Length(b));
  let freeBytes = MAX_BYTES.metadata;
  for (const [index, [name, value]] of entries.entries()) {
    const share = Math.max(0, Math.floor(freeBytes / (entries.length - index)));
    truncated[name] = truncate(value, Math.min(share, MAX_BYTES.metadataValue));
    freeBytes -= utf8Length(truncated[name]);
  }
  return truncated;
}

/** Truncates a string and replaces unpaired surrogates, which would make the transport's percent-encoding throw. */
function truncate(text: string, maxBytes: number): string {
  const { read } = new TextEncoder().encodeInto(text, new Uint8Array(maxBytes));
  return ellipsize(text, read).replace(/\p{Surrogate}/gu, '\uFFFD');
}

/** Returns the error with which calls fail when the server shuts down. */
export function closedError(): PeersterError {
  return new PeersterError('CLOSED', 'the server is shutting down');
}

/** Returns the error with which the calls to a node fail when that node stops. */
export function nodeStoppedError(name: string): PeersterError {
  return new PeersterError('CLOSED', `${name} has stopped`);
}
