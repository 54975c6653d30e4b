// `peerster network report`: shows a network's metrics and their lower bounds.

import { fromDuration } from '../../../../../clients/typescript/src/durations.js';
import type * as api from '../../../../gen/peerster/v1alpha/network.js';
import { formatElapsed, formatNumber, formatPercent } from '../../../../text/format.js';
import { formatTable } from '../../../output/table.js';
import type { HandlerContext } from '../call-server.js';
import { clientSubcommand } from '../subcommand.js';

export const networkReportParser = clientSubcommand({
  name: 'report',
  summary: "show a network's metrics and their lower bounds",
  examples: ['report', 'report --json > report.json'],
  run: report,
});

/** Prints the metrics of a network, as a table or as the JSON report that the server produces. */
async function report({ networks, network, flags, io }: HandlerContext): Promise<void> {
  const response = await networks.getReport({ network });
  io.out(flags.json ? `${response.json}\n` : formatReport(response.report as api.NetworkReport));
}

function formatReport(networkReport: api.NetworkReport): string {
  const rows = [
    ['nodes up', formatNumber(networkReport.upNodeCount), ''],
    ['rumors', formatNumber(Number(networkReport.rumorCount)), ''],
    ['deliveries', formatNumber(Number(networkReport.deliveryCount)), ''],
    ...networkReport.coverage.map(({ fraction, time }) => [`time to ${formatPercent(fraction)}`, formatTime(time), '']),
    ...formatStablePairs(networkReport.stable),
    ['residue', formatPercent(networkReport.residue), ''],
    ['max hops', formatNumber(networkReport.maxHops), `lower bound ${formatNumber(networkReport.lowerBoundHops)}`],
    ['rumors per delivery', formatNumber(networkReport.rumorsPerDelivery), 'lower bound 1'],
    ['packets per delivery', formatNumber(networkReport.packetsPerDelivery), ''],
    [
      'bytes per delivery',
      formatNumber(networkReport.bytesPerDelivery),
      `${formatNumber(networkReport.bytesWithHeadersPerDelivery)} with headers`,
    ],
    ['redundancy', formatNumber(networkReport.redundancy), ''],
    ...networkReport.packets.map(({ kind, packetCount, totalBytes }) => [
      `sent: ${kind}`,
      formatNumber(Number(packetCount)),
      `${formatNumber(Number(totalBytes))} bytes`,
    ]),
    ['packets lost', formatNumber(Number(networkReport.lostPacketCount)), ''],
  ];
  return formatTable(['', formatTime(networkReport.time), ''], rows);
}

function formatStablePairs(stable: api.StablePairsReport | undefined): string[][] {
  if (!stable?.pairCount) return [];
  return [
    ['stable pairs', formatNumber(Number(stable.pairCount)), ''],
    ['stable delivered', formatPercent(stable.deliveredFraction), 'within 5 s'],
    ['stable median', formatTime(stable.medianLatency), ''],
  ];
}

function formatTime(time: api.NetworkReport['time']): string {
  return time === undefined ? 'not reached' : formatElapsed(fromDuration(time));
}
