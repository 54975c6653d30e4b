// The strategy editor, in which users write a custom dissemination strategy, compare it with the built-in strategies
// and share it as a link.
import { useSignal } from '@preact/signals';
import { ArrowRight, BookOpen, CircleX, CodeXml, Play, Trash2 } from 'lucide-preact';
import { useEffect, useLayoutEffect, useMemo } from 'preact/hooks';
import { route, STRATEGY_FRAGMENT } from '../route.js';
import { Callout, Card, Page, Tabs } from '../ui/components.js';
import { IconButton } from '../ui/controls.js';
import { useTitle } from '../ui/hooks.js';
import { asSentence } from '../ui/text.js';
import { CHALLENGES } from './challenges.js';
import { CodeEditor } from './code-editor.js';
import { listDrafts } from './drafts.js';
import type { StrategyError } from './evaluate.js';
import { Results } from './results.js';
import { findSyntaxError } from './source.js';
import { Workspace } from './workspace.js';

interface StrategyEditorProps {
  /** Source code of the worker that runs the strategy in the emulator. */
  readonly workerSource: string;
}

/** The strategy editor page. */
export function StrategyEditor({ workerSource }: StrategyEditorProps) {
  useTitle('Strategy editor');
  const workspace = useMemo(() => new Workspace(workerSource), [workerSource]);
  useLayoutEffect(() => {
    if (location.hash.startsWith(STRATEGY_FRAGMENT)) void workspace.openFragment(location.hash);
  }, [workspace, route.value]);
  useEffect(() => {
    const runOnShortcut = ({ key, ctrlKey, metaKey, repeat }: KeyboardEvent): void => {
      if (key === 'Enter' && (ctrlKey || metaKey) && !repeat) void workspace.run();
    };
    addEventListener('keydown', runOnShortcut);
    return () => {
      removeEventListener('keydown', runOnShortcut);
      workspace.cancel();
    };
  }, [workspace]);
  const { challenge, outcome, isOutdated, url } = workspace;
  const next = CHALLENGES[CHALLENGES.indexOf(challenge) + 1];
  const nextButton = next && (
    <button type="button" onClick={() => void workspace.run(next)}>
      Try the next goal <ArrowRight />
    </button>
  );
  return (
    <main>
      <Page
        title="Strategy editor"
        description="Your code runs on every node and decides where to forward each message."
      >
        <Notice workspace={workspace} />
        <div class="strategy-editor">
          <Goals workspace={workspace} />
          <Code workspace={workspace} />
          <Results challenge={challenge} outcome={outcome} isOutdated={isOutdated} url={url} next={nextButton} />
          <ApiReference />
        </div>
      </Page>
    </main>
  );
}

function Notice({ workspace }: { readonly workspace: Workspace }) {
  const notice = workspace.notice.value;
  if (notice === undefined) return null;
  if (notice instanceof Error)
    return (
      <Callout tone="bad" role="alert" title="Cannot load the shared strategy.">
        {asSentence(notice.message)}
      </Callout>
    );
  return notice.kind === 'shared' ? (
    <Callout title="Shared strategy.">
      This code came from a link. It does not run until you click Run, and editing it starts a new draft.
    </Callout>
  ) : (
    <Callout role="status" title={`Saved as draft ${notice.draft}.`}>
      Your other code is unchanged. To open it, choose its draft above the editor.
    </Callout>
  );
}

function Goals({ workspace: { goal, challenge } }: { readonly workspace: Workspace }) {
  const tabs = CHALLENGES.map(({ name }, index) => ({ id: name, label: `${index + 1}. ${name}` }));
  return (
    <section class="card strategy-goals" aria-label="Goal">
      <Tabs label="Goals" tabs={tabs} selected={goal}>
        <h2>{challenge.title}</h2>
        <p class="quiet">{challenge.description}</p>
      </Tabs>
    </section>
  );
}

