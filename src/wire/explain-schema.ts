// Looks up the fields of gossip.proto in the generated table, so that `explain` can label the fields of a datagram.

import type { Dialect } from '../core/protocol/packet.js';
import { GOSSIP_SCHEMA } from '../gen/gossip-schema.js';

/** The type of a field, which is either a scalar type, a list of numbers or the name of a nested message. */
type FieldKind = 'text' | 'uint32' | 'uint53' | 'bool' | 'bytes' | 'numbers' | MessageName;
export type MessageName = keyof typeof GOSSIP_SCHEMA;

export interface KnownField {
  readonly name: string;
  readonly kind: FieldKind;
}

type Fields = { readonly [number: number]: readonly [name: string, kind: FieldKind] };

/** The fields of a PrivateMessage in the reference dialect, which swaps the text and the destination. */
const REFERENCE_PRIVATE: Fields = { ...GOSSIP_SCHEMA.PrivateMessage, 3: ['destination', 'text'], 4: ['text', 'text'] };

export function findField(message: MessageName, fieldNumber: number, dialect: Dialect): KnownField | undefined {
  const fields: Fields =
    message === 'PrivateMessage' && dialect === 'reference' ? REFERENCE_PRIVATE : GOSSIP_SCHEMA[message];
  const found = Object.hasOwn(fields, fieldNumber) ? fields[fieldNumber] : undefined;
  return found && { name: found[0], kind: found[1] };
}

export function isMessageName(kind: FieldKind): kind is MessageName {
  return Object.hasOwn(GOSSIP_SCHEMA, kind);
}
