// Adapts the server's error messages, which are written for callers of the API, to readers who only see a page.

import { NodeService } from '../../gen/web/peerster/v1/node_pb.js';
import { NetworkService } from '../../gen/web/peerster/v1alpha/network_pb.js';

/** Plain words for the name of each RPC and of each request field that is not a plain word already. */
const PLAIN_WORDS = new Map(
  [...NodeService.methods, ...NetworkService.methods].flatMap(({ name, input }): [string, string][] => [
    [name, 'this action'],
    ...input.fields.map(({ name: field }): [string, string] => [field, field.replaceAll('_', ' ')]),
  ]),
);

/**
 * Removes the names of RPCs and request fields from an error message. The message's first clause states the failure,
 * so names in it become plain words. A later clause with such a name is advice for callers of the API, and is dropped.
 */
export function omitApiNames(message: string): string {
  // Quoted text is the user's own, so it is matched as a whole and stays unchanged.
  const reword = (clause: string): string => clause.replace(/"[^"]*"|\w+/g, (word) => PLAIN_WORDS.get(word) ?? word);
  const [failure = '', ...advice] = message.match(/(?:[;.] )?(?:"[^"]*"|(?![;.] ).)+/gs) ?? [];
  return reword(failure) + advice.filter((clause) => reword(clause) === clause).join('');
}
