import { NO_NODE, type RumorRecord } from '../recording/recorder.js';
import { type Infection, type MapNode, MOST_INFECTIONS, MOST_MAPPED } from './charts/graphs.js';
import type { RecordedNetwork } from './results.js';

/** The data of a run's charts, collected before the network is closed. */
export interface ChartData {
  /** The tree along which the first rumor spread; undefined: there is none, or it is too large for a chart. */
  readonly infection: { readonly rumor: string; readonly tree: readonly Infection[] } | undefined;
  readonly map:
    | { readonly nodes: readonly MapNode[]; readonly links: readonly (readonly [number, number])[] }
    | undefined;
  /** The links between the source and each delivery. */
  readonly hops: readonly number[];
  /** Datagrams sent by each living node. */
  readonly load: readonly number[];
}

export function collectChartData(network: RecordedNetwork): ChartData {
  const { engine, recorder } = network;
  const living = engine.names.flatMap((_, node) => (engine.state(node) === 'up' ? [node] : []));
  const rumors = recorder.deliveryTable.published;
  const [first] = rumors;
  return {
    infection: first === undefined ? undefined : infectionOf(first, engine.names),
    map: living.length > MOST_MAPPED ? undefined : mapOf(network, living),
    hops: rumors.flatMap((rumor) => [...rumor.hops()].filter((hops) => hops > 0)),
    load: living.map((node) => recorder.load.sentBy(node).packets),
  };
}

function infectionOf(rumor: RumorRecord, names: readonly string[]): ChartData['infection'] {
  const holders = names.flatMap((_, node) => (rumor.isStoredAt(node) ? [node] : []));
  if (holders.length > MOST_INFECTIONS || !isTree(rumor, holders)) return undefined;
  const tree = holders.map((node) => {
    const from = rumor.deliveredBy(node);
    const name = names[node] as string;
    return {
      node: name,
      from: from === NO_NODE ? undefined : names[from],
      at: rumor.acceptedAt(node) - rumor.publishedAt,
    };
  });
  return { rumor: `${rumor.origin}:${rumor.id}`, tree };
}

/** Whether the deliveries form a tree: they do not where a node lost its memory and got the rumor back from one that it had sent it to. */
function isTree(rumor: RumorRecord, holders: readonly number[]): boolean {
  const hops = rumor.hops();
  const isRooted = (node: number): boolean => {
    const from = rumor.deliveredBy(node);
    return from === NO_NODE
      ? node === rumor.source
      : rumor.isStoredAt(from) && hops[from] === (hops[node] as number) - 1;
  };
  return rumor.source !== NO_NODE && holders.every(isRooted);
}

function mapOf({ engine, recorder }: RecordedNetwork, living: readonly number[]): ChartData['map'] {
  const places = new Map(living.map((node, place) => [node, place]));
  const links = living.flatMap((node, place) =>
    [...engine.neighbors(node)].flatMap((other) => {
      const end = places.get(other);
      return end !== undefined && place < end ? [[place, end] as const] : [];
    }),
  );
  const { published } = recorder.deliveryTable;
  const nodes = living.map((node) => {
    const ages = published.map((rumor) =>
      rumor.isStoredAt(node) ? rumor.acceptedAt(node) - rumor.publishedAt : Number.POSITIVE_INFINITY,
    );
    const slowest = ages.reduce((most, age) => Math.max(most, age), 0);
    const isReached = ages.length > 0 && slowest < Number.POSITIVE_INFINITY;
    return { name: engine.names[node] as string, reached: isReached ? slowest : undefined };
  });
  return { nodes, links };
}
