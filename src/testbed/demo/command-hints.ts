// The example commands that the demo shows once its script has ended.

import { displayWidth } from '../../text/width.js';

/** The name and API address of a node. */
interface NodeAddressHint {
  readonly name: string;
  /** Address of the node's UIPort as ip:port, or undefined if the node has no UIPort. */
  readonly uiAddress: string | undefined;
}

/** Maximum number of nodes whose UIPorts are listed. */
const MAX_LISTED_NODES = 20;

/**
 * Formats example commands to try in another terminal, wrapped for 80 columns.
 *
 * @param networkAddress Address of the network API as ip:port.
 */
export function formatCommandHints(
  nodes: readonly NodeAddressHint[],
  networkAddress: string,
  program: string,
): string[] {
  const [first, second] = [nodes[0], nodes[Math.floor(nodes.length / 2)]] as [NodeAddressHint, NodeAddressHint];
  const method = 'peerster.v1.NodeService/SendMessage';
  const [address, header] =
    first.uiAddress === undefined ? [networkAddress, ` -H 'peerster-node: ${first.name}'`] : [first.uiAddress, ''];
  return [
    ' The nodes run until you press Ctrl-C. Try these commands in another terminal:',
    ...formatCommand(program, `send --address ${formatAddressFlags(first, networkAddress)} "hello"`),
    ...formatCommand(program, `watch --address ${formatAddressFlags(second, networkAddress)}`),
    `   grpcurl -plaintext${header} -d '{"text":"hello"}' \\`,
    `     ${address} ${method}`,
    `   buf curl --protocol grpc --http2-prior-knowledge \\`,
    `     -d '{"text":"hello"}'${header} \\`,
    `     http://${address}/${method}`,
    ` Network API: ${networkAddress} (see docs/guides/control-networks.md)`,
    ...formatPorts(nodes.flatMap(({ name, uiAddress }) => (uiAddress === undefined ? [] : { name, uiAddress }))),
  ];
}

/** Formats a command, splitting it over two lines if necessary because the live display truncates long lines. */
function formatCommand(program: string, words: string): string[] {
  const line = `   ${program} ${words}`;
  return displayWidth(line) <= 80 ? [line] : [`   ${program} \\`, `     ${words}`];
}

/** Returns the --address value for a node, followed by --node if the node is reachable only through the network API. */
function formatAddressFlags({ name, uiAddress }: NodeAddressHint, networkAddress: string): string {
  return uiAddress ?? `${networkAddress} --node ${name}`;
}

function formatPorts(nodes: readonly { readonly name: string; readonly uiAddress: string }[]): string[] {
  const items = nodes
    .slice(0, MAX_LISTED_NODES)
    .map(({ name, uiAddress }) => `${name} ${uiAddress.slice(uiAddress.lastIndexOf(':') + 1)}`);
  const lines: string[] = [];
  for (const item of nodes.length > MAX_LISTED_NODES ? [...items, '…'] : items) {
    const last = lines.at(-1);
    if (last !== undefined && displayWidth(last) + displayWidth(item) + 2 <= 79)
      lines[lines.length - 1] = `${last}  ${item}`;
    else lines.push(last === undefined ? ` UIPorts: ${item}` : `          ${item}`);
  }
  return lines;
}
