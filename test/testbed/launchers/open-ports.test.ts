// Tests the detection of open ports, with this system's own socket table and with /proc hidden.
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import fs, { readFileSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { PortAllocator } from '../../../src/testbed/builds/external-programs.js';
import { isPortOpen, parseNetstat } from '../../../src/testbed/launchers/open-ports.js';
import { newDirectory } from '../../support/test-directory.js';

test('isPortOpen detects a UDP socket without sending it a datagram', async () => {
  const port = await new PortAllocator().take();
  expect(await isPortOpen(port, 'any')).toBe(false);
  const socket = createSocket('udp4').bind(port, '127.0.0.1');
  onTestFinished(() => void socket.close());
  const firstMessage = once(socket, 'message');
  await once(socket, 'listening');
  expect(await isPortOpen(port, 'udp')).toBe(true);
  socket.send('first', port, '127.0.0.1');
  expect(String((await firstMessage)[0])).toBe('first');
});

test('isPortOpen detects a TCP listener, but not the connections that outlive it', async () => {
  const port = await new PortAllocator().take();
  const server = createServer((socket) => socket.end()).listen(port, '127.0.0.1');
  await once(server, 'listening');
  expect([await isPortOpen(port, 'udp'), await isPortOpen(port, 'any')]).toEqual([false, true]);
  await once(connect(port, '127.0.0.1').resume(), 'close');
  await once(server.close(), 'close');
  expect(await isPortOpen(port, 'any')).toBe(false);
});

test.each(
  Object.entries({
    macOS: [
      'Proto Recv-Q Send-Q  Local Address          Foreign Address        (state)',
      'tcp4       0      0  127.0.0.1.8081         127.0.0.1.50000        TIME_WAIT',
      'tcp46      0      0  *.8080                 *.*                    LISTEN',
      'udp4       0      0  127.0.0.1.5000         *.*',
      'udp4       0      0  *.*                    *.*',
      'udp6       0      0  fe80::1%lo0.5001       *.*',
    ].join('\n'),
    // cspell:ignore Lokale Adresse Remoteadresse WARTEND ABHÖREN
    'Windows in German': [
      '  Proto  Lokale Adresse         Remoteadresse          Status',
      '  TCP    127.0.0.1:8081         127.0.0.1:50000        WARTEND',
      '  TCP    [::]:8080              [::]:0                 ABHÖREN',
      '  UDP    127.0.0.1:5000         *:*',
      '  UDP    [::]:5001              *:*',
    ].join('\r\n'),
  }),
)('parseNetstat reads the format of %s', (_, output) => {
  expect([parseNetstat(output, 'udp'), parseNetstat(output, 'tcp')]).toEqual([[5000, 5001], [8080]]);
});

describe('isPortOpen without /proc', () => {
  let netstat = '';
  const install = (script: string) => writeFileSync(netstat, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  beforeEach(() => {
    const directory = newDirectory();
    netstat = join(directory, 'netstat');
    vi.stubEnv('PATH', directory);
    const exists = vi.spyOn(fs, 'existsSync').mockReturnValue(false);
    syncBuiltinESMExports();
    return () => {
      vi.unstubAllEnvs();
      exists.mockRestore();
      syncBuiltinESMExports();
    };
  });

  test('concurrent calls share one run of netstat', async () => {
    install('echo "$1" >>"$0.log"; echo "UDP 127.0.0.1:5000 *:*"');
    expect(await Promise.all([isPortOpen(5000, 'udp'), isPortOpen(500, 'any')])).toEqual([true, false]);
    expect(readFileSync(`${netstat}.log`, 'utf8')).toBe('-an\n');
  });

  test('a missing netstat is reported, and the next call tries again', async () => {
    await expect(isPortOpen(5000, 'udp')).rejects.toThrow('check that netstat is on the PATH');
    install('echo "UDP 127.0.0.1:5000 *:*"');
    expect(await isPortOpen(5000, 'udp')).toBe(true);
  });
});
