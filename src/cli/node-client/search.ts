// `peerster search`: searches for files on other nodes.

import { type SearchEnded, SearchEndReason, SearchMatch } from '../../gen/peerster/v1/node.js';
import { escapeName } from '../../text/escape.js';
import {
  JSON_OPTION,
  type NodeClientFlags,
  nodeClientParser,
  withNodeConnection,
} from '../connection/node-connection.js';
import type { Io } from '../io.js';
import { formatJsonMessage } from '../output/format-values.js';
import { commanderCommand } from '../parser/commander-command.js';
import { Option } from '../parser/declarations.js';
import { integerParser } from '../parser/values.js';

interface SearchFlags extends NodeClientFlags {
  readonly budget?: number;
}

const SEARCH_EXAMPLES = [
  'peerster search report',
  'peerster search "*.pdf" notes --budget 20',
  'peerster search report --json | jq -r .metahash',
];

/** The `peerster search KEYWORD…` command. */
export const searchCommand = commanderCommand((io) =>
  nodeClientParser(
    'search',
    'Searches other nodes for files whose names contain any of the keywords, and prints each match as it arrives.',
    SEARCH_EXAMPLES,
  )
    .argument('<keyword...>', 'substring to look for in file names; * is a wildcard')
    .option(...JSON_OPTION)
    .addOption(
      new Option(
        '--budget <n>',
        'maximum number of nodes to search (default: widen the search until it has two full matches or has reached every node)',
      )
        .argParser(integerParser(0, Number.MAX_SAFE_INTEGER))
        .overridable(),
    )
    .action((keywords: string[], flags: SearchFlags) => search(keywords, flags, io)),
);

async function search(keywords: string[], { json, budget = 0, ...to }: SearchFlags, io: Io): Promise<void> {
  const signal = io.stopSignal();
  await withNodeConnection(to, async (node) => {
    const found = node.search(keywords, { budget, signal });
    for await (const match of found) io.out(json ? formatJsonMessage(SearchMatch, match) : formatMatch(match));
    if (found.ended !== undefined) io.err(`peerster search: ${formatEnd(found.ended)}\n`);
  });
}

function formatMatch({ fileName, node, metahash, chunks, chunkCount }: SearchMatch): string {
  const part = BigInt(chunks.length) === chunkCount ? 'complete' : `${chunks.length} of ${chunkCount} chunks`;
  return `${metahash}  ${escapeName(fileName)}  at ${escapeName(node)}: ${part}\n`;
}

function formatEnd({ reason, fullMatchCount }: SearchEnded): string {
  const full = `${fullMatchCount} full ${fullMatchCount === 1 ? 'match' : 'matches'}`;
  if (reason === SearchEndReason.SEARCH_END_REASON_CANCELED) return `canceled after ${full}`;
  return reason === SearchEndReason.SEARCH_END_REASON_FOUND
    ? `finished: ${full}`
    : `stopped after ${full} because no more nodes replied`;
}
