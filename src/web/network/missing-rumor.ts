// Works out why nodes are missing a rumor, from the topology and the arrivals at the displayed time.

import { asSentence } from '../ui/text.js';
import { listNodes } from './caption-text.js';
import { buildAdjacency, findCutLinks, findCuts, measureHops } from './connectivity.js';
import { affects, faultyLinks, parseLinkKey } from './model/changes.js';
import type { NetworkModel } from './model/network-model.js';
import type { TrackedRumor } from './model/rumors.js';

/** The node indexes and link keys to highlight in the graph. */
export interface Highlights {
  readonly nodes: ReadonlySet<number>;
  readonly links: ReadonlySet<string>;
}

/** The reason why a rumor is incomplete, with the nodes that are missing it and the faulty links in its way. */
export interface Diagnosis extends Highlights {
  readonly text: string;
}

/** Explains why running nodes are missing a rumor at the displayed time. */
export function diagnoseRumor(
  { nodes, displayedTopology: topology, now }: NetworkModel,
  rumor: TrackedRumor,
): Diagnosis {
  const adjacency = buildAdjacency(nodes, topology);
  const has = (node: number): boolean => rumor.isStoredAt(node, now);
  const missing = [...adjacency.keys()].filter((node) => !has(node));
  const reachable = measureHops(adjacency, [...adjacency.keys()].filter(has));
  const [waiting, cutOff] = [
    missing.filter((node) => reachable.has(node)),
    missing.filter((node) => !reachable.has(node)),
  ];
  const leaving = (links: Iterable<string>, isInside: (node: number) => boolean): string[] =>
    [...links].filter((link) => parseLinkKey(link).filter(isInside).length === 1);
  const blocking = leaving(findCutLinks(nodes, topology), (node) => reachable.has(node)).filter((link) =>
    parseLinkKey(link).every((node) => adjacency.has(node)),
  );
  const sentences: string[] = [];
  if (cutOff.length > 0) {
    const outwardCuts = blocking.flatMap((link) => {
      const [a, b] = parseLinkKey(link);
      const [from, to] = nodes.namesOf(reachable.has(a) ? [a, b] : [b, a]) as [string, string];
      return findCuts(nodes, topology, link).filter((cut) => affects(cut, from, to));
    });
    const causes = new Set(outwardCuts.map((cut) => cut.description));
    const stopped = leaving(topology.links, (node) => reachable.has(node))
      .flatMap(parseLinkKey)
      .filter((node) => topology.states[node] !== 'up');
    sentences.push(
      reachable.size === 0
        ? 'No running node has this message.'
        : `No path leads from a node that has this message to ${listNodes(nodes, cutOff)}.`,
      ...[...causes].sort().map((cause) => asSentence(`the ${cause} is in the way`)),
    );
    if (stopped.length > 0) sentences.push(`Crashed or paused on the way: ${listNodes(nodes, [...new Set(stopped)])}.`);
  }
  if (waiting.length > 0)
    sentences.push(`The message has not reached ${listNodes(nodes, waiting)} yet, although a path exists.`);
  const degraded = leaving(faultyLinks(nodes, topology.links, [...topology.faults.values()]), has);
  return { text: sentences.join(' '), nodes: new Set(missing), links: new Set([...blocking, ...degraded]) };
}
