// The --interface option of the commands that support only some kinds of external nodes.

import { InvalidArgumentError } from 'commander';
import type { ProgramInterface } from '../../testbed/scenario/programs/external-program.js';
import { Option } from '../parser/declarations.js';

/** Hints that are appended to the error for an unsupported --interface value, by interface name. */
const INTERFACE_HINTS: ReadonlyMap<string, string> = new Map([
  [
    'stdio',
    '. Nodes built with gossipnode also support sockets, so you can omit this option. To test other stdio nodes, use "peerster conform" (see docs/reference/stdio-protocol.md)',
  ],
  [
    'maelstrom',
    '; to run a Maelstrom node, use "peerster network run FILE --node COMMAND --interface maelstrom" (see docs/guides/maelstrom.md)',
  ],
  [
    'http',
    '; to grade HTTP nodes, use "peerster grade --profile 2021" without this option (see docs/guides/epfl-course-2021.md)',
  ],
]);

/**
 * Creates an --interface option that accepts only the `supported` interfaces. For other interfaces, the error suggests
 * which command to use instead.
 */
export function interfaceOption(description: string, ...supported: readonly ProgramInterface[]): Option {
  return new Option('--interface <name>', description).argParser((name) => {
    if (supported.some((each) => each === name)) return name;
    throw new InvalidArgumentError(
      `this command supports only ${supported.join(' or ')}${INTERFACE_HINTS.get(name) ?? ''}`,
    );
  });
}
