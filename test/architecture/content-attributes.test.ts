// Checks that the .proto files have a field for every message attribute, so that adding an attribute cannot leave out a
// message type.

import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { ATTRIBUTE_NAMES, CONTENT_ATTRIBUTES } from '../../src/core/protocol/content.js';

/** The fields of ClusterFields that describe the publication rather than the content. */
const PUBLICATION_FIELDS = ['publishedAt', 'requestId', 'requestIndex', 'previous'];

/** Returns the field numbers of a message by the fields' names in TypeScript. */
function fieldsOf(file: string, message: string): Map<string, number> {
  const source = readFileSync(new URL(`../../proto/peerster/${file}`, import.meta.url), 'utf8');
  const body = new RegExp(`^message ${message} \\{$(.*?)^\\}`, 'ms').exec(source)?.[1];
  if (body === undefined) throw new Error(`${file} has no message ${message}`);
  return new Map(
    Array.from(body.matchAll(/^ +(?:[\w.]+ )+(\w+) = (\d+)/gm), ([, name = '', number]) => [
      name.replace(/_(.)/g, (_, letter: string) => letter.toUpperCase()),
      Number(number),
    ]),
  );
}

describe.each(ATTRIBUTE_NAMES)('the attribute %s', (name) => {
  test('has a field with its number in ClusterFields', () => {
    expect(fieldsOf('v1/gossip.proto', 'ClusterFields').get(name)).toBe(CONTENT_ATTRIBUTES[name].field);
  });

  test.each([
    ['SendMessageRequest', 'v1/node.proto'],
    ['BatchSendMessagesRequest', 'v1/node.proto'],
    ['NodeMessage', 'v1/node.proto'],
    ['TraceEvent', 'v1/node.proto'],
    ['NetworkRumor', 'v1alpha/network.proto'],
  ])('has a field in %s of %s', (message, file) => {
    expect([...fieldsOf(file, message).keys()]).toContain(name);
  });
});

describe('ClusterFields', () => {
  test('has no attribute that is missing from CONTENT_ATTRIBUTES', () => {
    const known = new Set([...PUBLICATION_FIELDS, ...ATTRIBUTE_NAMES]);
    expect([...fieldsOf('v1/gossip.proto', 'ClusterFields').keys()].filter((name) => !known.has(name))).toEqual([]);
  });
});
