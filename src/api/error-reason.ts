// Reads the reason of a failed call, whether the node runs in this process or in another.

import { BinaryReader } from '@bufbuild/protobuf/wire';
import { type CallContext, ServerError } from 'nice-grpc-common';
import { ErrorInfo } from 'nice-grpc-error-details';
import { type ErrorCode, PeersterError } from '../core/protocol/errors.js';
import { STATUS_DETAILS_KEY } from './status.js';

/** Reports whether a call failed with `reason`. The reason of a node in another process is in the call's trailers. */
export function hasReason(error: unknown, reason: ErrorCode, { trailer }: CallContext): boolean {
  if (error instanceof PeersterError) return error.code === reason;
  const status = trailer.get(STATUS_DETAILS_KEY);
  if (!(error instanceof ServerError) || status === undefined) return false;
  // The details are field 3 of google.rpc.Status. Each is a google.protobuf.Any with a type URL and a value.
  return readFields(status, 3).some(
    (detail) =>
      new TextDecoder().decode(readFields(detail, 1)[0]).endsWith(`/${ErrorInfo.$type}`) &&
      readFields(detail, 2).some((info) => ErrorInfo.decode(info).reason === reason),
  );
}

/** Returns the values of a length-delimited field of an encoded message. */
function readFields(message: Uint8Array, field: number): Uint8Array[] {
  const values: Uint8Array[] = [];
  for (const reader = new BinaryReader(message); reader.pos < reader.len;) {
    const [number, type] = reader.tag();
    if (number === field) values.push(reader.bytes());
    else reader.skip(type);
  }
  return values;
}
