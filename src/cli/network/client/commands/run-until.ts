// `peerster network run-until`: runs a network until a condition is met.

import { toDuration } from '../../../../../clients/typescript/src/durations.js';
import { selectNodes } from '../../../../../clients/typescript/src/selection.js';
import { fromVersionVector } from '../../../../../clients/typescript/src/values.js';
import type { VersionVectorEntry } from '../../../../gen/peerster/v1/node.js';
import * as api from '../../../../gen/peerster/v1alpha/network.js';
import { ErrorWithHint } from '../../../../text/error-with-hint.js';
import { UsageError } from '../../../io.js';
import { formatJsonMessage } from '../../../output/format-values.js';
import { Argument, Option } from '../../../parser/declarations.js';
import { parseDurationMs } from '../../../parser/values.js';
import type { HandlerContext } from '../call-server.js';
import { clientSubcommand } from '../subcommand.js';
import { formatMs, isRumorId } from '../values.js';

export const networkRunUntilParser = clientSubcommand({
  name: 'run-until',
  summary: 'run a network until a condition is met',
  args: [
    new Argument(
      '<condition...>',
      'condition to wait for: "converged" (every node has every rumor) or "rumor ORIGIN ID" (the rumor has been delivered; ORIGIN is NAME or NAME@EPOCH)',
    ).completes(() => ['converged', 'rumor']),
  ],
  options: [
    new Option(
      '--timeout <duration>',
      'timeout, measured in network time; exit with status 1 if the condition is not met in time',
    )
      .overridable()
      .default('1min'),
    new Option('--at <nodes>', 'nodes that must have the rumor (default: all running nodes)').completes('nodes'),
  ],
  examples: ['run-until converged', 'run-until rumor n1 1 --at n7,n8 --timeout 10s'],
  run: runUntil,
});

/**
 * Runs a network until a condition is met.
 *
 * @throws ErrorWithHint that explains the missing deliveries if the timeout expires first.
 */
async function runUntil(
  { networks, network, flags, io }: HandlerContext<{ readonly timeout: string; readonly at?: string }>,
  words: readonly string[],
): Promise<void> {
  io.preserveExitStatus();
  const condition = readCondition(words, flags.at);
  const limit = toDuration(parseDurationMs(flags.timeout, '--timeout'));
  const response = await networks.runUntil({ network, condition, timeout: limit }, { signal: io.stopSignal() });
  if (flags.json) io.out(formatJsonMessage(api.RunUntilResponse, response));
  else if (response.conditionMet) io.out(`condition met at network time ${formatMs(response.time)}\n`);
  if (response.conditionMet) return;
  const { converged, description, missingRangeCount } = await networks.explain({ network });
  // If no deliveries are missing, no node has the rumor, for example because it was never published.
  const isUnpublished = condition.$case === 'delivered' && converged && missingRangeCount === 0n;
  throw new ErrorWithHint(
    `timed out after ${flags.timeout} waiting for the condition`,
    isUnpublished ? `no node has rumor ${words[2]} from ${words[1]}` : description,
  );
}

type Condition =
  | { readonly $case: 'converged'; readonly value: object }
  | {
      readonly $case: 'delivered';
      readonly value: {
        readonly nodes?: api.DeepPartial<api.NodeSelection>;
        readonly versionVector: VersionVectorEntry[];
      };
    };

function readCondition([kind, origin, id = '', extra]: readonly string[], at: string | undefined): Condition {
  if (kind !== 'rumor' && at !== undefined) throw new UsageError('--at applies only to "rumor ORIGIN ID"');
  if (kind === 'converged' && origin === undefined) return { $case: 'converged', value: {} };
  if (kind !== 'rumor' || origin === undefined || extra !== undefined || !isRumorId(id))
    throw new UsageError(
      'invalid condition: expected "converged" or "rumor ORIGIN ID", for example "run-until rumor alice 1"',
    );
  const nodes = at === undefined ? {} : { nodes: selectNodes(at.split(',')) };
  return { $case: 'delivered', value: { ...nodes, versionVector: fromVersionVector({ [origin]: Number(id) }) } };
}
