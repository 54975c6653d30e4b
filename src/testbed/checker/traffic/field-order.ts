import type { GOSSIP_SCHEMA } from '../../../gen/gossip-schema.js';
import type { ExplainedField } from '../../../wire/explain.js';

/** Returns every message that is nested in the fields, at any depth. */
export function nestedMessages(
  fields: readonly ExplainedField[],
): { name: keyof typeof GOSSIP_SCHEMA; fields: readonly ExplainedField[] }[] {
  return fields.flatMap(({ value }) =>
    'message' in value ? [{ name: value.message, fields: value.fields }, ...nestedMessages(value.fields)] : [],
  );
}

/** Describes the first field that follows a field with a higher number. Returns undefined if the order is correct. */
export function findOutOfOrderField(fields: readonly ExplainedField[]): string | undefined {
  for (const inner of [fields, ...nestedMessages(fields).map((message) => message.fields)]) {
    const late = inner.find(({ number }, i) => number < (inner[i - 1]?.number ?? 0));
    if (late !== undefined) return `field ${late.number}${late.name === null ? '' : ` (${late.name})`} is out of order`;
  }
  return undefined;
}
