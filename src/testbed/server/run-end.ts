// The end of a run on the server. `CreateNetworkRequest.stop_at_end` describes the rules for users.

import { toMilliseconds } from '../../api/messages/durations.js';
import { invalidRequest, PeersterError } from '../../core/protocol/errors.js';
import type { CreateNetworkRequest, GetReportResponse } from '../../gen/peerster/v1alpha/network.js';
import { formatSeconds } from '../checker/format.js';
import type { Time } from '../engines/time.js';
import { roundToMicroseconds } from '../scenario/links/link-rule.js';
import type { Scenario } from '../scenario/scenario.js';

/** Returns the network time at which a requested run ends, in milliseconds, or undefined if the run has no end. */
export function readEndTime(
  { recording, stopAtEnd }: CreateNetworkRequest,
  { warmUp, end }: Scenario,
  now: number,
): number | undefined {
  if (recording === undefined) return stopAtEnd && end.kind === 'at' ? now + warmUp + end.ms : undefined;
  if (recording.endTime === undefined) throw invalidRequest('recording.end_time is required');
  return roundToMicroseconds(toMilliseconds(recording.endTime, 'recording.end_time'));
}

/** Pauses a virtual clock at the end of a run, and keeps the report of that moment if time passes nevertheless. */
export class RunEnd {
  private lastReport: Promise<GetReportResponse> | undefined;

  /** @param at The end, in milliseconds of network time. */
  constructor(
    private readonly time: Time,
    readonly at: number,
    closing: AbortSignal,
    private readonly measure: () => Promise<GetReportResponse>,
  ) {
    const stop = (): void => {
      if (time.isVirtual) time.setSpeed(0);
      this.lastReport = measure();
      this.lastReport.catch(() => {}); // GetReport reports the error.
    };
    closing.addEventListener('abort', time.at(at, stop, 'as command'), { once: true });
  }

  /** Returns the current report until time has passed the end. The last commands of a replay run at the end itself. */
  report(): Promise<GetReportResponse> {
    if (this.lastReport === undefined) return this.measure();
    if (this.time.now <= this.at) this.lastReport = this.measure();
    return this.lastReport;
  }

  /** Shortens a duration, in milliseconds, so that virtual time does not pass the end. */
  limit(ms: number): number {
    const { isVirtual, now } = this.time;
    return isVirtual ? Math.min(ms, Math.max(0, roundToMicroseconds(this.at - now))) : ms;
  }

  /** Throws INVALID_STATE if the speed would start the clock of a run that has ended. */
  checkSpeed(speed: number): void {
    if (speed > 0 && this.limit(Number.POSITIVE_INFINITY) === 0)
      throw new PeersterError(
        'INVALID_STATE',
        `cannot start the clock because the run ended at ${formatSeconds(this.at)}; create a new network`,
      );
  }
}
