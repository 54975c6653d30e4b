// The nodes of a network file as what a platform of containers needs: names, commands, environment, limits. And what makes of them a compose file, or a script
// for podman, which run them on one machine.
import { Document, isScalar, visit } from 'yaml';
import { isStrategyName } from '../../core/dissemination/built-in-strategies.js';
import { invalidRequest, PeersterError } from '../../core/protocol/errors.js';
import { settings } from '../../core/protocol/settings.js';
import { sizeProblem } from '../scenario/checks/scenario.js';
import { RELIABLE_DISK } from '../scenario/disk-behavior.js';
import { checkAttachedFault } from '../scenario/faults/fault.js';
import { addedNodes, applyOverrides, hasExternalNodes, type Scenario } from '../scenario/scenario.js';
import type { ScenarioNode } from '../scenario/scenario-node.js';
import { checkSettingsWithoutStrategy, strategiesOf, strategyOf } from '../scenario/strategy.js';
import { formatChangedSettings } from '../supervisor/built-program.js';

/** What a network file is rendered to. */
export interface RenderedNetwork {
  /** Texts by the names of their files, which belong into one directory. */
  readonly files: Readonly<Record<string, string>>;
  /** The file for the platform that runs the nodes. */
  readonly manifest: string;
  /** Shell commands, in that directory: they start the nodes and make their APIs reachable for a run. */
  readonly start: readonly string[];
  /** The one that removes the nodes and all that they hold. */
  readonly remove: string;
}

/** Where a network is rendered for its nodes to run. */
export const PLATFORMS = ['kubernetes', 'compose', 'podman'] as const;
export type Platform = (typeof PLATFORMS)[number];

/** A node of a scenario as a container: its name, and the other flags of `peerster node`, which have its dissemination strategy and settings. */
export interface RenderedNode {
  readonly name: string;
  readonly flags: readonly string[];
}

/** All nodes of a scenario, those that join later, too. They know no neighbors: a run links them. Throws UNSUPPORTED. */
export function renderNodes(scenario: Scenario): RenderedNode[] {
  checkRenderable(scenario);
  const nodes = [...scenario.nodes.map((node) => applyOverrides(node, scenario.overrides)), ...addedNodes(scenario)];
  return nodes.map((node) => ({ name: node.name, flags: flagsOf(node, scenario) }));
}

function flagsOf({ strategy, settings: own }: ScenarioNode, scenario: Scenario): readonly string[] {
  return [
    '-allow-attach',
    `-strategy=${strategy ?? strategyOf(scenario)}`,
    `-set=${formatChangedSettings(settings({ ...scenario.settings, ...own }))}`,
  ];
}

/** Throws UNSUPPORTED for a scenario with nodes that the image cannot run, or whose nodes are not known before it runs, and for what no run on them could play; INVALID_SETTING for settings that do nothing. */
function checkRenderable(scenario: Scenario): void {
  const problem = findProblem(scenario);
  if (problem !== undefined) throw new PeersterError('UNSUPPORTED', problem);
  checkSettingsWithoutStrategy(scenario);
  for (const fault of scenario.links) checkAttachedFault(fault);
  for (const { action } of scenario.timeline) if (action.do === 'fault') checkAttachedFault(action.fault);
}

function findProblem(scenario: Scenario): string | undefined {
  const { storage, churn, pcap } = scenario;
  if (hasExternalNodes(scenario))
    return 'programs: the container image contains only Peerster; use the "processes" engine for external programs';
  const strategy = strategiesOf(scenario).find((each) => !isStrategyName(each));
  if (strategy !== undefined)
    return `strategy: the container image cannot compile the custom strategy ${strategy}; use mongering, tree or simple`;
  if (storage !== undefined && storage !== RELIABLE_DISK)
    return 'storage: disk faults require the emulated engine; set "storage: true" or use the "emulated" engine';
  if (churn.some(({ kind }) => kind === 'joins'))
    return 'churn: containers cannot be started while the network is running; schedule each joining node with an "add" action in the timeline, or use the "emulated" engine';
  if (pcap !== undefined)
    return 'pcap: packet capture is not supported because containers exchange datagrams directly; remove "pcap"';
  return sizeProblem('attached', scenario.nodes.length);
}

