// The form that publishes messages on the page of a network.
//
// A submitted text leaves the field at once and waits in a queue, so keys that are typed during a slow request start a
// new message. The requests have no request ID, because a replay of the network could not reproduce it.

import { useSignal } from '@preact/signals';
import { useRef } from 'preact/hooks';
import { describeError } from '../api/api.js';
import { Callout } from '../ui/components.js';
import { CommandForm, ignoreDoubleClick, TextField } from '../ui/controls.js';
import { asSentence } from '../ui/text.js';
import { ReadOnlyNote } from './caption.js';
import { publishRumor } from './commands.js';
import type { NetworkSession } from './session.js';

interface FailedMessage {
  readonly sender: string;
  readonly text: string;
  readonly problem: string;
}

/** Publishes from the selected node, or from the first running node if no running node is selected. */
export function SendForm({ session }: { readonly session: NetworkSession }) {
  const { model, selection } = session;
  const draft = useSignal('');
  const failures = useSignal<readonly FailedMessage[]>([]);
  const queue = useRef(Promise.resolve());
  if (!model.canChange) return <ReadOnlyNote session={session} />;
  const enqueue = (sender: string, text: string): void => {
    queue.current = queue.current
      .then(() => publishRumor(session, sender, text))
      .catch((error: unknown) => {
        failures.value = [...failures.value, { sender, text, problem: describeError(error) }];
      });
  };
  const discard = (failure: FailedMessage): void => {
    failures.value = failures.value.filter((other) => other !== failure);
  };
  const resend = (failure: FailedMessage): void => {
    discard(failure);
    enqueue(failure.sender, failure.text);
  };
  const { states } = model.displayedTopology;
  const selected = selection.node.value ?? -1;
  const node = states[selected] === 'up' ? selected : states.indexOf('up');
  const name = node < 0 ? undefined : model.nodes.nameOf(node);
  const submit = (): Promise<void> => {
    enqueue(name as string, draft.value);
    draft.value = '';
    return Promise.resolve();
  };
  return (
    <>
      <CommandForm class="send" label="Send" disabled={name === undefined} onCommand={submit}>
        <TextField label={`Message from ${name ?? 'a node'}`} text={draft} required />
      </CommandForm>
      {failures.value.map((failure, index) => (
        <Callout key={index} tone="bad" role="alert">
          Sending "<bdi class="text">{failure.text}</bdi>" failed. {asSentence(failure.problem)}
          <p class="buttons">
            <button type="button" class="small" onClick={ignoreDoubleClick(() => resend(failure))}>
              Send again
            </button>
            <button type="button" class="ghost small" onClick={ignoreDoubleClick(() => discard(failure))}>
              Discard
            </button>
          </p>
        </Callout>
      ))}
    </>
  );
}
