// Tests the parsing of node lists and the validation of scenarios for attached nodes.

import { expect, test } from 'vitest';
import { parseNetworkFile } from '../../../src/testbed/network-file/network-file.js';
import { parseNodeList } from '../../../src/testbed/network-file/parts/network.js';
import { checkAttachedScenario } from '../../../src/testbed/scenario/checks/scenario.js';
import { EMPTY_SCENARIO, type Scenario } from '../../../src/testbed/scenario/scenario.js';

const attached = ['n1', 'n2'].map((name) => ({ name, api: `${name}:1`, gossip: `${name}:2` }));
const nodes = [{ name: 'n1' }, { name: 'n2' }];
const problemOf = (scenario: Partial<Scenario>) => () =>
  checkAttachedScenario({ ...EMPTY_SCENARIO, attached, nodes, ...scenario });

test('checkAttachedScenario reports nodes that are missing from the node list, including nodes that join later', () => {
  expect(problemOf({})).not.toThrow();
  expect(problemOf({ attached: [] })).toThrow('--attach FILE');
  expect(problemOf({ nodes: [...nodes, { name: 'n3' }] })).toThrow('does not include n3');
  expect(problemOf({ timeline: [{ at: 0, action: { do: 'add', name: 'late', neighbors: ['n1'] } }] })).toThrow(
    'does not include late',
  );
});

test('checkAttachedScenario rejects a "slow" fault that limits the packet rate', () => {
  const slow = {
    on: { links: 'all' },
    fault: { kind: 'slow', delay: 1, packetsPerSecond: 5, queuePackets: 1 },
  } as const;
  expect(problemOf({ links: [slow] })).toThrow('"slow" faults with packetsPerSecond');
  expect(problemOf({ timeline: [{ at: 0, action: { do: 'fault', fault: { id: 'tired', ...slow } } }] })).toThrow(
    '(tired)',
  );
  expect(problemOf({ links: [{ ...slow, fault: { ...slow.fault, packetsPerSecond: 0 } }] })).not.toThrow();
});

const LIST = `
tls: certificates
nodes:
  - { name: n1, api: "10.0.0.1:10000", gossip: "n1.lab:5000" }
  - { name: n2, api: "10.0.0.2:10000", gossip: "n2.lab:5000", tls: /own, tokenFile: token }
`;

test('parseNodeList reads node addresses and lets per-node credentials override the shared credentials', () => {
  expect(parseNodeList(LIST)).toEqual([
    { name: 'n1', api: '10.0.0.1:10000', gossip: 'n1.lab:5000', tls: 'certificates', tokenFile: undefined },
    { name: 'n2', api: '10.0.0.2:10000', gossip: 'n2.lab:5000', tls: '/own', tokenFile: 'token' },
  ]);
});

test('a network file\'s "attach" key selects the attached engine and resolves credential paths relative to the node list file', () => {
  const { engine, attached } = parseNetworkFile(
    '{ nodes: 2, topology: line, attach: lab/nodes.yaml }',
    'file',
    () => LIST,
  );
  expect([engine, attached.map(({ tls, tokenFile }) => [tls, tokenFile])]).toEqual([
    'attached',
    [
      ['lab/certificates', undefined],
      ['/own', 'lab/token'],
    ],
  ]);
});

test('a missing node list produces a note instead of an error, so that deployment files can be generated first', () => {
  const missing = (): never => {
    throw new Error('there is no such file', { cause: { code: 'ENOENT' } });
  };
  const { engine, attached, notes } = parseNetworkFile(
    '{ nodes: 2, topology: line, attach: nodes.yaml }',
    'file',
    missing,
  );
  expect([engine, attached, notes]).toEqual(['attached', [], ['nodes.yaml: there is no such file']]);
});

test('parseNodeList reports every error with its line number', () => {
  const list = `
nodes:
  - { name: n1, api: "10.0.0.1", gossip: "n1:5000" }
  - { name: n2, gossip: "n1:5000", ui: 3 }`;
  expect(() => parseNodeList(list)).toThrow(
    /:3:.*invalid value "10.0.0.1": must be a host:port address(.|\n)*:4:.*api/,
  );
  const twice = 'nodes: [{ name: n1, api: "a:1", gossip: "b:1" }, { name: n1, api: "a:1", gossip: "b:1" }]';
  for (const text of ['', '[]', 'n1'])
    expect(() => parseNodeList(text), text).toThrow(/:1:.*a node list must be a YAML map/);
  expect(() => parseNodeList('nodes: []')).toThrow(/:1:.*the node list is empty/);
  expect(() => parseNodeList(twice)).toThrow(
    /duplicate name value "n1"(.|\n)*duplicate api value "a:1"(.|\n)*duplicate gossip value "b:1"/,
  );
});
