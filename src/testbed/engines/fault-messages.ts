// Conversion of faults and link selections to and from their protobuf messages.
//
// The conversion is driven by the fault definitions. Each case of the `Fault.kind` oneof is named after a fault kind,
// and its message has one field per parameter. If a kind has a single parameter, the case holds that value directly.
// Times are Duration messages.

import { toDuration } from '../../../clients/typescript/src/durations.js';
import { toMilliseconds } from '../../api/messages/durations.js';
import { enumToString } from '../../api/messages/enums.js';
import { invalidRequest } from '../../core/protocol/errors.js';
import type { Duration } from '../../gen/google/protobuf/duration.js';
import {
  type LinkSelection,
  type Fault as Message,
  NodeMemory,
  type NodeSelection,
} from '../../gen/peerster/v1alpha/network.js';
import { roundToMilliseconds } from '../network-file/schema/units.js';
import {
  describeLinkFault,
  FAULT_NAMES,
  type Fault,
  type FaultField,
  type FaultFields,
  faultDefinition,
  faultFields,
  type LinkFault,
} from '../scenario/faults/fault.js';
import { getLinkSelectorDefinition, type LinkSelector } from '../scenario/faults/link-selector.js';
import { roundToMicroseconds } from '../scenario/links/link-rule.js';
import type { NodePatterns } from '../scenario/node-patterns.js';
import type { RestartMemory } from '../scenario/scenario-node.js';

/** Converts a fault to its protobuf message. `remainingMs` is the time until the fault heals automatically. */
export function toFaultMessage(id: string, { on, fault }: LinkFault, remainingMs?: number): Message {
  return {
    id,
    selection: toLinkSelectionMessage(on),
    kind: toFaultKindMessage(fault),
    duration: remainingMs === undefined ? undefined : toDuration(remainingMs),
    description: describeLinkFault({ on, fault }),
  };
}

export function toFaultKindMessage(fault: Fault): Message['kind'] {
  const numbers = Object.entries(faultFields(fault)).map(([name, { unit }]) => {
    const value = fault[name as keyof Fault] as unknown as number;
    return [name, unit === 'ms' ? toDuration(value) : unit === 'bytes' ? BigInt(value) : value] as const;
  });
  const value = numbers.length === 1 ? numbers[0]?.[1] : Object.fromEntries(numbers);
  const whole = 'distribution' in fault ? { distribution: { $case: fault.distribution, value } } : value;
  return { $case: fault.kind, value: whole } as Message['kind'];
}

/**
 * Parses the `kind` oneof of a fault message. Throws INVALID_REQUEST if the kind or a required parameter is missing.
 */
export function readFaultKind(kind: Message['kind']): Fault {
  if (kind === undefined) throw invalidRequest(`fault kind is required; set one of ${formatAlternatives(FAULT_NAMES)}`);
  const { fields, distributions = {} } = faultDefinition({ kind: kind.$case });
  if (fields !== undefined) return { kind: kind.$case, ...readNumbers(kind.$case, fields, kind.value) } as Fault;
  const { distribution } = kind.value as {
    readonly distribution?: { readonly $case: string; readonly value: unknown };
  };
  if (distribution === undefined)
    throw invalidRequest(
      `a ${kind.$case} fault requires a distribution; set one of ${formatAlternatives(Object.keys(distributions))}`,
    );
  const { $case: name, value } = distribution;
  return {
    kind: kind.$case,
    distribution: name,
    ...readNumbers(`${kind.$case}.${name}`, distributions[name]?.fields ?? {}, value),
  } as Fault;
}

function readNumbers(path: string, fields: FaultFields, value: unknown): object {
  const entries = Object.entries(fields);
  if (entries.length === 1)
    return Object.fromEntries(entries.map(([name, field]) => [name, readNumber(path, field, value)]));
  const values = value as Readonly<Record<string, unknown>>;
  return Object.fromEntries(entries.map(([name, field]) => [name, readNumber(`${path}.${name}`, field, values[name])]));
}

function readNumber(path: string, { unit, description, default: defaultValue }: FaultField, value: unknown): number {
  if (value !== undefined)
    return unit === 'ms' ? roundToMicroseconds(toMilliseconds(value as Duration, path)) : Number(value);
  if (defaultValue !== undefined) return defaultValue;
  throw invalidRequest(`missing required fault field ${path} (${description})`);
}

/** Converts a Duration to whole milliseconds. Returns 0 if the field is unset. */
export function readWholeMs(duration: Duration | undefined, field: string): number {
  return duration === undefined ? 0 : roundToMilliseconds(toMilliseconds(duration, field));
}

function formatAlternatives(names: readonly string[]): string {
  return `${names.slice(0, -1).join(', ')} or ${names.at(-1)}`;
}

/**
 * Converts a LinkSelection message to a link selector.
 *
 * @param readNames Converts a NodeSelection message to node names or patterns.
 * @throws INVALID_REQUEST if the selection is contradictory.
 */
export function readLinkSelection(
  message: LinkSelection | undefined,
  readNames: (selection: NodeSelection | undefined) => NodePatterns,
): LinkSelector {
  const { senders: from, receivers: to, groups = [], oneWay = false } = message ?? {};
  if (groups.length > 0 && (from !== undefined || to !== undefined))
    throw invalidRequest('a link selection cannot combine groups with senders or receivers');
  if (groups.length > 0) return { links: oneWay ? 'oneWayAcross' : 'across', groups: groups.map(readNames) };
  if (from !== undefined && to !== undefined)
    return { links: oneWay ? 'oneWay' : 'between', groups: [readNames(from), readNames(to)] };
  if (from !== undefined) return { links: oneWay ? 'outOf' : 'of', groups: [readNames(from)] };
  if (to !== undefined) return { links: oneWay ? 'into' : 'of', groups: [readNames(to)] };
  if (oneWay) throw invalidRequest('one_way requires senders, receivers or groups');
  return { links: 'all' };
}

export function toLinkSelectionMessage(selection: LinkSelector): LinkSelection {
  if (selection.links === 'all') return { senders: undefined, receivers: undefined, oneWay: false, groups: [] };
  const { groups: count, isOneWay: oneWay } = getLinkSelectorDefinition(selection);
  const groups = selection.groups.map((names) => ({ names: [...names], all: false, count: 0 }));
  if (count === undefined) return { senders: undefined, receivers: undefined, oneWay, groups };
  const [senders, receivers] = selection.links === 'into' ? [undefined, ...groups] : groups;
  return { senders, receivers, oneWay, groups: [] };
}

/**
 * Converts a NodeMemory value, or returns `ifUnset` if it is unspecified. Throws INVALID_REQUEST for an unknown value.
 */
export function readRestartMemory(memory: NodeMemory, ifUnset: RestartMemory = 'lost'): RestartMemory {
  const word = enumToString(NodeMemory, memory);
  if (word === '') throw invalidRequest(`invalid memory value ${String(memory)}: must be 1 (kept) or 2 (lost)`);
  return word === 'lost' || word === 'kept' ? word : ifUnset;
}
