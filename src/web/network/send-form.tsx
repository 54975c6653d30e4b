// The form that publishes messages on the page of a network.
//
// A submitted text leaves the field at once and waits in the outbox, so keys that are typed during a slow request start
// a new message.

import { useSignal } from '@preact/signals';
import { Callout } from '../ui/components.js';
import { CommandForm, ignoreDoubleClick, TextField } from '../ui/controls.js';
import { asSentence } from '../ui/text.js';
import { ReadOnlyNote } from './caption.js';
import type { NetworkSession } from './session.js';

const NOT_SENT = { tone: 'bad', title: 'Not sent.' } as const;
const NOT_CONFIRMED = { tone: 'warn', title: 'Not confirmed.' } as const;

/** Publishes from the selected node, or from the first running node if no running node is selected. */
export function SendForm({ session }: { readonly session: NetworkSession }) {
  const { model, selection, outbox } = session;
  const draft = useSignal('');
  if (!model.canChange) return <ReadOnlyNote session={session} />;
  const failures = outbox.messages.value.filter(({ state }) => state === 'failed');
  const { states } = model.displayedTopology;
  const selected = selection.node.value ?? -1;
  const node = states[selected] === 'up' ? selected : states.indexOf('up');
  const name = node < 0 ? undefined : model.nodes.nameOf(node);
  const submit = (): Promise<void> => {
    if (draft.value.trim() !== '') outbox.submit(name as string, draft.value);
    draft.value = '';
    return Promise.resolve();
  };
  return (
    <>
      <CommandForm class="send" label="Send" disabled={name === undefined} onCommand={submit}>
        <TextField label={`Message from ${name ?? 'a node'}`} text={draft} required />
      </CommandForm>
      {failures.map((failure) => (
        <Callout key={failure.requestId} role="alert" {...(failure.isInvalid ? NOT_SENT : NOT_CONFIRMED)}>
          {asSentence(failure.problem)}
          <p class="text unsent-text">
            "<bdi>{failure.text}</bdi>"
          </p>
          <p class="buttons">
            <button type="button" class="small" onClick={ignoreDoubleClick(() => outbox.retry(failure))}>
              Send again
            </button>
            <button type="button" class="ghost small" onClick={ignoreDoubleClick(() => outbox.discard(failure))}>
              Discard
            </button>
          </p>
        </Callout>
      ))}
    </>
  );
}
