// The options of `EmbeddedNode.open` and their validation. The checks that also apply to the flags of `peerster node`
// are in open-udp-node.ts.

import { inspect } from 'node:util';
import type { NodeOrAddress } from '../../clients/typescript/src/node.js';
import { rejectUnknownOptions, requireArray, requireTags } from '../../clients/typescript/src/options.js';
import type { BUILT_IN_STRATEGIES } from '../core/dissemination/built-in-strategies.js';
import type { StrategyFactory } from '../core/dissemination/strategy.js';
import { invalidRequest } from '../core/protocol/errors.js';
import type { UdpNodeOptions } from '../node/udp/open-udp-node.js';
import { checkBindHost, MAX_CONNECTION_LIMIT } from './server/bind.js';

/** Options for {@link EmbeddedNode.open}. */
export interface EmbeddedNodeOptions
  extends Omit<
    UdpNodeOptions,
    'connections' | 'gossipAddress' | 'isReplacement' | 'join' | 'limits' | 'peers' | 'strategy'
  > {
  /** Initial peers, as nodes or as `host:port`. Host names that do not resolve yet are retried. */
  readonly peers?: readonly NodeOrAddress[] | undefined;
  /**
   * Seed nodes through which the node joins its cluster, as nodes or as `host:port`. The node keeps trying them in the
   * background. To wait until it has joined, call {@link EmbeddedNode.join}.
   */
  readonly join?: readonly NodeOrAddress[] | undefined;
  /** Dissemination strategy: a built-in name, or a function that creates a custom strategy. Default: `tree`. */
  readonly strategy?: keyof typeof BUILT_IN_STRATEGIES | StrategyFactory | undefined;
  /** UDP address to listen on, as `host:port`. Default: a free port on 127.0.0.1. */
  readonly gossipAddress?: string | undefined;
  /** Port for the gRPC API, or 0 for a free port. By default, the node serves no API and does not load gRPC. */
  readonly uiPort?: number | undefined;
  /** Host for the gRPC API. Default: 127.0.0.1. */
  readonly uiHost?: string | undefined;
  /**
   * Maximum number of API connections with a call in progress. Further callers receive `TOO_MANY_CONNECTIONS`.
   * Default: 256.
   */
  readonly maxConnections?: number | undefined;
  /** Certificate directory, which enables mutual TLS for the API. Missing certificates are created. */
  readonly tls?: string | undefined;
  /** File of bearer tokens that the API accepts. The file is created if it is missing. */
  readonly tokenFile?: string | undefined;
  /** Whether `uiHost` may be an address that other machines can reach even though TLS is disabled. Default: false. */
  readonly insecure?: boolean | undefined;
}

const OPTIONS_BY_TYPE = {
  string: ['name', 'defaultName', 'gossipAddress', 'advertise', 'cluster', 'sync', 'uiHost'],
  boolean: ['course', 'membership', 'forgetPeers', 'insecure', 'isNamedByAddress'],
  number: ['seed', 'uiPort', 'maxConnections', 'memoryLimitBytes'],
  object: ['peers', 'join', 'tags', 'settings', 'directories', 'retention'],
  function: ['onDiagnostic', 'wrapSocket'],
} as const;

/**
 * Throws INVALID_REQUEST if an option is unknown, invalid or without effect, INVALID_ADDRESS if `uiHost` would expose an
 * unprotected API, and TypeError if a list is not an array.
 */
export function checkEmbeddedOptions(options: EmbeddedNodeOptions): void {
  rejectUnknownOptions(options, [
    ...Object.values(OPTIONS_BY_TYPE).flat(),
    'strategy',
    'clusterKey',
    'tls',
    'tokenFile',
  ]);
  const { peers = [], join = [], directories = {}, retention = {}, uiPort, clusterKey, tls, tokenFile } = options;
  requireArray('peers', peers);
  requireArray('join', join);
  requireTags(options.tags);
  for (const [type, names] of Object.entries(OPTIONS_BY_TYPE))
    for (const name of names) check(name, options[name], `of type ${type}`, (value) => typeof value === type);
  rejectUnknownOptions(directories, ['data', 'shared', 'downloads']);
  rejectUnknownOptions(retention, ['bytes', 'age']);
  for (const [name, path] of Object.entries({ ...directories, clusterKey, tls, tokenFile }))
    check(name, path, 'a path', (value) => typeof value === 'string' && value !== '');
  for (const [name, limit] of Object.entries({ ...retention, memoryLimitBytes: options.memoryLimitBytes }))
    check(name, limit, 'a positive number', (value) => typeof value === 'number' && value > 0);
  checkInteger('seed', options.seed, 0, Number.MAX_SAFE_INTEGER);
  checkInteger('uiPort', uiPort, 0, 65_535);
  checkInteger('maxConnections', options.maxConnections, 1, MAX_CONNECTION_LIMIT);
  for (const name of ['sync', 'retention', 'forgetPeers'] as const)
    if (options[name] && directories.data === undefined) throw invalidRequest(`${name} requires directories.data`);
  for (const name of ['uiHost', 'maxConnections', 'tls', 'tokenFile', 'insecure'] as const)
    if (options[name] && uiPort === undefined) throw invalidRequest(`${name} requires uiPort`);
  if (options.uiHost !== undefined)
    checkBindHost({ host: options.uiHost, insecure: options.insecure === true, tls, tokenFile });
}

function checkInteger(name: string, number: number | undefined, min: number, max: number): void {
  const isValid = (value: number): boolean => Number.isInteger(value) && value >= min && value <= max;
  check(name, number, `an integer between ${min} and ${max}`, isValid);
}

function check<T>(name: string, value: T | undefined, expected: string, isValid: (value: T) => boolean): void {
  if (value !== undefined && (value === null || !isValid(value)))
    throw invalidRequest(`invalid ${name} ${inspect(value)}: must be ${expected}`);
}
