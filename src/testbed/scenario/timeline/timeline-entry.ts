import { describeFault, type LinkFault } from '../faults/fault.js';
import type { KindDefinition, KindFields, KindValues } from '../kinds.js';
import { formatNames } from '../node-patterns.js';

/**
 * What is done to a network at a time. `ACTION_KINDS` defines each action but faults, which have their own kinds. Nodes are named, or meant by
 * patterns: those that are there at that time.
 */

/** Its words say what has happened, as `n3 crashed`. */
function define<const F extends KindFields>(
  definition: KindDefinition<F, KindValues<F>>,
): KindDefinition<F, KindValues<F>> {
  return definition;
}

/** An action for which only nodes are named. `did`: what they did then. */
function ofNodes(about: string, did: string) {
  return define({
    fields: { nodes: { unit: 'nodes', about } },
    about,
    inWords: ({ nodes }) => `${formatNames(nodes)} ${did}`,
  });
}

function ofLink(about: string, did: string) {
  return define({
    fields: { ends: { unit: 'ends', about } },
    about,
    inWords: ({ ends }) => `${ends.join(' and ')} ${did}`,
  });
}

/** Every kind, by its name in files. */
export const ACTION_KINDS = {
  heal: define({
    fields: { ids: { unit: 'ids', about: 'which faults', default: [] } },
    about: 'ends these faults; all of them unless told otherwise',
    mayStandAlone: true,
    inWords: ({ ids }) => (ids.length === 0 ? 'all faults were healed' : `${formatNames(ids)} ended`),
  }),
  crash: ofNodes('nodes that stop at once', 'crashed'),
  restart: define({
    fields: {
      nodes: { unit: 'nodes', about: 'which nodes' },
      memory: { unit: 'memory', about: 'with restart: what a node still holds', default: 'kept' },
    },
    about: 'crashed nodes that come back',
    inWords: ({ nodes, memory }) => `${formatNames(nodes)} came back${memory === 'lost' ? ' without memory' : ''}`,
  }),
  pause: ofNodes('nodes that do nothing until they are resumed', 'stopped for a while'),
  resume: ofNodes('paused nodes that go on', 'went on'),
  add: define({
    fields: {
      name: { unit: 'name', about: 'that no node has or had' },
      neighbors: { unit: 'nodes', about: 'whom it is linked with', default: [] },
      settings: { unit: 'settings', about: 'over those of the network', isOptional: true },
      strategy: { unit: 'strategy', about: 'how it spreads rumors, if not as the network', isOptional: true },
    },
    about: 'a node that joins',
    inWords: ({ name }) => `${name} joined`,
  }),
  remove: ofNodes('nodes that leave for good', 'left'),
  link: ofLink('two nodes that become neighbors', 'became neighbors'),
  unlink: ofLink('two neighbors that lose one another', 'lost their link'),
  publish: define({
    fields: { from: { unit: 'name', about: 'which node says it' }, text: { unit: 'text', about: 'what it says' } },
    about: 'a message, besides the workload',
    inWords: ({ from, text }) => `${from} published "${text}"`,
  }),
} as const;

type Definitions = typeof ACTION_KINDS;
export type TimelineAction =
  /** `duration`: ms after which it heals by itself; without one it stays until it is healed. */
  | { readonly do: 'fault'; readonly fault: LinkFault; readonly duration?: number }
  /** In a plan, where a duration is over. `endOf`: that very fault, for a caller may have given its id to another one by then. */
  | { readonly do: 'heal'; readonly ids: readonly string[]; readonly endOf: LinkFault['fault'] }
  | { readonly [K in keyof Definitions]: { readonly do: K } & KindValues<Definitions[K]['fields']> }[keyof Definitions];

export interface TimelineEntry {
  /** Whole ms of the network's time. */
  readonly at: number;
  readonly action: TimelineAction;
}

/** What has happened, as a clause: `n3 crashed`. */
export function describeAction(action: TimelineAction): string {
  if (action.do === 'fault') return `the ${describeFault(action.fault.fault)} began`;
  const definition: KindDefinition = ACTION_KINDS[action.do];
  return definition.inWords(action);
}
