// The value that names a node's mode. Nodes gossip with each other only if their modes are equal.

/**
 * The mode of a node. Plain nodes and the members of a named cluster both run the default mode (`DefaultMode`). The
 * course mode (`CourseMode`) is compatible with the EPFL course (CS-438).
 */
export type NodeMode =
  { readonly kind: 'course' } | { readonly kind: 'plain' } | { readonly kind: 'cluster'; readonly name: string };

export const COURSE_MODE: NodeMode = { kind: 'course' };

/** The mode of a node that has neither a cluster option nor the course option. */
export const PLAIN_MODE: NodeMode = { kind: 'plain' };

/** Returns the mode of a node in the named cluster. The name is not validated. */
export function clusterMode(name: string): NodeMode {
  return { kind: 'cluster', name };
}

/** Converts a mode to the public options that select it. */
export function toModeOptions(mode: NodeMode): { course: boolean; cluster: string | undefined } {
  return { course: mode.kind === 'course', cluster: mode.kind === 'cluster' ? mode.name : undefined };
}
