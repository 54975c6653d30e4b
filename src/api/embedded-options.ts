// Validates the options of `EmbeddedNode.open`. The checks that also apply to the flags of `peerster node` are in
// open-udp-node.ts.

import { inspect } from 'node:util';
import { rejectUnknownOptions, requireArray, requireTags } from '../../clients/typescript/src/options.js';
import { invalidRequest } from '../core/protocol/errors.js';
import type { EmbeddedNodeOptions } from './embedded-node.js';
import { MAX_CONNECTION_LIMIT } from './server/bind.js';

const OPTIONS_BY_TYPE = {
  string: ['name', 'defaultName', 'gossipAddress', 'advertise', 'cluster', 'sync', 'uiHost'],
  boolean: ['course', 'membership', 'forgetPeers', 'insecure', 'isNamedByAddress'],
  number: ['seed', 'uiPort', 'maxConnections', 'memoryLimitBytes'],
  object: ['peers', 'join', 'tags', 'settings', 'directories', 'retention'],
  function: ['onDiagnostic', 'wrapSocket'],
} as const;

/** Throws INVALID_REQUEST if an option is unknown, invalid or without effect, and TypeError if a list is not an array. */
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
}

function checkInteger(name: string, number: number | undefined, min: number, max: number): void {
  const isValid = (value: number): boolean => Number.isInteger(value) && value >= min && value <= max;
  check(name, number, `an integer between ${min} and ${max}`, isValid);
}

function check<T>(name: string, value: T | undefined, expected: string, isValid: (value: T) => boolean): void {
  if (value !== undefined && (value === null || !isValid(value)))
    throw invalidRequest(`invalid ${name} ${inspect(value)}: must be ${expected}`);
}
