// What callers of the API get where a method throws: a gRPC status, whose details have the reason for programs, one ErrorInfo with the error's code and its
// metadata.
import { BinaryWriter } from '@bufbuild/protobuf/wire';
import { type CallContext, ServerError, Status } from 'nice-grpc-common';
import { ErrorInfo } from 'nice-grpc-error-details';
import { PeersterError } from '../core/protocol/errors.js';
import { STATUS } from './status-codes.js';

/** Metadata in the trailer of a failed call: its google.rpc.Status. */
export const DETAILS_KEY = 'grpc-status-details-bin';

/** A status with its google.rpc.Status, encoded. */
interface DetailedStatus {
  readonly error: ServerError;
  readonly details: Uint8Array;
}

/** Called with a fault of this program: what a method threw that is no `PeersterError`. */
export type OnInternalError = (message: string, error: unknown) => void;

/** The default `OnInternalError`: a warning of the process. */
export function emitWarning(message: string, error: unknown): void {
  process.emitWarning(`${message}: ${error instanceof Error ? error.stack : String(error)}`);
}

/** The error to throw for what a method has thrown, its details already in the trailer. What another server has answered stays as it is. */
export function answerError(
  error: unknown,
  { signal, trailer }: CallContext,
  onInternalError: OnInternalError,
): ServerError {
  if (error instanceof ServerError) return error;
  const status = error instanceof PeersterError ? toStatus(error) : signal.aborted ? canceled() : internal();
  if (status.error.code === Status.INTERNAL) onInternalError('internal error while handling an API call', error);
  trailer.set(DETAILS_KEY, status.details);
  return status.error;
}

export function toStatus({ code, message, metadata }: PeersterError): DetailedStatus {
  return detailed(STATUS[code], code, message, metadata);
}

/** The status for a fault of this program. The cause goes to the log, not to the caller. */
function internal(): DetailedStatus {
  return detailed(Status.INTERNAL, 'INTERNAL', 'internal error; see the server log for details');
}

function canceled(): DetailedStatus {
  return detailed(Status.CANCELLED, 'CANCELLED', 'the caller canceled the call');
}

/** Characters of a status message and of one fact. They travel in HTTP/2 trailers, of which clients accept about 8 KiB. */
const LONGEST = { message: 600, fact: 1_000 };

function detailed(
  code: Status,
  reason: string,
  text: string,
  metadata: Readonly<Record<string, string>> = {},
): DetailedStatus {
  const truncated = Object.fromEntries(
    Object.entries(metadata).map(([name, value]) => [name, truncate(value, LONGEST.fact)]),
  );
  const message = truncate(text, LONGEST.message);
  const info = ErrorInfo.encode({ $type: ErrorInfo.$type, reason, domain: 'peerster', metadata: truncated }).finish();
  return { error: new ServerError(code, message), details: encodeStatus(code, message, info) };
}

/** A google.rpc.Status with one ErrorInfo. */
function encodeStatus(code: Status, message: string, info: Uint8Array): Uint8Array {
  const writer = new BinaryWriter().uint32(8).int32(code).uint32(18).string(message);
  writer.uint32(26).fork().uint32(10).string(`type.googleapis.com/${ErrorInfo.$type}`).uint32(18).bytes(info).join();
  return writer.finish();
}

/** Cut to a length, and well-formed: half a surrogate pair cannot be percent-encoded, so that the transport would throw. */
function truncate(text: string, longest: number): string {
  const cut = text.length <= longest ? text : `${text.slice(0, longest)}…`;
  return cut.replace(/\p{Surrogate}/gu, '\uFFFD');
}

/** Why the calls of a server end that closes. */
export function closedError(): PeersterError {
  return new PeersterError('CLOSED', 'the server is shutting down');
}
