import { onTestFinished } from 'vitest';
import { EmbeddedNode, type EmbeddedNodeOptions } from '../../../src/index.js';
import { openUdpNode, type UdpNodeOptions } from '../../../src/node/udp/open-udp-node.js';
import type { UdpNode } from '../../../src/node/udp/udp-node.js';

/** Starts an EmbeddedNode with short timer intervals. The node closes when the test ends. */
export async function startNode(name: string, options: Partial<EmbeddedNodeOptions> = {}): Promise<EmbeddedNode> {
  const node = await EmbeddedNode.open({
    name,
    ...options,
    settings: { antiEntropy: 100, idRecoveryTimeout: 20, ...options.settings },
  });
  onTestFinished(() => node.close());
  return node;
}

/** Starts a UdpNode on a free port, by default with short timer intervals. The node closes when the test ends. */
export async function startUdpNode(name: string, options: Partial<UdpNodeOptions> = {}): Promise<UdpNode> {
  const node = await openUdpNode({
    name,
    gossipAddress: '127.0.0.1:0',
    settings: { antiEntropy: 50, idRecoveryTimeout: 20 },
    ...options,
  });
  onTestFinished(() => close(node));
  return node;
}

/** Closes a node, and resolves once the node has released its data directory. */
export function close(node: UdpNode): Promise<void> {
  node.close();
  return node.closed;
}

/** Resolves once the node's log has at least `count` messages. */
export function waitForMessages(node: UdpNode, count: number): Promise<void> {
  return new Promise((resolve) => {
    const check = (): void => {
      if (node.query((core) => core.log.end) < count) return;
      stop();
      resolve();
    };
    const stop = node.onChange(check);
    check();
  });
}
