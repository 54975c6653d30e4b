// The options and the call that `peerster network fault` and `partition` share.

import { toDuration } from '../../../../clients/typescript/src/durations.js';
import type * as api from '../../../gen/peerster/v1alpha/network.js';
import { Option } from '../../parser/declarations.js';
import { parseDurationMs } from '../../parser/values.js';
import type { HandlerContext, HandlerOutput } from './call-server.js';

export const FAULT_OPTIONS = [
  new Option('--id <name>', 'fault ID, for use with the heal command'),
  new Option('--for <duration>', 'heal the fault automatically after this duration, for example 5s').overridable(),
] as const;

/** The options that set the ID and the duration of a fault. */
export interface CommonFaultFlags {
  readonly id?: string;
  readonly for?: string;
}

export async function addFault(
  { networks, network, io, flags: { id = '', for: durationText } }: HandlerContext<CommonFaultFlags>,
  fault: api.DeepPartial<api.Fault>,
): Promise<HandlerOutput> {
  const duration = durationText === undefined ? undefined : toDuration(parseDurationMs(durationText, '--for'));
  const { ids, notes } = await networks.addFaults({ network, faults: [{ ...fault, id, duration }] });
  for (const note of notes) io.err(`note: ${note}\n`);
  return [ids[0], `injected: ${ids[0]}`];
}