/** Characters that DNS allows. */
const LONGEST_LABEL = 63;

/** Names that DNS and Kubernetes allow, made of any others: small letters, digits and hyphens, each name once. */
export class DnsLabels {
  private readonly taken = new Set<string>();

  /** `longest`: characters that a label may have. */
  constructor(private readonly longest = LONGEST_LABEL) {}

  /** A new label like one of these texts, the first that is free: `Ann B.` becomes `ann-b`, and a second one `ann-b-2`. */
  make(...texts: readonly [string, ...string[]]): string {
    const labels = texts.map((text) => toLabel(text).slice(0, this.longest).replace(/-+$/, ''));
    const label = labels.find((each) => !this.taken.has(each)) ?? this.number(labels[0] as string);
    this.taken.add(label);
    return label;
  }

  private number(label: string): string {
    for (let count = 2; ; count++) {
      const numbered = `${label.slice(0, this.longest - `-${count}`.length)}-${count}`;
      if (!this.taken.has(numbered)) return numbered;
    }
  }
}

/** Begins with a letter, as names of services must. */
function toLabel(text: string): string {
  const plain = text
    .normalize('NFKD')
    .toLowerCase()
    .replaceAll(/\p{M}/gu, '')
    .replaceAll(/[^a-z0-9]+/g, '-')
    .replaceAll(/^-+|-+$/g, '');
  return /^[a-z]/.test(plain) ? plain : `node${plain === '' ? '' : `-${plain}`}`;
}

const LAST_PORT = 65_535;

/** Where this machine reaches the API of the node at this place: a port for each, the first one given. Throws INVALID_REQUEST where ports run out. */
export function localAddress(firstPort: number, at: number): string {
  const port = firstPort + at;
  if (port > LAST_PORT)
    throw invalidRequest(
      `not enough ports: each node requires one, and only ${at} are available starting at ${firstPort}; use fewer nodes or a lower --port`,
    );
  return `127.0.0.1:${port}`;
}

/** The image of examples/containers/Dockerfile: its ports, its user, and where it keeps what. */
export const NODE_IMAGE = {
  apiPort: 10_000,
  gossipPort: 5_000,
  metricsPort: 9_100,
  /** Nobody, who also owns its directories. */
  user: 65_534,
  data: '/data',
  /** The authority and the certificates that nodes make for themselves. */
  certificates: '/data/tls',
} as const;

/**
 * The list of nodes for `peerster network run --attach`. `apiOf`: the address of the API of a host, by its place, too. `tls`: the directory with a client's
 * certificates, from this file.
 */
export function formatNodeList(
  nodes: readonly Pick<PublishedNode, 'name' | 'host'>[],
  apiOf: (host: string, at: number) => string,
  tls: string | undefined,
): string {
  const addresses = nodes.map(({ name, host }, at) => ({
    name,
    api: apiOf(host, at),
    gossip: `${host}:${NODE_IMAGE.gossipPort}`,
  }));
  return formatManifest('peerster network run --attach', [{ ...(tls !== undefined && { tls }), nodes: addresses }]);
}

/** What a container of the image may do: no more than a program that writes into its own directory. */
export const CONTAINER_SECURITY = {
  allowPrivilegeEscalation: false,
  readOnlyRootFilesystem: true,
  capabilities: { drop: ['ALL'] },
};

/** An idle node has 52 MiB. One with less than 2 GiB keeps fewer messages, so that it stays below its limit. */
export const NODE_MEMORY = { idle: '64Mi', most: '512Mi' } as const;

export const RESOURCES = { requests: { cpu: '20m', memory: NODE_MEMORY.idle }, limits: { memory: NODE_MEMORY.most } };

/** Environment variables of a container, over those of the image. */
export type Environment = Readonly<Record<string, string>>;

/** By the image a node keeps a log; an empty variable takes that back. */
export function logEnvironment(hasLog: boolean): Environment {
  return hasLog ? {} : { PEERSTER_DATA: '' };
}

/** They as Kubernetes lists them. */
export function toList(environment: Environment): { name: string; value: string }[] {
  return Object.entries(environment).map(([name, value]) => ({ name, value }));
}