function Code({ workspace }: { readonly workspace: Workspace }) {
  const source = workspace.source.value;
  const syntaxError = useSyntaxError(source);
  const runError = workspace.error;
  const actions = (
    <button
      type="button"
      class="primary"
      aria-keyshortcuts="Control+Enter Meta+Enter"
      onClick={() => void workspace.run()}
    >
      <Play />
      Run
      <kbd aria-hidden="true">{navigator.userAgent.includes('Mac') ? '⌘' : 'Ctrl'}+Enter</kbd>
    </button>
  );
  return (
    <Card title="Your strategy" icon={CodeXml} class="strategy-code" actions={actions}>
      <DraftPicker workspace={workspace} />
      <CodeEditor
        source={source}
        onEdit={(text) => workspace.edit(text)}
        error={runError ?? syntaxError}
        shouldRevealError={runError !== undefined}
      />
      <div class="editor-status">
        <span role="status" class={syntaxError && 'failure'}>
          {syntaxError && <CircleX />} {syntaxError ? 'Syntax error' : 'JavaScript'}
          {syntaxError?.line !== undefined && ` on line ${syntaxError.line}`}
        </span>
        <span class="keyboard-hint">Tab indents. Esc, then Tab leaves the editor.</span>
      </div>
    </Card>
  );
}

/** Switches between the saved drafts. Hidden unless there is code other than the displayed code. */
function DraftPicker({ workspace }: { readonly workspace: Workspace }) {
  const current = workspace.draft.value;
  const drafts = [...new Set([...listDrafts(), current])];
  if (drafts.length === 1) return null;
  return (
    <div class="draft-picker">
      <select
        aria-label="Draft"
        value={current ?? ''}
        onChange={({ currentTarget }) => workspace.openDraft(Number(currentTarget.value))}
      >
        {drafts.map((draft) => (
          <option key={draft} value={draft ?? ''}>
            {draft === undefined ? 'From the link' : `Draft ${draft}`}
          </option>
        ))}
      </select>
      {current !== undefined && (
        <IconButton
          label="Delete this draft"
          icon={Trash2}
          class="ghost"
          onClick={() => confirm(`Delete draft ${current}? Its code cannot be restored.`) && workspace.discard(current)}
        />
      )}
    </div>
  );
}

/** Pause in typing after which the syntax is checked, in milliseconds. */
const SYNTAX_CHECK_DELAY_MS = 600;

/** Returns the first syntax error in `source`, or undefined if there is none or the check is still pending. */
function useSyntaxError(source: string): StrategyError | undefined {
  const checked = useSignal<{ source: string; error: StrategyError | undefined } | undefined>(undefined);
  useEffect(() => {
    const check = async () => (checked.value = { source, error: await findSyntaxError(source) });
    const timer = setTimeout(() => void check(), SYNTAX_CHECK_DELAY_MS);
    return () => clearTimeout(timer);
  }, [checked, source]);
  return checked.value?.source === source ? checked.value.error : undefined;
}

/** The entries of the API reference: the subset of docs/guides/custom-strategies.md that the challenges require. */
const API_REFERENCE = {
  'onRumor(rumor, from)': 'Called for each new rumor. The from argument is undefined if this node published the rumor.',
  'onDuplicate(rumor, from)': 'Called when a neighbor sends a rumor that this node already has.',
  'onMessage(bytes, from)': 'Called when a neighbor sends data with node.sendMessage.',
  'node.send(rumor, peer)': 'Sends a rumor to a neighbor.',
  'node.sendMessage(bytes, peer)': 'Sends up to 1,024 bytes to the strategy running on a neighbor.',
  'node.peers': 'The neighbors of this node. node.randomPeer(except) picks one at random.',
  'node.after(ms, action)': 'Calls action once after a delay. node.every calls it repeatedly.',
  rumor: 'An object with the fields origin, id, text, data and topic.',
};

function ApiReference() {
  return (
    <Card title="API reference" icon={BookOpen} class="strategy-api">
      <dl>
        {Object.entries(API_REFERENCE).map(([signature, meaning]) => (
          <div key={signature}>
            <dt>
              <code>{signature}</code>
            </dt>
            <dd>{meaning}</dd>
          </div>
        ))}
      </dl>
    </Card>
  );
}
