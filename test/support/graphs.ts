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
/** `ends`: two of each link. */
export const linksBetween = (nodes: number, ends: readonly number[]): Links =>
  runToCompletion(Adjacency.buildIncrementally(nodes, ends));
