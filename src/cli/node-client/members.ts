// The commands for cluster membership: `peerster members`, `peerster join`, `peerster force-leave` and `peerster tags`.

import type { Node } from '../../../clients/typescript/src/node.js';
import { enumToString, stringToEnum } from '../../api/messages/enums.js';
import { toMemberPredicate } from '../../api/messages/member-messages.js';
import { MEMBER_STATES } from '../../core/protocol/member.js';
import {
  JoinResponse,
  Member,
  MemberChange,
  MemberChangeReason,
  type MemberFilter,
  MemberState,
} from '../../gen/peerster/v1/node.js';
import { escapeName } from '../../text/escape.js';
import { formatCount } from '../../text/format.js';
import { flushOutput, type Io, UsageError } from '../io.js';
import { formatAge, formatJsonMessage, formatTags, formatTimeOfDay, printList } from '../output/format-values.js';
import { commanderCommand } from '../parser/commander-command.js';
import type { Parser } from '../parser/declarations.js';
import { Argument, Option } from '../parser/declarations.js';
import { parseTags } from '../parser/tags.js';
import { parseTimeLimit } from '../parser/values.js';
import {
  JSON_OPTION,
  type NodeClientFlags,
  nodeClientParser,
  terminalWatchOptions,
  withNodeConnection,
} from './node-client-parser.js';

interface MembersFlags extends NodeClientFlags {
  readonly state?: readonly string[];
  readonly tag?: readonly string[];
  readonly watch?: boolean;
}

const MEMBERS_EXAMPLES = [
  'peerster members',
  'peerster members --state failed left',
  'peerster members --state alive --tag role=worker --json | jq -r .address',
  'peerster members --watch',
];

/** The `peerster members` command. */
export const membersCommand = commanderCommand((io) =>
  nodeClientParser(
    'members',
    "Lists the members of a node's cluster, with the reason and the age of each member's last change of state. An asterisk marks the node itself.",
    MEMBERS_EXAMPLES,
  )
    .option(...JSON_OPTION)
    .addOption(new Option('--state <state...>', 'show only members in one of these states').choices(MEMBER_STATES))
    .addOption(new Option('--tag <key=value>', 'show only members with this tag').repeatable())
    .option('--watch', 'after the list, print each change until you press Ctrl-C; reconnects automatically')
    .action((flags: MembersFlags, command: Parser) => {
      const source = command.getOptionValueSource('tag') === 'env' ? 'env' : 'cli';
      const states = [flags.state ?? []].flat().map((state) => stringToEnum(MemberState, state));
      const filter = { states, tags: parseTags(flags.tag ?? [], source) };
      return withNodeConnection(flags, (node) => (flags.watch ? printChanges : printMembers)(node, filter, flags, io));
    }),
);

async function printMembers(node: Node, filter: MemberFilter, { json }: MembersFlags, io: Io): Promise<void> {
  const members = await node.members(filter);
  if (json) io.out(members.map((member) => formatJsonMessage(Member, member)).join(''));
  else await printMemberTable(members, io);
  // Without this note, a node that has not joined looks like a healthy cluster with one member.
  if (members.every(({ local }) => local) && (await node.info()).membership?.joined === false)
    io.err('peerster members: this node has not reached a seed yet; see its log for the reason\n');
}

function printMemberTable(members: readonly Member[], io: Io): Promise<void> {
  const rows = members.map(({ name, local, address, state, reason, changeTime, neighbors, tags }) => [
    local ? `${name} *` : name,
    address,
    enumToString(MemberState, state),
    enumToString(MemberChangeReason, reason),
    formatAge(changeTime),
    state === MemberState.MEMBER_STATE_ALIVE ? String(neighbors.length) : '-',
    formatTags(tags),
  ]);
  const headings = ['NAME', 'ADDRESS', 'STATE', 'REASON', 'CHANGED', 'NEIGHBORS', 'TAGS'];
  return printList(headings, rows, 'no matching members', io);
}