/** Kubernetes and Compose put variables where there is a single $. */
export function escapeVariables(text: string): string {
  return text.replaceAll('$', '$$$$');
}

/** How each rendered file begins. */
export const RENDERED = '# Generated by peerster';

/** YAML of these documents, one after another. Where an object occurs again, `shareObjects` makes it an alias of the first place. */
export function formatManifest(use: string, documents: readonly object[], { shareObjects = false } = {}): string {
  // Go and Python read YAML 1.1, where a plain `on` is true and `<<` takes over what an alias stands for.
  const options = {
    compat: 'yaml-1.1',
    merge: shareObjects,
    aliasDuplicateObjects: shareObjects,
    anchorPrefix: 'node',
  } as const;
  const texts = documents.map((each) => formatDocument(new Document(each, options)));
  return `${RENDERED} for use with "${use}".\n${texts.join('---\n')}`;
}

/** Texts that every reader takes as they are without quotes, and those of several lines. Python stumbles over `a?` in a list, and over `=` and `<<`. */
const NEEDS_NO_QUOTES = /\n|^(?!=$)[\w ./:=$()-]*$/;

/** A list of words is one line. */
function formatDocument(document: Document): string {
  visit(document, {
    Scalar: (place, scalar) => {
      if (place !== 'key' && typeof scalar.value === 'string' && !NEEDS_NO_QUOTES.test(scalar.value))
        scalar.type = 'QUOTE_DOUBLE';
    },
    Seq: (_, list) => {
      list.flow = list.items.every(isScalar);
    },
  });
  return document.toString({ lineWidth: 0, flowCollectionPadding: false });
}

/** Containers of one machine. Their APIs are ports of its loopback address; other containers reach them, too. */
interface PublishedOptions {
  readonly image: string;
  /** Of the first node; each other one has the next. */
  readonly firstPort: number;
  /** Without encryption. Otherwise the nodes make certificates for themselves, in a volume that they share. */
  readonly isInsecure: boolean;
}

/** The directory for the copy of a client's certificates, beside the list of nodes. */
const CLIENT_DIRECTORY = 'certificates';

function publishedEnvironment({ storage }: Scenario, { isInsecure }: PublishedOptions): Environment {
  return {
    ...logEnvironment(storage !== undefined),
    ...(isInsecure && { PEERSTER_INSECURE: 'true', PEERSTER_NODE_TLS: '', PEERSTER_TLS: '' }),
  };
}

interface PublishedNode extends RenderedNode {
  /** What the other nodes call it. */
  readonly host: string;
}

/** The nodes of a scenario, each with a host of its own, which begins with `prefix`. Throws UNSUPPORTED. */
function publishedNodes(scenario: Scenario, prefix = ''): readonly PublishedNode[] {
  const labels = new DnsLabels();
  return renderNodes(scenario).map((node) => ({ ...node, host: labels.make(prefix + node.name) }));
}

function listPublishedNodes(nodes: readonly PublishedNode[], { firstPort, isInsecure }: PublishedOptions): string {
  return formatNodeList(nodes, (_, at) => localAddress(firstPort, at), isInsecure ? undefined : CLIENT_DIRECTORY);
}

/** A shell script that copies a client's certificates to the list of nodes, by its name; none where there are none. `copy`: the command that copies, with the container. */
function certificateScript(copy: string, { isInsecure }: PublishedOptions): Readonly<Record<string, string>> {
  if (isInsecure) return {};
  const script = `#!/bin/sh
${RENDERED}. Waits for the first node to create the client certificates, then copies them.
cd "$(dirname "$0")" && mkdir -p ${CLIENT_DIRECTORY} || exit
copy() {
  ${copy}:${NODE_IMAGE.certificates}/$1 ${CLIENT_DIRECTORY}/
}
for second in $(seq 30); do
  copy client.pem 2> /dev/null && break # the node writes this file last
  sleep 1
done
copy ca.pem && copy client-key.pem && copy client.pem
`;
  return { 'certificates.sh': script };
}

