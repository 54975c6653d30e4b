// Reads the identity that a certificate grants to its holder.

import type { X509Certificate } from 'node:crypto';

/**
 * Returns a field of a certificate's subject, or an empty string if the field is missing. CN contains the client's name
 * and OU contains its scope. If the field is repeated, the first value is returned.
 */
export function getSubjectField(certificate: X509Certificate, part: 'CN' | 'OU'): string {
  return [certificate.toLegacyObject().subject?.[part]].flat()[0] ?? '';
}
