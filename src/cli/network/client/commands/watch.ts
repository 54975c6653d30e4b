// `peerster network watch`: streams node and link events until interrupted.

import { fromDuration, toDuration } from '../../../../../clients/typescript/src/durations.js';
import { enumToString, stringToEnum } from '../../../../api/messages/enums.js';
import { MemberChangeReason, MemberState } from '../../../../gen/peerster/v1/node.js';
import * as api from '../../../../gen/peerster/v1alpha/network.js';
import { escapeName } from '../../../../text/escape.js';
import { formatCount, formatNumber } from '../../../../text/format.js';
import { OriginFormatter, originOf } from '../../../../text/origin.js';
import { flushOutput, UsageError } from '../../../io.js';
import { formatJsonMessage } from '../../../output/format-values.js';
import { Option } from '../../../parser/declarations.js';
import { parseDurationMs } from '../../../parser/values.js';
import type { HandlerContext } from '../call-server.js';
import { clientSubcommand } from '../subcommand.js';

export const networkWatchParser = clientSubcommand({
  name: 'watch',
  summary: 'stream node and link events until interrupted',
  options: [
    new Option('--node <nodes>', 'show only events from these nodes, for example n1,n2').completes('nodes'),
    new Option('--kind <kinds>', 'show only these event kinds: packet, accepted, node, link, member, fault or move'),
    new Option('--from-beginning', 'start from the oldest retained event'),
    new Option(
      '--aggregate <duration>',
      'print totals per interval instead of individual events, for example 1s',
    ).overridable(),
  ],
  examples: ['watch --kind accepted,fault', 'watch --aggregate 1s'],
  run: watch,
});

interface WatchFlags {
  readonly node?: string;
  readonly kind?: string;
  readonly fromBeginning?: boolean;
  readonly aggregate?: string;
}

const EVENT_KINDS = ['packet', 'accepted', 'node', 'link', 'member', 'fault', 'move'];

/** Prints the events of a network, one per line, until the user presses Ctrl-C or the network is deleted. */
async function watch({ networks, network, flags, io }: HandlerContext<WatchFlags>): Promise<void> {
  const { node, kind, fromBeginning, aggregate, json } = flags;
  const signal = io.stopSignal();
  const filter = { nodes: node?.split(',') ?? [], kinds: kind?.split(',').map(readKind) ?? [] };
  const stream = networks.watchNetwork(
    {
      network,
      filter,
      fromBeginning: fromBeginning === true,
      ...(aggregate !== undefined && { aggregateInterval: toDuration(parseDurationMs(aggregate, '--aggregate')) }),
    },
    { signal },
  );
  const origins = new OriginFormatter();
  try {
    for await (const response of stream) {
      if (response.event?.$case === 'subscribed') io.err(`peerster network watch: watching ${flags.address}\n`);
      io.out((json ? formatJson(response) : formatText(response, origins)).join(''));
      await flushOutput(io);
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  }
}

function readKind(name: string): api.NetworkEventKind {
  if (!EVENT_KINDS.includes(name))
    throw new UsageError(`invalid --kind value "${name}": must be one of ${EVENT_KINDS.join(', ')}`);
  return stringToEnum(api.NetworkEventKind, name);
}

function formatJson({ event: item }: api.WatchNetworkResponse): string[] {
  if (item?.$case === 'batch') return item.value.events.map((event) => formatJsonMessage(api.NetworkEvent, event));
  if (item?.$case === 'aggregate') return [formatJsonMessage(api.NetworkAggregate, item.value)];
  return item?.$case === 'missedEventCount' ? [`${JSON.stringify({ missedEventCount: String(item.value) })}\n`] : [];
}

function formatText({ event: item }: api.WatchNetworkResponse, origins: OriginFormatter): string[] {
  if (item?.$case === 'batch')
    return item.value.events.map((event) => `${formatTime(event.time)}  ${formatEvent(event, origins)}\n`);
  if (item?.$case === 'aggregate') return [`${formatTime(item.value.endTime)}  ${formatAggregate(item.value)}\n`];
  return item?.$case === 'missedEventCount'
    ? [`${' '.repeat(11)}  ${item.value} events were dropped because the client could not keep up\n`]
    : [];
}

function formatTime(time: api.NetworkEvent['time']): string {
  return `${formatNumber(Math.round(fromDuration(time)))} ms`.padStart(11);
}

function formatEvent({ node: name, payload }: api.NetworkEvent, origins: OriginFormatter): string {
  const node = escapeName(name);
  switch (payload?.$case) {
    case 'packet': {
      const { receiver, kind, sizeBytes, lost, delay } = payload.value;
      return `${node} → ${escapeName(receiver)}  ${kind}, ${sizeBytes} bytes, ${lost ? 'lost' : `${Math.round(fromDuration(delay))} ms`}`;
    }
    case 'accepted':
      origins.add(originOf(payload.value));
      return `${node} accepted rumor ${payload.value.id} from ${escapeName(origins.format(originOf(payload.value)))}${payload.value.sender === '' ? '' : ` via ${escapeName(payload.value.sender)}`}`;
    case 'change':
      return `${node} ${enumToString(api.NodeChange, payload.value)}`;
    case 'link':
      return `${node} and ${escapeName(payload.value.peer)} ${payload.value.up ? 'linked' : 'unlinked'}`;
    case 'member': {
      const { name: member, state, reason } = payload.value;
      return `${node} lists ${escapeName(member)} as ${enumToString(MemberState, state)} (${enumToString(MemberChangeReason, reason)})`;
    }
    case 'fault':
      return `fault ${escapeName(payload.value.id)} ${payload.value.active ? 'started' : 'ended'}`;
    case 'move': {
      const { end, duration } = payload.value;
      const ms = Math.round(fromDuration(duration));
      return `${node} ${ms === 0 ? 'was placed at' : `travels for ${ms} ms to`} (${end?.x}, ${end?.y})`;
    }
    case 'trace':
    case undefined:
      return node;
  }
}

function formatAggregate({
  packets,
  publishedCount,
  deliveryCount,
  lostPacketCount,
  upNodeCount,
}: api.NetworkAggregate): string {
  const sent = packets.map(({ kind, packetCount: count }) => `${formatNumber(Number(count))} ${kind}`).join(', ');
  return `${sent || 'nothing'} sent, ${formatNumber(Number(lostPacketCount))} lost, ${publishedCount} published, ${formatNumber(Number(deliveryCount))} deliveries, ${formatCount(upNodeCount, 'node')} up`;
}
