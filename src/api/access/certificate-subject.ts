// Reads the identity that a certificate grants to its holder.

import type { X509Certificate } from 'node:crypto';

/**
 * Returns a field of a certificate's subject, or an empty string if the field is missing. CN contains the client's name
 * and OU contains its scope. Node.js prints one field per line and escapes line breaks in values.
 */
export function getSubjectField({ subject }: X509Certificate, part: 'CN' | 'OU'): string {
  return new RegExp(`^${part}=(.*)$`, 'm').exec(subject ?? '')?.[1] ?? '';
}
