// Readable `console.log` output for the client's objects.

import { MessageKind, type NodeMessage } from '../../../src/gen/peerster/v1/node.js';

/** Key of the method that `console.log` and `util.inspect` call to format an object. */
export const INSPECT: unique symbol = Symbol.for('nodejs.util.inspect.custom');

/** Formats an object as `Type { key: "value" }`, omitting undefined and empty fields. */
export function formatObject(
  type: string,
  fields: Readonly<Record<string, string | number | boolean | undefined>>,
): string {
  const entries = Object.entries(fields)
    .filter(([, value]) => value !== undefined && value !== '')
    .map(([key, value]) => `${key}: ${JSON.stringify(value)}`);
  return entries.length === 0 ? `${type} {}` : `${type} { ${entries.join(', ')} }`;
}

/** Sets the `console.log` output of an object. The added property is not enumerable, so comparisons ignore it. */
export function withInspect<T extends object>(object: T, format: (this: T) => string): T {
  return Object.defineProperty(object, INSPECT, { value: format, configurable: true });
}

/** Makes `console.log` print a message on one line. */
export function withMessageInspect(message: NodeMessage): NodeMessage {
  return withInspect(message, formatMessage);
}

/** Formats a message with the name of its kind instead of the enum's number. */
function formatMessage(this: NodeMessage): string {
  const { kind, origin, id, topic, text, destination, receivedFrom, node, offset } = this;
  const gap = this.gap && `${this.gap.firstId}-${this.gap.lastId}`;
  const fields = {
    kind: MessageKind[kind],
    origin,
    id,
    topic,
    text,
    data: this.data && `${this.data.length} bytes`,
    gap,
    destination,
    bestEffort: this.bestEffort || undefined,
    receivedFrom,
    node,
    offset: Number(offset),
  };
  return formatObject('NodeMessage', fields);
}
