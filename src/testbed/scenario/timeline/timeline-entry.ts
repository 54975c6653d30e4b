// Timeline entries: actions that are applied to a network at scheduled times.
//
// `ACTION_KINDS` defines every action except fault injection, whose kinds are in `FAULT_KINDS`. Actions select nodes by
// name or by pattern. A pattern matches the nodes that exist at the time of the action.

import type { MessageRequest } from '../../../node/control/node-control.js';
import { describeFault, type LinkFault } from '../faults/fault.js';
import type { DefinedFieldValues, FieldDefinitions, KindDefinition } from '../kinds.js';
import { formatNames } from '../node-patterns.js';

/**
 * Defines a kind of action and infers its field types. `describe` must use the past tense, for example `n3 crashed`.
 */
function define<const F extends FieldDefinitions>(
  definition: KindDefinition<F, DefinedFieldValues<F>>,
): KindDefinition<F, DefinedFieldValues<F>> {
  return definition;
}

/**
 * Defines an action that takes only a list of nodes. `pastTense` is the verb for descriptions, for example `crashed`.
 */
function defineNodeAction(description: string, pastTense: string) {
  return define({
    fields: { nodes: { unit: 'nodes', description } },
    description,
    describe: ({ nodes }) => `${formatNames(nodes)} ${pastTense}`,
  });
}

function defineLinkAction(description: string, pastTense: string) {
  return define({
    fields: { ends: { unit: 'ends', description } },
    description,
    describe: ({ ends }) => `${ends.join(' and ')} ${pastTense}`,
  });
}

/** The definition of each kind of action, keyed by its name in network files. */
export const ACTION_KINDS = {
  heal: define({
    fields: { ids: { unit: 'ids', description: 'IDs of the faults to heal.', default: [] } },
    description: 'Heals the faults with the given IDs. Default: all faults.',
    allowsBareName: true,
    describe: ({ ids }) => (ids.length === 0 ? 'all faults were healed' : `${formatNames(ids)} ended`),
  }),
  crash: defineNodeAction('Crashes the given nodes.', 'crashed'),
  restart: define({
    fields: {
      nodes: { unit: 'nodes', description: 'Nodes to restart.' },
      memory: {
        unit: 'memory',
        description:
          'Whether a restarted node keeps or loses its in-memory state. A process cannot keep it. Applies only to the `restart` action.',
        default: 'lost',
      },
    },
    description: 'Restarts crashed nodes.',
    describe: ({ nodes, memory }) => `${formatNames(nodes)} restarted${memory === 'lost' ? ' with memory lost' : ''}`,
  }),
  pause: defineNodeAction('Pauses the given nodes until they are resumed.', 'paused'),
  resume: defineNodeAction('Resumes paused nodes.', 'resumed'),
  add: define({
    fields: {
      name: { unit: 'name', description: 'Name of the new node. The name must not have been used before.' },
      neighbors: { unit: 'nodes', description: 'Nodes to link the new node to.', default: [] },
      settings: {
        unit: 'settings',
        description: 'Settings that override the network-wide settings for the new node.',
        isOptional: true,
      },
      strategy: {
        unit: 'strategy',
        description: 'Dissemination strategy of the new node. Default: the network-wide strategy.',
        isOptional: true,
      },
    },
    description: 'Adds a node to the network.',
    describe: ({ name }) => `${name} joined`,
  }),
  remove: defineNodeAction(
    'Removes the given nodes permanently. With membership, a running node hands over its messages and leaves gracefully.',
    'left',
  ),
  link: defineLinkAction('Adds a link between two nodes.', 'became neighbors'),
  unlink: defineLinkAction('Removes the link between two nodes.', 'were unlinked'),
  publish: define({
    fields: {
      from: { unit: 'name', description: 'Node that publishes the message.' },
      text: { unit: 'text', description: 'Text of the message.' },
    },
    description: 'Publishes a single message, independently of the workload.',
    describe: ({ from, text }) => `${from} published "${text}"`,
  }),
} as const;

type Definitions = typeof ACTION_KINDS;
export type TimelineAction =
  /**
   * Injects a fault. The fault heals automatically after `duration` milliseconds, or stays active until it is healed if
   * there is no duration.
   */
  | { readonly do: 'fault'; readonly fault: LinkFault; readonly duration?: number }
  /**
   * Ends a temporary fault in a planned timeline. `endOf` identifies the exact fault, because an API caller may have
   * reused its ID for another fault by then.
   */
  | { readonly do: 'heal'; readonly ids: readonly string[]; readonly endOf: LinkFault['fault'] }
  /** Replays a message that a client has sent with a request ID, which changes the node's packets and disk writes. */
  | { readonly do: 'publish'; readonly from: string; readonly text: string; readonly request: MessageRequest }
  | {
      readonly [K in keyof Definitions]: { readonly do: K } & DefinedFieldValues<Definitions[K]['fields']>;
    }[keyof Definitions];

/** An action and the time at which it is applied. */
export interface TimelineEntry {
  /** Time of the action, in whole milliseconds of network time. */
  readonly at: number;
  readonly action: TimelineAction;
  /** The model that generated the entry. Undefined if the user wrote the entry. */
  readonly source?: 'churn' | 'mobility' | undefined;
}

/** Reports whether an action adds or removes specific links. */
export function changesLinks(action: TimelineAction): boolean {
  return 'ends' in action || (action.do === 'add' && action.neighbors.length > 0);
}

/** Returns a past-tense description of an action, for example `n3 crashed`. */
export function describeAction(action: TimelineAction): string {
  if (action.do === 'fault') return `${describeFault(action.fault.fault)} started`;
  const definition: KindDefinition = ACTION_KINDS[action.do];
  return definition.describe(action);
}