/**
 * Prints each snapshot and change. A change is printed if the member matches the filter before or after the change, so
 * that `--state alive` also reports that a member has failed.
 */
async function printChanges(node: Node, filter: MemberFilter, flags: MembersFlags, io: Io): Promise<void> {
  const matches = toMemberPredicate(filter);
  let shown = new Set<string>();
  for await (const update of node.watchMembers(terminalWatchOptions('members', flags, io))) {
    await flushOutput(io);
    if (update.kind === 'snapshot') {
      const { missedChangeCount } = update;
      const members = update.members.filter(matches);
      shown = new Set(members.map(({ name }) => name));
      if (missedChangeCount > 0)
        io.err(
          `peerster members: skipped ${formatCount(missedChangeCount, 'change')} because the output is read too slowly\n`,
        );
      const snapshot = { members: members.map((member) => Member.toJSON(member)), missedChangeCount };
      if (flags.json) io.out(`${JSON.stringify({ snapshot })}\n`);
      else await printMemberTable(members, io);
      continue;
    }
    const { member, reason } = update;
    const [wasShown, isMatch] = [shown.delete(member.name), matches(member)];
    if (isMatch && reason !== MemberChangeReason.MEMBER_CHANGE_REASON_FORGOTTEN) shown.add(member.name);
    if (!wasShown && !isMatch) continue;
    io.out(flags.json ? `${JSON.stringify({ change: MemberChange.toJSON(update) })}\n` : formatChange(update));
  }
}

/** Formats a change as one line, for example `12:00:01.500  bob  failed (unreachable)  10.0.0.7:5000  role=worker`. */
function formatChange({ member, reason, time }: MemberChange & { readonly member: Member }): string {
  const [state, cause] = [enumToString(MemberState, member.state), enumToString(MemberChangeReason, reason)];
  const change = state === cause ? state : `${state} (${cause})`;
  const cells = [formatTimeOfDay(time), member.name, change, member.address, formatTags(member.tags)];
  return `${cells.map((cell) => escapeName(cell)).join('  ')}\n`;
}

const JOIN_EXAMPLES = [
  'peerster join 10.0.0.7:5000',
  'peerster join seeds.example.org:5000 10.0.0.8:5000 --timeout 30s',
];

/** The `peerster join SEED...` command. */
export const joinCommand = commanderCommand((io) =>
  nodeClientParser(
    'join',
    'Joins a running node to a cluster through any of its members. Succeeds as soon as one of them has responded.',
    JOIN_EXAMPLES,
  )
    .argument('<seed...>', 'gossip address (HOST:PORT) of a member')
    .option(...JSON_OPTION)
    .addOption(
      new Option(
        '--timeout <duration>',
        'maximum time to wait for a response (default: 10s or three failure detection times, whichever is longer)',
      )
        .argParser(parseTimeLimit)
        .overridable(),
    )
    .action(async (seedAddresses: string[], flags: NodeClientFlags & { readonly timeout?: number }) => {
      const options = flags.timeout === undefined ? {} : { timeout: flags.timeout * 1_000 };
      const reached = await withNodeConnection(flags, (node) => node.join(seedAddresses, options));
      if (flags.json) io.out(formatJsonMessage(JoinResponse, { reachedAddresses: [...reached] }));
      else if (reached.length === 0) io.out('nothing to join: all addresses belong to this node\n');
      else io.out(`joined through ${escapeName(reached.join(', '))}\n`);
    }),
);

/** The `peerster force-leave NAME` command. */
export const forceLeaveCommand = commanderCommand((io) =>
  nodeClientParser(
    'force-leave',
    'Retires a failed member: all members report it as left and stop dialing its address. A member that is in fact running becomes alive again when it reconnects.',
    ['peerster force-leave bob'],
  )
    .argument('<name>', 'name of the failed member')
    .action(async (name: string, flags: NodeClientFlags) => {
      await withNodeConnection(flags, (node) => node.forceLeave(name));
      io.out(`forced ${escapeName(name)} to leave\n`);
    }),
);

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
