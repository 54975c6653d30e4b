// Tests the renderers that generate container manifests for a network.

import { describe, expect, test } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { type PodAccess, renderKubernetes } from '../../../src/testbed/deploy/kubernetes.js';
import { type RenderedNetwork, renderCompose, renderPodman } from '../../../src/testbed/deploy/rendered-network.js';
import { parseNetworkFile } from '../../../src/testbed/network-file/network-file.js';
import type { AttachedNode } from '../../../src/testbed/scenario/attached-node.js';
import type { Scenario } from '../../../src/testbed/scenario/scenario.js';
import { parseNodeFlags } from '../../cli/support/parse-flags.js';

interface Container {
  readonly image: string;
  readonly args: readonly string[];
  readonly env: readonly { readonly name: string; readonly value: string }[];
}

interface PodSpec {
  readonly securityContext: object;
  readonly containers: readonly [Container];
  readonly volumes: readonly object[];
}

/** The fields of a Kubernetes object that these tests inspect. */
interface Manifest {
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly stringData?: object;
  readonly spec: PodSpec & {
    readonly clusterIP?: string;
    readonly serviceName?: string;
    readonly replicas: number;
    readonly ordinals?: { readonly start: number };
    readonly volumeClaimTemplates?: readonly object[];
    readonly template: { readonly spec: PodSpec };
  };
}

/**
 * An array whose first three elements can be destructured without undefined checks. A missing element fails the test
 * when it is used.
 */
type Several<T> = [T, T, T, ...T[]];

function scenarioOf(text: string): Scenario {
  return { ...parseNetworkFile(text, 'lab.yaml'), name: 'lab' };
}

/** Parses the documents of a manifest, with YAML merge keys expanded. */
function documentsOf<T = Manifest>({ files, manifest }: RenderedNetwork): Several<T> {
  return parseAllDocuments(files[manifest] as string, { merge: true }).map((document) => document.toJS()) as Several<T>;
}

function nodeListOf({ files }: RenderedNetwork): { readonly tls?: string; readonly nodes: readonly AttachedNode[] } {
  return parse(files['nodes.yaml'] as string);
}

const OPTIONS = { image: 'peerster', firstPort: 20_001, isInsecure: false };
const TWO_KINDS =
  'nodes: [ann, bob, "Bob"]\ntopology: line\noverrides: { nodes: ann, settings: { antiEntropy: 2 s } }\n';

interface ComposeFile {
  readonly name: string;
  readonly services: Readonly<Record<string, { readonly command: readonly string[] }>>;
  readonly volumes: object;
}

test('every platform gives a stopping node more time than its drain may take', () => {
  const scenario = scenarioOf(
    'nodes: [ann, bob]\ntopology: line\noverrides: { nodes: bob, settings: { drainTimeout: 60 s } }\n',
  );
  const networks = [
    renderCompose(scenario, OPTIONS),
    renderPodman(scenario, OPTIONS),
    renderKubernetes(scenario, { image: 'peerster', access: { kind: 'insecure' } }),
  ];
  for (const { files, manifest } of networks)
    expect(files[manifest]?.match(/(?<=(stop_grace_period|terminationGracePeriodSeconds): )\d+/g)).toEqual([
      '30',
      '75',
    ]);
});

test('renderCompose creates one service for each node', () => {
  const network = renderCompose(scenarioOf(TWO_KINDS), OPTIONS);
  const [{ name, services, volumes }] = documentsOf<ComposeFile>(network);
  expect([name, volumes]).toEqual(['lab', { tls: {} }]);
  expect(Object.keys(services)).toEqual(['ann', 'bob', 'bob-2']);
  expect(services['bob-2']).toMatchObject({
    image: 'peerster',
    command: ['node', '--name=Bob', '--allow-attach', '--strategy=tree', expect.stringMatching(/^--set=/)],
    environment: { PEERSTER_DATA: '' },
    ports: ['127.0.0.1:20003:10000'],
    volumes: ['tls:/data/tls'],
    tmpfs: ['/tmp'],
  });
  expect(services.ann?.command.join()).toContain('antiEntropy=2000ms');
  expect(services.bob?.command.join()).not.toContain('antiEntropy=2000ms');
});

