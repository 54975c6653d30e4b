// Collects the per-node data that the charts of an HTML report need and that a `NetworkReport` does not contain.

import { NO_NODE, type RumorRecord } from '../recording/recorder.js';
import type { RunTrace } from '../recording/run-trace.js';
import { type Infection, MAX_MAP_NODES, MAX_TREE_NODES, type MapVertex } from './charts/graphs.js';
import type { ReportSource } from './results.js';

/** Input for the charts of one run. The data must be collected before the network is closed. */
export interface ChartData {
  /** Input for the timeline. Undefined if the trace was not recorded, or if the run ended during the warm-up. */
  readonly trace: RunTrace | undefined;
  /** Propagation tree of the first rumor. Undefined if there is no such tree or if it is too large to draw. */
  readonly infection: { readonly rumor: string; readonly tree: readonly Infection[] } | undefined;
  /** The running nodes and their links, as pairs of indexes into `nodes`. Undefined if there are too many nodes. */
  readonly map:
    | { readonly nodes: readonly MapVertex[]; readonly links: readonly (readonly [number, number])[] }
    | undefined;
  /** Hop count of each delivery, measured from the rumor's origin. */
  readonly hops: readonly number[];
  /** Number of datagrams sent by each running node. */
  readonly load: readonly number[];
}

export function collectChartData(network: ReportSource): ChartData {
  const { engine, recorder } = network;
  const upNodes = engine.names.flatMap((_, node) => (engine.state(node) === 'up' ? [node] : []));
  const rumors = recorder.deliveryTable.published;
  const [first] = rumors;
  return {
    trace: network.trace?.snapshot(network.scenario.timeline),
    infection: first === undefined ? undefined : buildPropagationTree(first, network),
    map: upNodes.length > MAX_MAP_NODES ? undefined : buildMap(network, upNodes),
    hops: rumors.flatMap((rumor) => rumor.hops().filter((hops) => hops > 0)),
    load: upNodes.map((node) => recorder.load.sentBy(node).packets),
  };
}

function buildPropagationTree(
  rumor: RumorRecord,
  { engine: { names }, recorder }: ReportSource,
): ChartData['infection'] {
  const replicas = names.flatMap((_, node) => (rumor.firstAcceptedAt(node) < Infinity ? [node] : []));
  if (replicas.length > MAX_TREE_NODES || !isTree(rumor, replicas)) return undefined;
  const tree = replicas.map((node) => {
    const from = rumor.deliveredBy(node);
    const name = names[node] as string;
    return {
      node: name,
      from: from === NO_NODE ? undefined : names[from],
      at: recorder.latencyOf(rumor, node) ?? 0,
    };
  });
  return { rumor: recorder.origins.label(rumor.origin, rumor.id), tree };
}

/** Reports whether the deliveries of a rumor form a tree. They do not if the path of a delivery is unknown. */
function isTree(rumor: RumorRecord, replicas: readonly number[]): boolean {
  const hops = rumor.hops();
  return replicas.every((node) => !Number.isNaN(hops[node]));
}

function buildMap({ engine, recorder }: ReportSource, upNodes: readonly number[]): ChartData['map'] {
  const indexes = new Map(upNodes.map((node, index) => [node, index]));
  const links = upNodes.flatMap((node, index) =>
    [...engine.neighbors(node)].flatMap((other) => {
      const end = indexes.get(other);
      return end !== undefined && index < end ? [[index, end] as const] : [];
    }),
  );
  const { published } = recorder.deliveryTable;
  const nodes = upNodes.map((node) => {
    const latencies = published.map((rumor) => recorder.latencyOf(rumor, node) ?? 0);
    const slowest = latencies.reduce((max, latency) => Math.max(max, latency), 0);
    const isReached = latencies.length > 0 && slowest < Number.POSITIVE_INFINITY;
    return { name: engine.names[node] as string, reached: isReached ? slowest : undefined };
  });
  return { nodes, links };
}
