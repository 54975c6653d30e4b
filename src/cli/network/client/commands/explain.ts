// `peerster network explain`: explains why messages or downloads have not arrived.

import * as api from '../../../../gen/peerster/v1alpha/network.js';
import { UsageError } from '../../../io.js';
import { Argument } from '../../../parser/declarations.js';
import type { HandlerContext, HandlerOutput } from '../call-server.js';
import { clientSubcommand } from '../subcommand.js';
import { isRumorId } from '../values.js';

export const networkExplainParser = clientSubcommand({
  name: 'explain',
  summary: 'explain why messages or downloads have not arrived',
  args: [
    new Argument(
      '[subject...]',
      'what to explain: "ORIGIN ID NODE" for a rumor, "private [ORIGIN [DESTINATION]]" or "download NODE [METAHASH]" (default: everything that has not arrived)',
    ),
  ],
  examples: ['explain', 'explain n1 1 n7', 'explain private n1 n7', 'explain download n7'],
  run: explain,
});

/** Explains a rumor, private messages or downloads or, without arguments, everything that has not arrived. */
async function explain({ networks, network }: HandlerContext, words: readonly string[]): Promise<HandlerOutput> {
  const response = await networks.explain({ network, ...parseExplainSubject(words) });
  return [api.ExplainResponse.toJSON(response), response.description];
}

function parseExplainSubject(words: readonly string[]): api.DeepPartial<api.ExplainRequest> {
  const [first = '', second = '', third = ''] = words;
  if (words.length === 0) return {};
  if (words.length === 3 && isRumorId(second)) return { rumor: { origin: first, id: Number(second), node: third } };
  if (first === 'private' && words.length <= 3) return { privateMessage: { origin: second, destination: third } };
  if (first === 'download' && second !== '' && words.length <= 3)
    return { download: { node: second, metahash: third } };
  throw new UsageError(
    'invalid arguments: expected ORIGIN ID NODE (for example "explain alice 1 n7"), "private [ORIGIN [DESTINATION]]", "download NODE [METAHASH]", or no arguments to list everything that is missing',
  );
}