test('renderPodman creates one Pod per node, prefixed with the network name, and publishes its API on loopback only', () => {
  const network = renderPodman(scenarioOf(TWO_KINDS), { ...OPTIONS, isInsecure: true });
  const pods = documentsOf(network);
  expect(pods.map(({ kind, metadata }) => `${kind} ${metadata.name}`)).toEqual([
    'Pod lab-ann',
    'Pod lab-bob',
    'Pod lab-bob-2',
  ]);
  expect(pods[2].spec.containers[0]).toMatchObject({
    args: expect.arrayContaining(['node', '--allow-attach']),
    ports: [{ containerPort: 10_000, hostIP: '127.0.0.1', hostPort: 20_003 }],
  });
  expect(pods[2].spec.containers[0].env).toContainEqual({ name: 'PEERSTER_NAME', value: 'Bob' });
  expect(pods[2].spec.containers[0].env).toContainEqual({ name: 'PEERSTER_INSECURE', value: 'true' });
  expect(pods[2].spec.containers[0].env).toContainEqual({ name: 'TMPDIR', value: '/data' });
});

test.each([renderCompose, renderPodman])(
  '%o adds the generated client certificates to the node list unless TLS is disabled',
  (render) => {
    const scenario = scenarioOf('nodes: 1\ntopology: line\n');
    const nodes = [{ name: 'n1', api: '127.0.0.1:20001', gossip: expect.stringMatching(/^(lab-)?n1:5000$/) }];
    expect(nodeListOf(render(scenario, OPTIONS))).toEqual({ tls: 'certificates', nodes });
    expect(render(scenario, OPTIONS).start.at(-1)).toBe('sh certificates.sh');
    expect(render(scenario, OPTIONS).files['certificates.sh']).toContain('copy client-key.pem');
    expect(nodeListOf(render(scenario, { ...OPTIONS, isInsecure: true }))).toEqual({ nodes });
  },
);

test('renderPodman quotes node names that have a special meaning in YAML 1.1 or 1.2', () => {
  const names = ['yes', 'null', '1e3', '12:30', '<<', '=', '~', '&a', 'a: b', '$1', '!a'];
  const network = renderPodman(scenarioOf(`nodes: ${JSON.stringify(names)}\ntopology: ring\n`), OPTIONS);
  expect(documentsOf(network).map(({ spec }) => spec.containers[0].env[0]?.value)).toEqual(names);
  for (const text of [network.files['pods.yaml'], network.files['nodes.yaml']]) {
    expect(text).toMatch(/: "<<"\n/);
    expect(text).toMatch(/: "="\n/);
    expect(text).toMatch(/: "!a"\n/);
    expect(text).toMatch(/: "12:30"\n/);
  }
});

describe('container renderers', () => {
  const RENDERERS = {
    kubernetes: (text: string) =>
      renderKubernetes(scenarioOf(text), { image: 'peerster', access: { kind: 'insecure' } }),
    compose: (text: string) => renderCompose(scenarioOf(text), OPTIONS),
    podman: (text: string) => renderPodman(scenarioOf(text), OPTIONS),
  };

  test.each(Object.entries(RENDERERS))(
    'the %s renderer produces identical output for the same network file',
    (_, render) => {
      const text = 'nodes: 12\ntopology: regular:4\nstorage: true\nprofile: 2018\n';
      expect(render(text)).toEqual(render(text));
    },
  );

  test.each(Object.entries(RENDERERS))(
    'the %s renderer rejects features that containers do not support and names the offending key',
    (_, render) => {
      const unsupported = {
        programs: 'programs: { node: "gossiper {gossip} {name} {peers}" }',
        strategy: 'strategy: ./my-strategy.ts',
        storage: 'storage: { powerLoss: 50% }',
        pcap: 'pcap: captures',
        churn: 'churn: { joins: { every: 1 s, uptime: 2 s }, until: 3 s }',
      };
      for (const [key, line] of Object.entries(unsupported))
        expect(() => render(`nodes: 4\ntopology: ring\n${line}\n`), key).toThrow(new RegExp(`^${key}: `));
    },
  );

  test.each(Object.entries(RENDERERS))(
    'the %s renderer rejects faults and network sizes that the attached engine does not support',
    (_, render) => {
      const slow = 'slow: { packetsPerSecond: 5 }, on: { of: n1 }';
      for (const line of [`links: { ${slow} }`, `timeline: { at: 1 s, ${slow} }`])
        expect(() => render(`nodes: 4\ntopology: ring\n${line}\n`), line).toThrow(
          /^attached nodes do not support "slow" faults/,
        );
      expect(() => render('nodes: 1001\ntopology: ring\n')).toThrow(/too many nodes \(1001\) for the attached engine/);
    },
  );
});

const FORWARDED: PodAccess = { kind: 'forwarded', firstPort: 20_001 };

function render(text: string, access = FORWARDED) {
  return renderKubernetes(scenarioOf(text), { image: 'registry.example.org/peerster:1', access });
}

function setsOf(text: string, access?: PodAccess): Several<Manifest> {
  return documentsOf(render(text, access)).filter(({ kind }) => kind === 'StatefulSet') as Several<Manifest>;
}

