import { runToCompletion } from '../../src/testbed/scenario/topology/incremental.js';
import {
  Adjacency,
  isConnectedIncrementally,
  type Links,
  type Topology,
  toLinksIncrementally,
} from '../../src/testbed/scenario/topology/links.js';

export const toLinks = (topology: Topology): Links => runToCompletion(toLinksIncrementally(topology));
export const areConnected = (links: Links): boolean => runToCompletion(isConnectedIncrementally(links));
/** Builds the links of a graph. `ends` is a flat list with two node indices per link. */
export const linksBetween = (nodes: number, ends: readonly number[]): Links =>
  runToCompletion(Adjacency.buildIncrementally(nodes, ends));
