import type { IncomingHttpHeaders } from 'node:http';
import { MAX_TIMER_DELAY_MS } from '../../system/system-clock.js';

/** Name of the Connect protocol header that carries the client's timeout, in milliseconds. */
export const TIMEOUT_HEADER = 'connect-timeout-ms';

/** Milliseconds per unit of the `grpc-timeout` header, for the units in which its eight digits can overflow a timer. */
const TIMEOUT_UNITS_MS: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1_000 };

/**
 * Removes the deadline of a gRPC, gRPC-Web or Connect call if it is too distant for a timer, because the libraries would
 * end the call early. The client still enforces its own deadline.
 */
export function removeDistantDeadline(headers: IncomingHttpHeaders): void {
  const [, amount, unit = ''] = /(\d{1,8})\s*([HMS])/.exec(String(headers['grpc-timeout'])) ?? [];
  if (Number(amount) * (TIMEOUT_UNITS_MS[unit] ?? 0) > MAX_TIMER_DELAY_MS) delete headers['grpc-timeout'];
  if (Number(headers[TIMEOUT_HEADER]) > MAX_TIMER_DELAY_MS) delete headers[TIMEOUT_HEADER];
}
