// `peerster network fault`: injects a fault, such as packet loss or delay.

import { selectNodes } from '../../../../../clients/typescript/src/selection.js';
import type * as api from '../../../../gen/peerster/v1alpha/network.js';
import { toFaultKindMessage, toLinkSelectionMessage } from '../../../../testbed/engines/fault-messages.js';
import { parseFault, parseSelector } from '../../../../testbed/network-file/parts/timeline.js';
import { YamlFileError } from '../../../../testbed/network-file/yaml-file.js';
import { FAULT_NAMES } from '../../../../testbed/scenario/faults/fault.js';
import { UsageError } from '../../../io.js';
import { Argument, Option } from '../../../parser/declarations.js';
import type { HandlerContext, HandlerOutput } from '../call-server.js';
import { addFault, type CommonFaultFlags, FAULT_OPTIONS } from '../faults.js';
import { clientSubcommand } from '../subcommand.js';
import { splitNames } from '../values.js';

export const networkFaultParser = clientSubcommand({
  name: 'fault',
  summary: 'inject a fault, such as packet loss or delay',
  args: [
    new Argument('<fault>', `${FAULT_NAMES.slice(0, -1).join(', ')} or ${FAULT_NAMES.at(-1)}`).completes(
      () => FAULT_NAMES,
    ),
    new Argument(
      '[value]',
      'fault parameters in network file syntax (see docs/reference/network-file.md), for example 20%, 20-80ms, "{ goodToBad: 3%, badToGood: 20% }"',
    ),
  ],
  options: [
    new Option(
      '--on <nodes>',
      'affect only the links of these nodes (a,b or n*), or the links that match a selector such as "{ between: [a, b] }"',
    )
      .completes('nodes')
      .excludes('--into', '--out-of'),
    new Option('--into <nodes>', 'affect only datagrams sent to these nodes').completes('nodes').excludes('--out-of'),
    new Option('--out-of <nodes>', 'affect only datagrams sent by these nodes').completes('nodes'),
    ...FAULT_OPTIONS,
  ],
  examples: [
    'fault loss 20%',
    'fault delay 20-80ms --on n1,n2 --for 5s',
    'fault burstLoss "{ goodToBad: 3%, badToGood: 20% }"',
    'fault linkFailure --into n7 --id deaf',
  ],
  run: fault,
});

interface FaultFlags extends CommonFaultFlags {
  readonly on?: string;
  readonly into?: string;
  readonly outOf?: string;
}

/** Injects a fault into the selected links. */
function fault(context: HandlerContext<FaultFlags>, [kind = '', value]: readonly string[]): Promise<HandlerOutput> {
  const kindMessage = toFaultKindMessage(parseFileSyntax(kind, () => parseFault(kind, value)));
  return addFault(context, { kind: kindMessage, selection: readSelection(context.flags) });
}

function readNodes(text: string): api.DeepPartial<api.NodeSelection> {
  return selectNodes(splitNames(text));
}

/**
 * Converts --on, --into or --out-of to a link selection. If none is set, all links are selected. --on also accepts a
 * selector in network file syntax.
 *
 * @throws UsageError if more than one of the options is set or the selector is invalid.
 */
function readSelection({ on, into, outOf }: FaultFlags): api.DeepPartial<api.LinkSelection> {
  const given = [on, into, outOf].filter((flag) => flag !== undefined);
  if (given.length > 1) throw new UsageError('--on, --into and --out-of are mutually exclusive');
  if (on?.startsWith('{') === true) return toLinkSelectionMessage(parseFileSyntax('--on', () => parseSelector(on)));
  if (on !== undefined) return { senders: readNodes(on) };
  if (into !== undefined) return { receivers: readNodes(into), oneWay: true };
  return outOf === undefined ? {} : { senders: readNodes(outOf), oneWay: true };
}

/**
 * Calls a function that parses network file syntax. The first parse error is rethrown as a UsageError that is prefixed
 * with `name`.
 */
function parseFileSyntax<T>(name: string, parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    throw error instanceof YamlFileError ? new UsageError(`${name}: ${error.problems[0]?.message}`) : error;
  }
}