function containerOf(set: Manifest) {
  return set.spec.template.spec.containers[0];
}

function variablesOf(set: Manifest): Record<string, string> {
  return Object.fromEntries(containerOf(set).env.map(({ name, value }) => [name, value]));
}

function flagOf(set: Manifest, name: string): string | undefined {
  return containerOf(set)
    .args.find((arg) => arg.startsWith(`--${name}=`))
    ?.slice(name.length + 3);
}

test('renderKubernetes passes all settings to the nodes, including settings that only other strategies use', () => {
  const [set] = setsOf('nodes: 2\ntopology: line\nstrategy: tree\nsettings: { coin: 0.8 }\n');
  const options = parseNodeFlags(containerOf(set).args.slice(1));
  expect(options).toMatchObject({ strategy: 'tree', settings: { coin: 0.8 }, allowsAttach: true });
});

test('renderKubernetes puts identical nodes in one StatefulSet whose pod ordinals match the node numbers', () => {
  const [set, ...others] = setsOf('nodes: 30\ntopology: ring\n');
  expect(others).toEqual([]);
  expect(set.metadata.name).toBe('lab-n');
  expect([set.spec.replicas, set.spec.ordinals?.start]).toEqual([30, 1]);
  const node = containerOf(set);
  expect(node.image).toBe('registry.example.org/peerster:1');
  expect(node.args.slice(0, 2)).toEqual(['node', '--name=n$(NUMBER)']);
  expect(node.env[0]).toEqual({
    name: 'NUMBER',
    valueFrom: { fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" } },
  });
});

test('renderKubernetes puts nodes with different settings in separate StatefulSets', () => {
  const sets = setsOf(`
nodes: 6
topology: ring
settings: { antiEntropy: 2 s }
overrides: { nodes: n3, settings: { coin: 0.2 }, strategy: mongering }
`);
  expect(sets.map(({ metadata, spec }) => [metadata.name, spec.replicas])).toEqual([
    ['lab-n', 2],
    ['lab-n3', 1],
    ['lab-n4', 3],
  ]);
  expect(sets.map((set) => flagOf(set, 'strategy'))).toEqual(['tree', 'mongering', 'tree']);
  expect(flagOf(sets[1], 'set')?.split(',')).toEqual(expect.arrayContaining(['antiEntropy=2000ms', 'coin=0.2']));
  expect(flagOf(sets[1], 'name')).toBe('n3');
  expect(sets[2].spec.ordinals).toEqual({ start: 4 });
});

test('renderKubernetes lists a local port and a cluster address for each node and generates a port-forwarding script', () => {
  const network = render('nodes: [ann, "Bob $1"]\ntopology: line\n');
  expect(nodeListOf(network)).toEqual({
    nodes: [
      { name: 'ann', api: '127.0.0.1:20001', gossip: 'lab-ann-0.lab:5000' },
      { name: 'Bob $1', api: '127.0.0.1:20002', gossip: 'lab-bob-1-0.lab:5000' },
    ],
  });
  expect(network.files['forward.sh']).toContain('\nforward lab-ann-0 20001\nforward lab-bob-1-0 20002\n');
  const [service, , bob] = documentsOf(network);
  expect([service.kind, service.metadata.name, service.spec.clusterIP]).toEqual(['Service', 'lab', 'None']);
  expect(bob.spec.serviceName).toBe('lab');
  expect(flagOf(bob, 'name')).toBe('Bob $$1'); // Kubernetes unescapes $$ to $.
});

test('renderKubernetes also deploys nodes that join later in the timeline', () => {
  const text = 'nodes: 2\ntopology: line\ntimeline: { at: 1 s, add: { name: eve, neighbors: n1 } }\n';
  expect(nodeListOf(render(text)).nodes.map(({ name }) => name)).toEqual(['n1', 'n2', 'eve']);
});

test("renderKubernetes binds the API to the pod's loopback address unless another access mode is chosen", () => {
  const text = 'nodes: 2\ntopology: line\n';
  expect(variablesOf(setsOf(text)[0])).toMatchObject({ PEERSTER_UI_ADDR: '127.0.0.1', PEERSTER_NODE_TLS: '' });
  const insecure = variablesOf(setsOf(text, { kind: 'insecure' })[0]);
  expect(insecure).toMatchObject({ PEERSTER_INSECURE: 'true', PEERSTER_NODE_TLS: '' });
  expect(insecure).not.toHaveProperty('PEERSTER_UI_ADDR');
});

test('renderKubernetes mounts the server certificates from a Secret and refers to the client certificates in the node list', () => {
  const network = render('nodes: 2\ntopology: line\n', {
    kind: 'tls',
    directory: '../certificates',
    files: { 'server-key.pem': 'KEY' },
  });
  const [, secret, set] = documentsOf(network);
  expect([secret.kind, secret.stringData]).toEqual(['Secret', { 'server-key.pem': 'KEY' }]);
  expect(set.spec.template.spec.volumes).toContainEqual({
    name: 'tls',
    secret: { secretName: secret.metadata.name, defaultMode: 0o440 },
  });
  expect(variablesOf(set).PEERSTER_NODE_TLS).toBe('/tls');
  expect(nodeListOf(network)).toMatchObject({
    tls: '../certificates',
    nodes: [{ api: 'lab-n-1.lab:10000' }, { api: 'lab-n-2.lab:10000' }],
  });
  expect(network.files).not.toHaveProperty('forward.sh');
});

test('renderKubernetes gives nodes a persistent volume only if storage is enabled', () => {
  const [persistent] = setsOf('nodes: 2\ntopology: line\nstorage: true\n');
  expect(persistent.spec.volumeClaimTemplates).toMatchObject([{ metadata: { name: 'data' } }]);
  expect(variablesOf(persistent)).not.toHaveProperty('PEERSTER_DATA');
  const [ephemeral] = setsOf('nodes: 2\ntopology: line\n');
  expect(ephemeral.spec.volumeClaimTemplates).toBeUndefined();
  expect(variablesOf(ephemeral).PEERSTER_DATA).toBe('');
});

test('renderKubernetes runs pods as an unprivileged user, with health probes and resource limits', () => {
  const [set] = setsOf('nodes: 2\ntopology: line\n');
  const { securityContext, containers } = set.spec.template.spec;
  expect(securityContext).toMatchObject({ runAsNonRoot: true, runAsUser: 65_534, fsGroup: 65_534 });
  expect(containers[0]).toMatchObject({
    securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: ['ALL'] } },
    livenessProbe: { httpGet: { path: '/livez', port: 'metrics' }, timeoutSeconds: 5 },
    readinessProbe: { httpGet: { path: '/readyz', port: 'metrics' } },
    resources: { limits: { memory: expect.any(String) } },
    volumeMounts: expect.arrayContaining([{ name: 'tmp', mountPath: '/tmp' }]),
  });
});

