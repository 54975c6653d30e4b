// `peerster tags`: lists, sets or removes a node's tags.

import type { Node } from '../../../clients/typescript/src/node.js';
import { type NodeClientFlags, nodeClientParser, withNodeConnection } from '../connection/node-connection.js';
import { UsageError } from '../io.js';
import { printList } from '../output/format-values.js';
import { commanderCommand } from '../parser/commander-command.js';
import { Argument } from '../parser/declarations.js';
import { parseTags } from '../parser/tags.js';

const TAGS_EXAMPLES = ['peerster tags', 'peerster tags set role=worker zone=eu-1', 'peerster tags remove zone'];

/** The `peerster tags [list|set|remove]` command. */
export const tagsCommand = commanderCommand((io) =>
  nodeClientParser(
    'tags',
    "Lists, sets or removes a node's tags, which every member of its cluster can see. Prints the resulting tags. Changes last until the node restarts.",
    TAGS_EXAMPLES,
  )
    .addArgument(new Argument('[action]', 'action to perform').choices(['list', 'set', 'remove']).default('list'))
    .argument('[tag...]', 'KEY=VALUE to set, or KEY to remove')
    .option('--json', 'print the tags as one JSON object')
    .action(async (action: string, words: string[], flags: NodeClientFlags) => {
      const call = toTagsCall(action, words);
      const tags = await withNodeConnection(flags, call);
      if (flags.json) return io.out(`${JSON.stringify(tags)}\n`);
      const hint = 'no tags; add one with "peerster tags set KEY=VALUE"';
      await printList(['KEY', 'VALUE'], Object.entries(tags), hint, io);
    }),
);

/** Returns the call that performs an action of `peerster tags` and returns the resulting tags. Throws UsageError. */
function toTagsCall(action: string, words: readonly string[]): (node: Node) => Promise<Record<string, string>> {
  if ((action === 'list') !== (words.length === 0) || (action === 'remove' && words.some((word) => word.includes('='))))
    throw new UsageError(
      `invalid arguments "${[action, ...words].join(' ')}": expected list, set KEY=VALUE... or remove KEY...`,
    );
  // Listing does not use UpdateTags, which would require the write scope.
  if (action === 'list') return async (node) => (await node.members()).find(({ local }) => local)?.tags ?? {};
  if (action === 'remove') return (node) => node.updateTags({}, { remove: words });
  const tags = parseTags(words);
  return (node) => node.updateTags(tags);
}
