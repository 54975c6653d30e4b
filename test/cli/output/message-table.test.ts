import { describe, expect, test } from 'vitest';
import { printMessageTable } from '../../../src/cli/output/message-table.js';
import { MessageKind, NodeMessage } from '../../../src/gen/peerster/v1/node.js';
import { FakeIo } from '../fake-io.js';

const LARGE_TEXT = 'x'.repeat(4 * 1024 * 1024);

/** Prints a table. `maxHeld` is the largest number of messages that were read between two writes. */
async function print(entries: readonly Partial<NodeMessage>[]) {
  const io = new FakeIo();
  let [held, maxHeld] = [0, 0];
  const out = io.out.bind(io);
  io.out = (text) => {
    held = 0;
    out(text);
  };
  async function* messages() {
    for (const [index, entry] of entries.entries()) {
      maxHeld = Math.max(maxHeld, ++held);
      yield NodeMessage.fromPartial({ offset: index + 1, origin: 'ann', id: index + 1, text: 'hi', ...entry });
    }
  }
  await printMessageTable(messages(), false, async () => 'no messages yet', io);
  return { lines: io.stdout.replaceAll(LARGE_TEXT, 'LARGE').split('\n').slice(0, -1), stderr: io.stderr, maxHeld };
}

describe('the table of messages', { tags: ['slow'] }, () => {
  test('prints a long log under one heading without holding all its rows', async () => {
    const { lines, maxHeld } = await print(Array.from({ length: 20_001 }, () => ({})));
    expect(maxHeld).toBe(10_000);
    expect(lines).toHaveLength(20_002);
    expect(lines.at(-1)).toBe('20001   -     ann     20001  -     hi');
  });

  test('holds few messages if their payloads are large', async () => {
    const { lines, maxHeld } = await print(Array.from({ length: 20 }, () => ({ data: new Uint8Array(2 ** 20) })));
    expect([lines.length, maxHeld]).toEqual([21, 4]);
  });

  test('keeps the widths of earlier batches, and repeats the headings only to add the first topic', async () => {
    const { lines } = await print([
      { origin: 'a-long-name', text: LARGE_TEXT },
      { text: LARGE_TEXT },
      { topic: 'orders', text: LARGE_TEXT },
      {},
    ]);
    expect(lines).toEqual([
      'OFFSET  TIME  ORIGIN       ID  FROM  TEXT',
      '1       -     a-long-name  1   -     LARGE',
      '2       -     ann          2   -     LARGE',
      'OFFSET  TIME  ORIGIN  ID  FROM  TOPIC   TEXT',
      '3       -     ann     3   -     orders  LARGE',
      '4       -     ann     4   -     -       hi',
    ]);
  });

  test('prints a hint instead of an empty table', async () => {
    expect(await print([])).toMatchObject({ lines: [], stderr: 'no messages yet\n' });
    expect(await print([{ kind: MessageKind.MESSAGE_KIND_TRUNCATED }])).toMatchObject({
      lines: ['[truncated: retention has deleted older messages]'],
      stderr: 'no messages remain\n',
    });
  });
});
