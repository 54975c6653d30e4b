// Tests how a node treats the peers of a later release (N8 to N10 in docs/reference/extensions.md).

import { createHmac, hkdfSync } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { openUdpNode, type UdpNodeOptions } from '../../src/node/udp/open-udp-node.js';
import { GossipPacket } from '../gen/gossip.js';

const KEY = Buffer.alloc(32, 1);
const HELLO_KEY = Buffer.from(hkdfSync('sha256', KEY, '', 'peerster hello red', 32));
const MISMATCH = 'uses cluster protocol version 2, but this node supports only version 1';

const header = (format: number): Buffer => Buffer.from([7, format, 3, ...Buffer.from('red')]);
/** Returns an unencrypted packet, or a version notice if `packet` is undefined. */
const envelope = (version: number, packet?: object): Buffer =>
  Buffer.from(GossipPacket.encode(GossipPacket.fromPartial({ cluster: 'red', version, packet })).finish());

function withMac(body: Buffer, suffix: Buffer = Buffer.alloc(0)): Buffer {
  return Buffer.concat([body, createHmac('sha256', HELLO_KEY).update(body).update(suffix).digest().subarray(0, 16)]);
}

function createDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'peerster-versions-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

async function open(options: Partial<UdpNodeOptions>) {
  const node = await openUdpNode({ name: 'ann', gossipAddress: '127.0.0.1:0', ...options });
  onTestFinished(async () => {
    node.close();
    await node.closed;
  });
  return node;
}

/** Starts a member, and a socket that stands for a node of a later release. */
async function start(hasKey: boolean) {
  const keyFile = join(createDirectory(), 'key');
  writeFileSync(keyFile, `${KEY.toString('base64')}\n`, { mode: 0o600 });
  const warnings: string[] = [];
  const node = await open({
    cluster: 'red',
    clusterKey: hasKey ? keyFile : undefined,
    onDiagnostic: (_, message) => void warnings.push(message),
  });
  const socket = createSocket('udp4').bind(0, '127.0.0.1');
  onTestFinished(() => void socket.close());
  await once(socket, 'listening');
  return {
    node,
    socket,
    address: `127.0.0.1:${socket.address().port}`,
    send: (bytes: Buffer) => socket.send(bytes, Number(node.info.gossipAddress.split(':')[1]), '127.0.0.1'),
    listMismatches: () => warnings.filter((message) => message.includes(MISMATCH)),
  };
}

describe('cluster protocol versions', () => {
  test.for([false, true])('a node refuses a later version and warns once (key: %s)', async (hasKey) => {
    const { socket, send, listMismatches } = await start(hasKey);
    for (const fill of [1, 2]) {
      const nonce = Buffer.alloc(24, fill);
      send(hasKey ? withMac(Buffer.concat([header(0x12), nonce])) : envelope(2, {}));
      if (fill === 2 && !hasKey) break; // The second notice may be rate-limited.
      const [reply] = await once(socket, 'message');
      expect(reply).toEqual(hasKey ? withMac(header(0), nonce) : envelope(1));
    }
    expect(listMismatches()).toHaveLength(1);
  });

  test.for([false, true])(
    'a join fails with both versions if the seed node sends a notice (key: %s)',
    async (hasKey) => {
      const { node, socket, address, send } = await start(hasKey);
      socket.on('message', (hello) => send(hasKey ? withMac(header(0x10), hello.subarray(6, 30)) : envelope(2)));
      await expect(node.join([address])).rejects.toThrow(
        `cannot join through ${address} because that node ${MISMATCH}`,
      );
    },
  );

  test('a node with a key ignores forged and replayed claims of another version', async () => {
    const { node, socket, address, send, listMismatches } = await start(true);
    const formats = new Set<number | undefined>();
    socket.on('message', (datagram) => {
      formats.add(datagram[1]);
      send(withMac(header(0x10), Buffer.alloc(24)));
      send(envelope(2));
      send(envelope(2, {}));
      for (const format of [0x10, 0x11, 0x12, 0x15]) {
        send(header(format));
        send(Buffer.concat([header(format), Buffer.alloc(62)]));
      }
    });
    await expect(node.join([address], { timeout: 200 })).rejects.toMatchObject({ code: 'TIMED_OUT' });
    expect([listMismatches(), [...formats]]).toEqual([[], [2]]);
  });
});
