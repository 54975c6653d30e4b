import { type ErrorCode, PeersterError } from '../core/protocol/errors.js';

/** Parts of the API, and what they are to somebody who types commands. */
const COMMANDS = {
  CreateNetwork: 'peerster network create',
  ListFaults: 'peerster network get',
  RestartNodes: 'peerster network restart',
  ResumeNodes: 'peerster network resume',
  AddNodes: 'peerster call AddNodes',
  AddLinks: 'peerster call AddLinks',
  RemoveLinks: 'peerster call RemoveLinks',
  'specify one in the request': 'specify one with --network',
  'add the metadata "peerster-node: NAME" to the call': 'add --node NAME',
  'resume_token or from_beginning': '--from-beginning',
  aggregate_interval: '--aggregate',
  'with memory lost': 'with --memory lost',
  request_id: '--request-id',
  min_replicas: '--min-replicas',
} as const;

/** A sentence in which `say` names parts of the API as the reader knows them. */
export type ApiSentence = (say: (part: keyof typeof COMMANDS) => string) => string;

/** An error that names parts of the API. Its metadata key `commandLine` is the sentence for somebody who typed a command and knows neither methods nor fields. */
export function apiError(
  code: ErrorCode,
  sentence: ApiSentence,
  metadata: Readonly<Record<string, string>> = {},
): PeersterError {
  const message = sentence((part) => part);
  return new PeersterError(code, message, { ...metadata, commandLine: sentence((part) => COMMANDS[part]) });
}
