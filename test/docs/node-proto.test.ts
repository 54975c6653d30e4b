import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { ROOT } from '../architecture/sources.js';

const ESSENTIAL_RPCS = ['SendMessage', 'ListMessages', 'AddPeer', 'WatchRumors'];
const MAX_COMMENT_LINES = 10;

const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');
const findAll = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map(([, group = '']) => group);

describe('node.proto', () => {
  const proto = read('proto/peerster/v1/node.proto');

  test('declares the four essential RPCs and their messages first', () => {
    const messages = ESSENTIAL_RPCS.flatMap((name) => [`${name}Request`, `${name}Response`]);
    expect(findAll(proto, /^ *rpc (\w+)/gm).slice(0, ESSENTIAL_RPCS.length)).toEqual(ESSENTIAL_RPCS);
    expect(findAll(proto, /^(?:message|enum) (\w+)/gm).slice(0, messages.length)).toEqual(messages);
  });

  test('keeps the comments of the file, the service and each RPC short', () => {
    const comments = findAll(proto, /^((?: *\/\/.*\n)+) *(?:syntax|service|rpc) /gm);
    expect(comments.length).toBeGreaterThan(ESSENTIAL_RPCS.length);
    expect(comments.filter((comment) => comment.trim().split('\n').length > MAX_COMMENT_LINES)).toEqual([]);
  });

  test('lists the same errors as the API reference', () => {
    const listErrors = (text: string) => findAll(text, /- ([A-Z_]+ \([A-Z_]+\))/g).sort();
    expect(listErrors(proto)).toContain('INTERNAL (INTERNAL)');
    expect(listErrors(read('docs/reference/api/node.md'))).toEqual(listErrors(proto));
  });
});
