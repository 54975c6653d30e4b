import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { newDirectory } from '../../support/test-directory.js';
import { InProcessCommand } from '../test-processes.js';

test('a restarted node logs warnings under the name in its data directory', async () => {
  const occupant = createServer();
  await once(occupant.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void occupant.close());
  const { port } = occupant.address() as AddressInfo;
  const flags = [`--data=${newDirectory()}`, '--ui-port=0', '--gossip-addr=127.0.0.1:0', `--gui-port=${port}`];
  for (const name of [['--name=bob'], []]) {
    const node = new InProcessCommand(['node', ...flags, ...name]);
    await node.until(({ stderr }) => stderr.includes('cannot serve the web UI'));
    await node.stop();
    expect(node.stderr).toContain('warn [bob] cannot serve the web UI');
  }
});
