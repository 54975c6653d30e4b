// Checks that every kind of fault, link selection, action and assertion behaves identically in a network file, through
// the API and on the command line. The test values are generated from the definitions of the kinds, so a new kind is
// covered automatically.

import { beforeAll, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { stringToEnum } from '../../../src/api/messages/enums.js';
import { main } from '../../../src/cli/main.js';
import {
  type DeepPartial,
  type TimelineEntry as EntryMessage,
  type Fault as FaultMessage,
  NodeMemory,
  Outcome,
} from '../../../src/gen/peerster/v1alpha/network.js';
import { readFaultKind, readLinkSelection, toFaultMessage } from '../../../src/testbed/engines/fault-messages.js';
import { parseNetworkFile } from '../../../src/testbed/network-file/network-file.js';
import {
  parseFault,
  writeAssertion,
  writeFault,
  writeSelector,
  writeTimelineEntry,
} from '../../../src/testbed/network-file/parts/timeline.js';
import { formatNetworkFile } from '../../../src/testbed/network-file/write/network-file.js';
import { ASSERTION_KINDS, type Assertion, isAboutMembership } from '../../../src/testbed/scenario/assertion.js';
import {
  FAULT_NAMES,
  type Fault,
  type FaultKind,
  faultDefinition,
  type LinkFault,
} from '../../../src/testbed/scenario/faults/fault.js';
import {
  LINK_SELECTOR_KINDS,
  type LinkSelector,
  type LinkSelectorDefinition,
  type LinkSelectorKind,
} from '../../../src/testbed/scenario/faults/link-selector.js';
import type { FieldDefinitions, ValueTypeByUnit } from '../../../src/testbed/scenario/kinds.js';
import type { Scenario } from '../../../src/testbed/scenario/scenario.js';
import { ACTION_KINDS, type TimelineAction } from '../../../src/testbed/scenario/timeline/timeline-entry.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import { openTestServer, type TestServer } from '../../testbed/server/test-server.js';
import { FakeIo, run } from '../fake-io.js';
import '../preload-commands.js';
import { toDuration } from '../../../clients/typescript/src/durations.js';

/**
 * The base scenario. At 300 ms, n6 crashes, n7 is paused, all links to n8 fail, and the link between n1 and n2 is
 * removed.
 */
const NETWORK = `
nodes: 8
topology: ring
seed: 3
warmUp: 0
links: { delay: 5 ms }
workload: { every: 100 ms, messages: 10 }
timeline:
  - { at: 300 ms, crash: n6 }
  - { at: 300 ms, pause: n7 }
  - { at: 300 ms, linkFailure: all, on: n8 }
  - { at: 300 ms, unlink: [n1, n2] }
end: 2 s
`;
const BASE = parseNetworkFile(NETWORK, 'kinds.yaml');
/** Time at which the tests inject a fault or action. Nothing else is scheduled at this time. */
const ACTION_TIME_MS = 450;

/**
 * Sample field values for each unit. Some units have several values because a single value would be invalid for certain
 * actions. For example, a running node cannot be restarted.
 */
const VALUES: { readonly [U in keyof ValueTypeByUnit]: readonly ValueTypeByUnit[U][] } = {
  fraction: [0.4],
  ms: [20],
  bytes: [68],
  packets: [5],
  count: [2],
  size: [1_024],
  time: [600],
  duration: [500],
  durations: [{ min: 10, max: 20 }],
  length: [{ distribution: 'constant', ms: 500 }],
  amount: [2],
  speeds: [{ min: 1, max: 2 }],
  nodes: [['n3'], ['n6'], ['n7']],
  name: ['n4', 'dan'],
  ends: [
    ['n3', 'n4'],
    ['n1', 'n2'],
  ],
  ids: [[]],
  faultKinds: [['partition']],
  memory: ['lost'],
  settings: [{ antiEntropy: 300 }],
  strategy: ['mongering'],
  text: ['hello'],
};

/**
 * Generates three sets of sample values for the given fields. Later fields get larger numbers, so that the lower bound
 * of a range is below its upper bound.
 */
function generateValues(fields: FieldDefinitions): readonly object[] {
  return Array.from({ length: 3 }, (_, choice) =>
    Object.fromEntries(
      Object.entries(fields).map(([name, { unit }], index) => {
        if (name === 'requirement') return [name, 'G5'];
        const value = VALUES[unit][Math.min(choice, VALUES[unit].length - 1)];
        return [name, typeof value !== 'number' ? value : Number.isInteger(value) ? value + index : value + index / 10];
      }),
    ),
  );
}

const generateValue = (fields: FieldDefinitions) => generateValues(fields)[0] as object;

const { write: file } = makeTestDirectory();
const flow = (value: unknown) => stringify(value, { collectionStyle: 'flow', lineWidth: 0 }).trim();
const formatBaseWith = (parts: Partial<Scenario>) => formatNetworkFile({ ...BASE, ...parts });

let server: TestServer;
/** Digest of a run of the unmodified base scenario. */
let baselineDigest: string;
beforeAll(async () => {
  server = await openTestServer();
  ({ digest: baselineDigest } = await runOverApi(NETWORK));
  return async () => {
    server.channel.close();
    await server.close();
  };
});

/**
 * Runs a network file through the API, calling `act` at `ACTION_TIME_MS`. Returns the digest, the result and the faults
 * that are active at the end, excluding the fault of the base scenario.
 */
async function runOverApi(text: string, act: (network: string) => Promise<unknown> = async () => {}) {
  const { networks } = server;
  const { network } = await networks.createNetwork({ shape: { $case: 'networkFile', value: text }, digest: true });
  const name = network?.name as string;
  await networks.advance({ network: name, duration: toDuration(ACTION_TIME_MS) });
  await act(name);
  await networks.advance({ network: name, duration: toDuration(2_000 - ACTION_TIME_MS) });
  const { faults } = await networks.listFaults({ network: name });
  const { digest, result } = await networks.getReport({ network: name });
  await networks.deleteNetwork({ network: name });
  const read = ({ kind, selection }: FaultMessage) => ({
    on: readLinkSelection(selection, (nodes) => nodes?.names ?? []),
    fault: readFaultKind(kind),
  });
  return { digest, result, faults: faults.slice(1).map(read) };
}

const FAULTS = FAULT_NAMES.flatMap((kind): Fault[] => {
  const { fields, distributions = {} } = faultDefinition({ kind });
  if (fields !== undefined) return [{ kind, ...generateValue(fields) } as Fault];
  return Object.entries(distributions).map(
    ([name, each]) => ({ kind, distribution: name, ...generateValue(each.fields) }) as Fault,
  );
});
const SELECTIONS = Object.entries<LinkSelectorDefinition>(LINK_SELECTOR_KINDS).map(
  ([links, { groups = 3 }]): LinkSelector => ({
    links: links as LinkSelectorKind,
    groups: [['n3'], ['n1', 'n4'], ['*']].slice(0, groups),
  }),
);

/** Returns a function that runs a `peerster network` subcommand on the named network and expects it to succeed. */
const command =
  (...words: readonly string[]) =>
  async (network: string) => {
    const io = new FakeIo({ PEERSTER_ADDRESS: server.address });
    expect([await main(['network', ...words, '--network', network], io), io.stderr]).toEqual([0, '']);
  };

test.each<LinkFault>([
  ...FAULTS.map((fault) => ({ on: { links: 'all' }, fault }) as const),
  ...SELECTIONS.map((on) => ({ on, fault: { kind: 'linkFailure' } }) as const),
])(
  'the fault %j produces the same run whether it is specified in a network file, through the API or on the command line',
  { tags: ['slow'] },
  async (linkFault) => {
    const fromFile = await runOverApi(
      formatBaseWith({
        timeline: [...BASE.timeline, { at: ACTION_TIME_MS, action: { do: 'fault', fault: linkFault } }],
      }),
    );
    expect(fromFile).toMatchObject({ digest: expect.stringMatching(/^[0-9a-f]{64}$/), faults: [linkFault] });
    expect(fromFile.digest).not.toBe(baselineDigest);
    const overApi = (network: string) =>
      server.networks.addFaults({ network, faults: [toFaultMessage('', linkFault)] });
    expect(await runOverApi(NETWORK, overApi)).toEqual(fromFile);
    const [[kind, value]] = Object.entries(writeFault(linkFault.fault)) as [[string, unknown]];
    const on = writeSelector(linkFault.on);
    expect(
      await runOverApi(NETWORK, command('fault', kind, flow(value), ...(on === undefined ? [] : ['--on', flow(on)]))),
    ).toEqual(fromFile);
  },
);

/**
 * Functions that convert an action's field to its API representation, keyed by unit. Other units need no conversion.
 */
const API_CONVERTERS: { readonly [U in keyof ValueTypeByUnit]?: (value: ValueTypeByUnit[U]) => unknown } = {
  nodes: (names) => ({ names }),
  ends: ([a, b]) => ({ a, b }),
  ids: (ids) => ({ ids }),
  memory: (memory) => stringToEnum(NodeMemory, memory),
};

function toCommand({
  do: kind,
  ...fields
}: Exclude<TimelineAction, { do: 'fault' }>): DeepPartial<EntryMessage>['action'] {
  const definitions: FieldDefinitions = ACTION_KINDS[kind].fields;
  const values = Object.entries(fields).map(([name, value]) => {
    const { unit } = definitions[name] as FieldDefinitions[string];
    return [
      name === 'from' ? 'node' : name,
      name === 'neighbors' ? value : (API_CONVERTERS[unit]?.(value as never) ?? value),
    ] as const;
  });
  return { $case: kind, value: values.length === 1 ? values[0]?.[1] : Object.fromEntries(values) };
}

/** Generates an action of the given kind that is valid at `ACTION_TIME_MS` in the base scenario. */
function findValidAction(kind: keyof typeof ACTION_KINDS) {
  const actions = generateValues(ACTION_KINDS[kind].fields).map(
    (value) => ({ do: kind, ...value }) as Exclude<TimelineAction, { do: 'fault' }>,
  );
  const isPossible = (action: TimelineAction) => {
    try {
      return (
        parseNetworkFile(formatBaseWith({ timeline: [...BASE.timeline, { at: ACTION_TIME_MS, action }] }), 'tried') !==
        undefined
      );
    } catch {
      return false;
    }
  };
  return actions.find(isPossible) as (typeof actions)[number];
}

test.each(Object.keys(ACTION_KINDS) as (keyof typeof ACTION_KINDS)[])(
  'the action %s produces the same run whether it is specified in a network file, through the API or on the command line',
  { tags: ['slow'] },
  async (kind) => {
    const action = findValidAction(kind);
    const timeline = [...BASE.timeline, { at: ACTION_TIME_MS, action }];
    const text = formatBaseWith({ timeline });
    expect(parseNetworkFile(text, 'written').timeline).toEqual(timeline);
    const { digest } = await runOverApi(text);
    expect(digest).not.toBe(baselineDigest);
    const overApi = (network: string) =>
      server.networks.runTimeline({ network, entries: [{ action: toCommand(action) }] });
    expect((await runOverApi(NETWORK, overApi)).digest).toBe(digest);
    const { io } = await run(
      'network',
      'run',
      file('base.yaml', NETWORK),
      '--digest',
      '--set',
      `timeline=${flow(timeline.map(writeTimelineEntry))}`,
    );
    expect(io.stdout).toContain(digest);
  },
);

/** Runs `peerster network run` and returns the result of the first run. */
async function runOnCommandLine(
  ...argv: readonly string[]
): Promise<{ readonly outcome: string; readonly reasons: readonly string[] }> {
  return JSON.parse((await run('network', 'run', ...argv, '--json')).io.stdout).runs[0].result;
}

test.each(Object.entries<{ readonly fields: FieldDefinitions }>(ASSERTION_KINDS))(
  'the assertion %s has the same result whether it is specified in a network file, through the API or on the command line',
  { tags: ['slow'] },
  async (kind, { fields }) => {
    const assertion = { kind, ...generateValue(fields) } as Assertion;
    const hasMembership = isAboutMembership(assertion);
    const text = `${formatBaseWith({ assertions: [assertion] })}membership: ${hasMembership}\n`;
    expect(parseNetworkFile(text, 'written').assertions).toEqual([assertion]);
    const { outcome, reasons } = await runOnCommandLine(file('whole.yaml', text));
    expect(
      await runOnCommandLine(
        file('base.yaml', NETWORK),
        '--set',
        `membership=${hasMembership}`,
        '--set',
        `assert=${flow(writeAssertion(assertion))}`,
      ),
    ).toMatchObject({
      outcome,
      reasons,
    });
    expect((await runOverApi(text)).result).toMatchObject({
      outcome: Outcome[`OUTCOME_${outcome}` as keyof typeof Outcome],
      reasons,
    });
  },
);

/** Faults in network file syntax, each with the equivalent minimal API message and the expected parsed fields. */
const NOTATIONS: readonly (readonly [kind: FaultKind, text: string, message: unknown, numbers: object])[] = [
  [
    'burstLoss',
    '{ goodToBad: 100%, badToGood: 0% }',
    { goodToBad: 1, badToGood: 0 },
    { goodToBad: 1, badToGood: 0, lossWhenGood: 0, lossWhenBad: 1 },
  ],
  ['slow', '{ packetsPerSecond: 5 }', { packetsPerSecond: 5 }, { delay: 0, packetsPerSecond: 5, queuePackets: 1_000 }],
  [
    'slow',
    '30 ms',
    { delay: toDuration(30), packetsPerSecond: 0 },
    { delay: 30, packetsPerSecond: 0, queuePackets: 1_000 },
  ],
  ['bandwidth', '2000', { bytesPerSecond: 2_000n }, { bytesPerSecond: 2_000, queueBytes: 65_536 }],
  [
    'delay',
    '0.4 ms',
    { distribution: { $case: 'constant', value: toDuration(0.4) } },
    { distribution: 'constant', ms: 0.4 },
  ],
  ['mtu', '1280', 1_280n, { bytes: 1_280 }],
  ['linkFailure', '', {}, {}],
];

test.each(NOTATIONS)(
  'parsing the fault "%s: %s" gives the same result as an API message that omits the optional fields',
  (kind, text, value, numbers) => {
    expect(parseFault(kind, text)).toEqual({ kind, ...numbers });
    expect(readFaultKind({ $case: kind, value } as FaultMessage['kind'])).toEqual({ kind, ...numbers });
  },
);
