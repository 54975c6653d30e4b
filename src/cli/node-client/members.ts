// `peerster members`: lists or watches the members of a node's cluster.

import type { Node } from '../../../clients/typescript/src/node.js';
import { enumToString, stringToEnum } from '../../api/messages/enums.js';
import { toMemberPredicate } from '../../api/messages/member-messages.js';
import { MEMBER_STATES } from '../../core/protocol/member.js';
import {
  Member,
  MemberChange,
  MemberChangeReason,
  type MemberFilter,
  MemberState,
} from '../../gen/peerster/v1/node.js';
import { escapeName } from '../../text/escape.js';
import { formatCount } from '../../text/format.js';
import {
  JSON_OPTION,
  type NodeClientFlags,
  nodeClientParser,
  terminalWatchOptions,
  withNodeConnection,
} from '../connection/node-connection.js';
import { flushOutput, type Io } from '../io.js';
import { formatAge, formatJsonMessage, formatTags, formatTimeOfDay, printList } from '../output/format-values.js';
import { commanderCommand } from '../parser/commander-command.js';
import { Option, type Parser } from '../parser/declarations.js';
import { parseTags } from '../parser/tags.js';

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
