// A network file as manifests for Kubernetes: nodes with the same settings are the pods of one StatefulSet.
import type { Scenario } from '../scenario/scenario.js';
import {
  CONTAINER_SECURITY,
  DnsLabels,
  type Environment,
  escapeVariables,
  formatManifest,
  formatNodeList,
  localAddress,
  logEnvironment,
  NODE_IMAGE,
  RENDERED,
  RESOURCES,
  type RenderedNetwork,
  type RenderedNode,
  renderNodes,
  toList,
} from './rendered-network.js';

/** Pods have a number after the name of their set, and Kubernetes a hash in a label: both must fit into 63 characters. */
const LONGEST_NAME = 52;

/** A StatefulSet for each group of equal nodes, and one Service without an address of its own, by which each pod has a name. Throws UNSUPPORTED. */
export function renderKubernetes(scenario: Scenario, options: Pick<NodeSet, 'image' | 'access'>): RenderedNetwork {
  const network = new DnsLabels(LONGEST_NAME).make(scenario.name);
  const labels = { 'app.kubernetes.io/name': 'peerster', 'app.kubernetes.io/instance': network };
  const sets = nodeSets(scenario, {
    ...options,
    service: network,
    labels,
    secret: `${network}-tls`,
    hasDisk: scenario.storage !== undefined,
  });
  const { access } = options;
  const script = access.kind === 'forwarded' && {
    'forward.sh': formatPortForward(network, sets.flatMap(podNames), access.firstPort),
  };
  return {
    manifest: 'kubernetes.yaml',
    files: {
      'kubernetes.yaml': formatManifest('kubectl apply', [
        service(network, labels),
        ...secrets(`${network}-tls`, labels, access),
        ...sets.map(renderStatefulSet),
      ]),
      'nodes.yaml': listNodes(sets, access),
      ...script,
    },
    start: [
      'kubectl apply --filename kubernetes.yaml',
      `kubectl rollout status statefulset --selector=app.kubernetes.io/instance=${network}`,
      ...Object.keys(script).map((file) => `sh ${file} &`),
    ],
    remove: 'kubectl delete --filename kubernetes.yaml',
  };
}

function nodeSets(scenario: Scenario, common: Omit<NodeSet, 'name' | 'group'>): NodeSet[] {
  const names = new DnsLabels(LONGEST_NAME);
  return groupNodes(renderNodes(scenario)).map((group) => ({
    ...common,
    group,
    name: names.make(`${common.service}-${group.prefix}`, `${common.service}-${group.names[0]}`),
  }));
}

function service(name: string, labels: Readonly<Record<string, string>>): object {
  const ports = NODE_PORTS.map(({ containerPort, ...port }) => ({ ...port, port: containerPort }));
  const publishNotReadyAddresses = true; // a node that is not ready yet needs to hear its neighbors
  return {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name, labels },
    spec: { clusterIP: 'None', publishNotReadyAddresses, selector: labels, ports },
  };
}

function secrets(name: string, labels: Readonly<Record<string, string>>, access: PodAccess): object[] {
  if (access.kind !== 'tls') return [];
  return [{ apiVersion: 'v1', kind: 'Secret', metadata: { name, labels }, stringData: access.files }];
}

function listNodes(sets: readonly NodeSet[], access: PodAccess): string {
  const nodes = sets.flatMap((set) =>
    podNames(set).map((pod, at) => ({ name: set.group.names[at] as string, host: `${pod}.${set.service}` })),
  );
  const apiOf = (host: string, at: number): string =>
    access.kind === 'forwarded' ? localAddress(access.firstPort, at) : `${host}:${NODE_IMAGE.apiPort}`;
  return formatNodeList(nodes, apiOf, access.kind === 'tls' ? access.directory : undefined);
}

/** Nodes that differ in nothing but the number at the end of their names, which goes up by one from node to node; or a single node. */
interface NodeGroup {
  readonly names: readonly string[];
  /** What the names have in common; the whole name of a single node. */
  readonly prefix: string;
  /** The number of the first node; undefined for a single one. */
  readonly first: number | undefined;
  readonly flags: readonly string[];
}

