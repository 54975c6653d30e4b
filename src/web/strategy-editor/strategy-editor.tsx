// The strategy editor, in which users write a custom dissemination strategy, compare it with the built-in strategies
// and share it as a link.
import { useSignal } from '@preact/signals';
import { ArrowRight, BookOpen, CircleX, CodeXml, Play } from 'lucide-preact';
import { useEffect, useMemo } from 'preact/hooks';
import { Callout, Card, Page, Tabs } from '../ui/components.js';
import { useTitle } from '../ui/hooks.js';
import { asSentence } from '../ui/text.js';
import { CHALLENGES } from './challenges.js';
import { CodeEditor } from './code-editor.js';
import type { StrategyError } from './evaluate.js';
import { Results } from './results.js';
import { findSyntaxError } from './source.js';
import { Workspace } from './workspace.js';

interface StrategyEditorProps {
  /** The URL fragment, which may contain a shared strategy. */
  readonly fragment: string;
  /** Source code of the worker that runs the strategy in the emulator. */
  readonly workerSource: string;
}

/** The strategy editor page. */
export function StrategyEditor({ fragment, workerSource }: StrategyEditorProps) {
  useTitle('Strategy editor');
  const workspace = useMemo(() => new Workspace(workerSource), [workerSource]);
  useEffect(() => void workspace.openLink(fragment), [workspace, fragment]);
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
  const { challenge, outcome, isOutdated, url, link } = workspace;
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
        {link.value === 'loaded' && (
          <Callout title="Shared strategy.">This code came from a link. It does not run until you click Run.</Callout>
        )}
        {link.value instanceof Error && (
          <Callout tone="bad" role="alert" title="Cannot load the shared strategy.">
            {asSentence(link.value.message)}
          </Callout>
        )}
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
