// The options with which `peerster messages` and `peerster watch` select messages.

import { stringToEnum } from '../../api/messages/enums.js';
import { MessageFilter, MessageKind } from '../../gen/peerster/v1/node.js';
import { checkNotEmpty } from '../io.js';
import { Option } from '../parser/declarations.js';

export interface FilterFlags {
  readonly origin?: string;
  readonly kind?: string;
  readonly conversation?: string;
  readonly topic?: string;
  readonly textContains?: string;
}

export const TOPIC_FILTER_OPTION = ['--topic <topic>', 'show only messages with this topic, and gaps'] as const;

export const TEXT_FILTER_OPTION = new Option(
  '--text-contains <text>',
  'show only messages that contain this text, ignoring case, and gaps',
).text();

export const KIND_OPTION = new Option('--kind <kind>', 'show only messages of this kind').choices([
  'rumor',
  'simple',
  'private',
  'gap',
]);

export function readFilter({ origin = '', conversation = '', kind, topic, textContains }: FilterFlags): MessageFilter {
  if (topic !== undefined) checkNotEmpty('--topic', topic);
  if (textContains !== undefined) checkNotEmpty('--text-contains', textContains);
  return MessageFilter.fromPartial({
    topic: topic ?? '',
    textContains: textContains ?? '',
    origin,
    conversation,
    kind: stringToEnum(MessageKind, kind ?? (conversation === '' ? 'unspecified' : 'private')),
  });
}