/** The groups of nodes that follow one another, in the order of the nodes. */
function groupNodes(nodes: readonly RenderedNode[]): NodeGroup[] {
  const runs: RenderedNode[][] = [];
  for (const node of nodes) {
    const run = runs.at(-1);
    if (run !== undefined && follows(node, run.at(-1) as RenderedNode)) run.push(node);
    else runs.push([node]);
  }
  return runs.map(toGroup);
}

function follows(node: RenderedNode, before: RenderedNode): boolean {
  const [own, last] = [splitName(node.name), splitName(before.name)];
  if (own === undefined || last === undefined) return false;
  return own.prefix === last.prefix && own.number === last.number + 1 && node.flags.join() === before.flags.join();
}

function toGroup(run: readonly RenderedNode[]): NodeGroup {
  const { name, flags } = run[0] as RenderedNode;
  const names = run.map((node) => node.name);
  const numbered = run.length > 1 ? splitName(name) : undefined;
  return { names, prefix: numbered?.prefix ?? name, first: numbered?.number, flags };
}

/** `n12` as `n` and 12. Undefined for a name that does not end with a number as a count gives it: `n007`, `ann`. */
function splitName(name: string): { readonly prefix: string; readonly number: number } | undefined {
  const [, prefix, digits] = /^(.*\D|)(0|[1-9]\d{0,8})$/su.exec(name) ?? [];
  return prefix === undefined ? undefined : { prefix, number: Number(digits) };
}

/** Who can call the nodes in a cluster. */
export type PodAccess =
  /** The API is open within its pod only, and `kubectl port-forward` leads there from this port on. */
  | { readonly kind: 'forwarded'; readonly firstPort: number }
  /** Who reaches the pods and has a certificate. `files`: those of the server, by name; `directory`: that of the client, from the list of nodes. */
  | { readonly kind: 'tls'; readonly files: Readonly<Record<string, string>>; readonly directory: string }
  /** Who reaches the pods. */
  | { readonly kind: 'insecure' };

/** Where pods have the Secret with the certificates of the server. */
const SECRET_DIRECTORY = '/tls';

function accessEnvironment({ kind }: PodAccess): Environment {
  if (kind === 'tls') return { PEERSTER_NODE_TLS: SECRET_DIRECTORY };
  const plain = { PEERSTER_NODE_TLS: '', PEERSTER_TLS: '' };
  return kind === 'insecure' ? { ...plain, PEERSTER_INSECURE: 'true' } : { ...plain, PEERSTER_UIADDR: '127.0.0.1' };
}

/** A shell script that connects ports of this machine with the APIs of pods, from `firstPort` on, until their Service is deleted. Its arguments go to kubectl. */
function formatPortForward(service: string, pods: readonly string[], firstPort: number): string {
  const lines = pods.map((pod, at) => `forward ${pod} ${firstPort + at}`);
  return `#!/bin/sh
${RENDERED}. Forwards local ports to the pods' APIs until you press Ctrl-C or the Service is deleted.
# Arguments are passed to kubectl, for example --namespace NAME.
options="$*"
jobs=
trap 'kill $jobs' INT TERM

isDeleted() {
  answer=$(kubectl get service ${service} $options --ignore-not-found --output name 2>&1) && [ -z "$answer" ]
}

# kubectl port-forward exits when its pod stops, so restart it in a loop.
forward() {
  (
    trap 'kill $! 2> /dev/null; exit' TERM
    until isDeleted; do
      kubectl port-forward $options "pod/$1" "$2:${NODE_IMAGE.apiPort}" > /dev/null & wait
      sleep 1 & wait
    done
  ) &
  jobs="$jobs $!"
}

${lines.join('\n')}
wait
`;
}