describe('a self-organizing cluster', () => {
  const cluster = scenarioOf('nodes: 3\njoin: [n1, n2]\ntags: { cost: $5 }');
  const optionsOf = (args: readonly string[]) => parseNodeFlags(args.slice(1));

  test('joins through pod names and mounts a Secret that the start commands create', () => {
    const network = renderKubernetes(cluster, { image: 'peerster', access: { kind: 'insecure' } });
    const [service, set, ...others] = documentsOf(network);
    expect([service.spec, others]).toMatchObject([{ clusterIP: 'None', publishNotReadyAddresses: true }, []]);
    const { containers, volumes } = set.spec.template.spec;
    expect(optionsOf(containers[0].args)).toMatchObject({
      join: ['lab-n-1.lab:5000', 'lab-n-2.lab:5000'],
      clusterKey: '/keys/cluster.key',
      tags: { cost: '$$5' },
    });
    expect(volumes).toContainEqual({ name: 'keys', secret: { secretName: 'lab-key', defaultMode: 0o440 } });
    expect(network.start).toContain('kubectl create secret generic lab-key --from-file=cluster.key');
    expect(Object.keys(network.files)).toEqual(['kubernetes.yaml']);
  });

  test('also joins through the Service if there is one seed, so that a rolling update waits for that seed', () => {
    const [set] = setsOf('nodes: 3\njoin: [n3]');
    expect(optionsOf(set.spec.template.spec.containers[0].args).join).toEqual(['lab-n-3.lab:5000', 'lab:5000']);
  });

  test('creates the key in a volume before the Compose services and Podman pods start', () => {
    const [{ services }] = documentsOf<{ services: Record<string, { command: string[] }> }>(
      renderCompose(cluster, OPTIONS),
    );
    expect(services).toMatchObject({ create_key: { volumes: ['keys:/keys'] }, n3: { depends_on: { create_key: {} } } });
    expect(services).not.toHaveProperty('create_key.network_mode'); // podman-compose 1.0 cannot start such a service.
    expect(optionsOf(services['n3']?.command ?? []).join).toEqual(['n1:5000', 'n2:5000']);
    const [pod] = documentsOf(renderPodman(cluster, OPTIONS));
    expect(pod.spec).toMatchObject({ initContainers: [{ name: 'create-key' }] });
    expect(optionsOf(pod.spec.containers[0].args).join).toEqual(['lab-n1:5000', 'lab-n2:5000']);
  });
});
