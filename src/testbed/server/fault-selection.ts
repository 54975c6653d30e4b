// The value of PEERSTER_FAULTS, which limits the random faults of networks to those that shrinking has kept.
//
// A selection such as `9/1:1.3,1.7+9/2:` lists networks, each with the IDs of its remaining faults. A network is identified
// by its seed and by its position among the server's networks with that seed. Networks that are not listed keep all
// their faults, so a forgotten variable does not disable the faults of a seed search.
//
// A fault's ID never depends on the selection. `1.3` is the third fault of the network's first schedule, and `r2.14` is
// the restart of the second node after its 14th reply.
//
// A selection is valid only while the test draws the same faults. Two networks that have the same seed but separate
// servers share one entry.

import { invalidRequest } from '../../core/protocol/errors.js';

export const FAULTS_VARIABLE = 'PEERSTER_FAULTS';

/** The IDs of the faults to inject, by network key. */
export type FaultSelection = ReadonlyMap<string, ReadonlySet<string>>;

const NETWORK_PATTERN = /^\d+\/\d+:(r?\d+\.\d+(,r?\d+\.\d+)*)?$/;

/** Parses a selection. An empty text restricts no network. Throws INVALID_REQUEST if the text is malformed. */
export function parseFaultSelection(text: string): FaultSelection {
  const networks = text === '' ? [] : text.split('+');
  if (!networks.every((network) => NETWORK_PATTERN.test(network)))
    throw invalidRequest(
      `invalid ${FAULTS_VARIABLE} value "${text}": must be copied from the command that "peerster network shrink" prints`,
    );
  return new Map(
    networks.map((network) => {
      const [key = '', ids = ''] = network.split(':');
      return [key, new Set(ids === '' ? [] : ids.split(','))];
    }),
  );
}

export function formatFaultSelection(selection: FaultSelection): string {
  return Array.from(selection, ([key, ids]) => `${key}:${[...ids].join(',')}`).join('+');
}