/** A group of nodes as a StatefulSet, and what it has in common with the others of its network. */
interface NodeSet {
  readonly name: string;
  readonly group: NodeGroup;
  /** The Service that gives its pods names. */
  readonly service: string;
  /** Of all objects of the network. */
  readonly labels: Readonly<Record<string, string>>;
  readonly image: string;
  readonly access: PodAccess;
  /** The name of the Secret with the certificates. */
  readonly secret: string;
  /** Whether each node has a disk, which outlives its pod and ends with the network. */
  readonly hasDisk: boolean;
}

/** The names that Kubernetes gives to the pods of a set, in the order of its nodes. */
function podNames({ name, group: { names, first = 0 } }: NodeSet): string[] {
  return names.map((_, at) => `${name}-${first + at}`);
}

function renderStatefulSet(set: NodeSet): object {
  const { name, group, service, hasDisk } = set;
  const labels = { ...set.labels, 'app.kubernetes.io/component': name };
  return {
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: { name, labels },
    spec: {
      serviceName: service,
      replicas: group.names.length,
      ...(group.first !== undefined && { ordinals: { start: group.first } }),
      podManagementPolicy: 'Parallel',
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: podSpec(set) },
      ...(hasDisk && DISKS),
    },
  };
}

const DISKS = {
  persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Delete', whenScaled: 'Delete' },
  volumeClaimTemplates: [
    {
      metadata: { name: 'data' },
      spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
    },
  ],
};

function podSpec(set: NodeSet): object {
  const hasSecret = set.access.kind === 'tls';
  return {
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    securityContext: POD_SECURITY,
    containers: [container(set)],
    volumes: [
      ...(set.hasDisk ? [] : [{ name: 'data', emptyDir: {} }]),
      { name: 'tmp', emptyDir: {} }, // for the log and the keys of a run
      ...(hasSecret ? [{ name: 'tls', secret: { secretName: set.secret, defaultMode: 0o440 } }] : []),
    ],
  };
}

function container({ group, image, access, hasDisk }: NodeSet): object {
  const isNumbered = group.first !== undefined;
  const health = (path: string) => ({ httpGet: { path, port: 'metrics' } });
  return {
    name: 'node',
    image,
    imagePullPolicy: 'IfNotPresent',
    args: ['node', `-name=${escapeVariables(group.prefix)}${isNumbered ? '$(NUMBER)' : ''}`, ...group.flags],
    env: [...(isNumbered ? [POD_NUMBER] : []), ...toList({ ...accessEnvironment(access), ...logEnvironment(hasDisk) })],
    ports: NODE_PORTS,
    startupProbe: { ...health('/livez'), periodSeconds: 1, failureThreshold: 60 },
    livenessProbe: { ...health('/livez'), periodSeconds: 10 },
    readinessProbe: { ...health('/readyz'), periodSeconds: 2 },
    resources: RESOURCES,
    securityContext: CONTAINER_SECURITY,
    volumeMounts: [
      { name: 'data', mountPath: NODE_IMAGE.data },
      { name: 'tmp', mountPath: '/tmp' },
      ...(access.kind === 'tls' ? [{ name: 'tls', mountPath: SECRET_DIRECTORY, readOnly: true }] : []),
    ],
  };
}

/** The number of a pod in its set, which is that of its node. */
const POD_NUMBER = {
  name: 'NUMBER',
  valueFrom: { fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" } },
};

const { apiPort, gossipPort, metricsPort, user } = NODE_IMAGE;

/** The ports of a container, as Kubernetes lists them. */
const NODE_PORTS = [
  { name: 'api', containerPort: apiPort },
  { name: 'gossip', containerPort: gossipPort, protocol: 'UDP' },
  { name: 'metrics', containerPort: metricsPort },
];

/** What a pod may do: everything runs as nobody. */
const POD_SECURITY = {
  runAsNonRoot: true,
  runAsUser: user,
  runAsGroup: user,
  fsGroup: user,
  seccompProfile: { type: 'RuntimeDefault' },
};