/** A service for each node. Throws UNSUPPORTED. */
export function renderCompose(scenario: Scenario, options: PublishedOptions): RenderedNetwork {
  const nodes = publishedNodes(scenario);
  const shared = sharedLines(scenario, options);
  const services = nodes.map((node, at) => [
    node.host,
    {
      '<<': shared,
      command: ['node', `-name=${escapeVariables(node.name)}`, ...node.flags],
      ports: [`${localAddress(options.firstPort, at)}:${NODE_IMAGE.apiPort}`],
    },
  ]);
  const project = {
    name: new DnsLabels().make(scenario.name),
    'x-node': shared,
    services: Object.fromEntries(services),
    ...(!options.isInsecure && { volumes: { [CERTIFICATES]: {} } }),
  };
  const script = certificateScript(`docker compose cp ${nodes[0]?.host}`, options);
  return {
    manifest: 'compose.yaml',
    files: {
      'compose.yaml': formatManifest('docker compose', [project], { shareObjects: true }),
      'nodes.yaml': listPublishedNodes(nodes, options),
      ...script,
    },
    start: ['docker compose up --detach --wait', ...Object.keys(script).map((file) => `sh ${file}`)],
    remove: 'docker compose down --volumes',
  };
}

/** The volume with the authority and the certificates of all nodes. */
const CERTIFICATES = 'tls';

/** What all services have in common. */
function sharedLines(scenario: Scenario, options: PublishedOptions): object {
  return {
    image: options.image,
    environment: publishedEnvironment(scenario, options),
    restart: 'unless-stopped',
    read_only: true,
    tmpfs: ['/tmp'], // for the log and the keys of a run
    cap_drop: ['ALL'],
    security_opt: ['no-new-privileges:true'],
    mem_limit: NODE_MEMORY.most.toLowerCase().replace('i', ''),
    ...(!options.isInsecure && { volumes: [`${CERTIFICATES}:${NODE_IMAGE.certificates}`] }),
  };
}

/** A Pod for each node, for `podman kube play`, which knows no StatefulSets. Throws UNSUPPORTED. */
export function renderPodman(scenario: Scenario, options: PublishedOptions): RenderedNetwork {
  const network = new DnsLabels().make(scenario.name);
  const nodes = publishedNodes(scenario, `${network}-`); // all pods of the machine are one list
  const volume = `${network}-tls`;
  const environment = publishedEnvironment(scenario, options);
  const pods = nodes.map((node, at) => pod(node, at, { ...options, volume, environment }));
  const script = certificateScript(`podman cp ${nodes[0]?.host}-node`, options);
  return {
    manifest: 'pods.yaml',
    files: {
      'pods.yaml': formatManifest('podman kube play', pods),
      'nodes.yaml': listPublishedNodes(nodes, options),
      ...script,
    },
    start: ['podman kube play pods.yaml', ...Object.keys(script).map((file) => `sh ${file}`)],
    remove: `podman kube down pods.yaml${options.isInsecure ? '' : `; podman volume rm ${volume}`}`,
  };
}

interface PodOptions extends PublishedOptions {
  /** That with the authority and the certificates of all nodes. */
  readonly volume: string;
  readonly environment: Environment;
}

function pod({ name, host, flags }: PublishedNode, at: number, options: PodOptions): object {
  const [hostIP, hostPort] = localAddress(options.firstPort, at).split(':');
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: host },
    spec: {
      containers: [
        {
          name: 'node',
          image: options.image,
          args: ['node', ...flags],
          env: toList({
            PEERSTER_NAME: name, // whether podman reads $$ as $ in arguments depends on its version
            ...options.environment,
            TMPDIR: NODE_IMAGE.data, // the log and the keys of a run need a place
          }),
          ports: [{ containerPort: NODE_IMAGE.apiPort, hostIP, hostPort: Number(hostPort) }], // podman would publish all that stand here
          resources: RESOURCES,
          securityContext: CONTAINER_SECURITY,
          ...(!options.isInsecure && { volumeMounts: [{ name: 'tls', mountPath: NODE_IMAGE.certificates }] }),
        },
      ],
      ...(!options.isInsecure && { volumes: [{ name: 'tls', persistentVolumeClaim: { claimName: options.volume } }] }),
    },
  };
}
