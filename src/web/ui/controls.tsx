import { type ReadonlySignal, type Signal, useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { type ConnectionState, describeError } from '../api/api.js';
import { ALL_NETWORKS } from '../route.js';

/** Something that the user asked for, while it is done and after it failed. */
interface Command {
  readonly isRunning: ReadonlySignal<boolean>;
  /** Why the last one failed; empty: it did not. */
  readonly error: ReadonlySignal<string>;
  /** Does it, one at a time. Resolves with whether it succeeded. */
  run(act: () => Promise<unknown>): Promise<boolean>;
}

/** For a component that sends commands and shows their errors where they happen. */
export function useCommand(): Command {
  const [isRunning, error] = [useSignal(false), useSignal('')];
  const command = useRef<Command | undefined>(undefined);
  command.current ??= {
    isRunning,
    error,
    run: async (act) => {
      if (isRunning.value) return false;
      isRunning.value = true;
      error.value = '';
      try {
        await act();
        return true;
      } catch (failure) {
        error.value = describeError(failure);
        return false;
      } finally {
        isRunning.value = false;
      }
    },
  };
  return command.current;
}

/** Why a command failed, read out by screen readers. */
export function Failure({ of: { error } }: { readonly of: Pick<Command, 'error'> }) {
  return error.value === '' ? null : (
    <p class="failure" role="alert">
      {error.value}
    </p>
  );
}

interface CommandButtonProps {
  readonly children: ComponentChildren;
  readonly onCommand: () => Promise<unknown>;
  readonly disabled?: boolean;
  /** Whether quick presses count one by one, as for steps; else a double click is one. */
  readonly isRepeatable?: boolean;
  /** Says more than the label. */
  readonly title?: string;
}

/**
 * A button that does something on the server. While it does, a press does nothing, and the button keeps the focus of the keyboard; if it fails, the reason
 * stands beside it.
 */
export function CommandButton({
  children,
  onCommand,
  disabled = false,
  isRepeatable = false,
  title,
}: CommandButtonProps) {
  const command = useCommand();
  const press = (): void => void command.run(onCommand);
  return (
    <>
      <button
        type="button"
        title={title}
        disabled={disabled}
        aria-disabled={command.isRunning.value}
        onClick={isRepeatable ? press : singlePress(press)}
      >
        {children}
      </button>
      <Failure of={command} />
    </>
  );
}

interface CommandFormProps {
  /** How its fields stand: in a grid, or in a line with the button. */
  readonly class: 'fields' | 'line' | 'send';
  /** Of its button. */
  readonly label: string;
  readonly disabled?: boolean;
  readonly onCommand: () => Promise<unknown>;
  /** The fields. */
  readonly children: ComponentChildren;
}

/** A form that does something on the server when it is sent. If that fails, the reason stands in it. */
export function CommandForm({ class: look, label, disabled = false, onCommand, children }: CommandFormProps) {
  const command = useCommand();
  return (
    <form
      class={look}
      onSubmit={(event) => {
        event.preventDefault();
        void command.run(onCommand);
      }}
    >
      {children}
      <button disabled={disabled || command.isRunning.value} onClick={singlePress(() => {})}>
        {label}
      </button>
      <Failure of={command} />
    </form>
  );
}

interface QuestionProps {
  /** What is asked before. */
  readonly question: string;
  /** The answer that does it. */
  readonly answer: string;
  readonly onCommand: () => Promise<unknown>;
  /** The label of the button. */
  readonly children: ComponentChildren;
}

/** A button for what cannot be undone: it asks first. */
export function Question({ question, answer, onCommand, children }: QuestionProps) {
  const isAsked = useSignal(false);
  const place = useRef<HTMLSpanElement>(null);
  const wasAsked = useRef(false);
  // The button that was pressed has made room for others: the keyboard goes on there, with the answer that does no harm while Enter is held.
  useEffect(() => {
    if (isAsked.value !== wasAsked.current) place.current?.querySelector<HTMLElement>('button:last-of-type')?.focus();
    wasAsked.current = isAsked.value;
  }, [isAsked.value]);
  if (!isAsked.value)
    return (
      <span ref={place}>
        <button type="button" onClick={() => (isAsked.value = true)}>
          {children}
        </button>
      </span>
    );
  return (
    <span ref={place} class="question" role="alertdialog" aria-label={question}>
      {question}{' '}
      <CommandButton onCommand={() => onCommand().then(() => (isAsked.value = false))}>{answer}</CommandButton>{' '}
      <button type="button" onClick={singlePress(() => (isAsked.value = false))}>
        Cancel
      </button>
    </span>
  );
}

/**
 * A click that counts once when it is doubled. Many users double-click everything, and by the second click another button may stand under the pointer:
 * that which undoes the first, or the answer to a question.
 */
function singlePress(onPress: () => void): (event: MouseEvent) => void {
  return (event) => {
    if (event.detail > 1)
      event.preventDefault(); // a form is not sent again
    else onPress();
  };
}

/** ms for which the button says that it has copied. */
const THANKS = 1_500;

/** Copies a text for the user. `what`: names it for screen readers, as `the address`. */
export function CopyButton({ text, what }: { readonly text: string; readonly what: string }) {
  const isCopied = useSignal(false);
  useEffect(() => {
    if (!isCopied.value) return undefined;
    const timer = setTimeout(() => (isCopied.value = false), THANKS);
    return () => clearTimeout(timer);
  }, [isCopied, isCopied.value]);
  return (
    <button
      type="button"
      class="copy"
      aria-label={`Copy ${what}`}
      title={text}
      onClick={() => void copy(text).then(() => (isCopied.value = true))}
    >
      <span role="status">{isCopied.value ? 'Copied' : 'Copy'}</span>
    </button>
  );
}

/** Browsers have a clipboard only for pages of this machine or with encryption; elsewhere a selected text is copied as by hand. */
async function copy(text: string): Promise<void> {
  if (navigator.clipboard !== undefined) return navigator.clipboard.writeText(text);
  const area = document.createElement('textarea');
  area.value = text;
  document.body.append(area);
  area.select();
  document.execCommand('copy');
  area.remove();
}

interface TextFieldProps {
  readonly label: string;
  /** What the user has written. */
  readonly text: Signal<string>;
  readonly placeholder?: string;
  readonly required?: boolean;
  /** A regular expression that the text must match; `title` says it in words. */
  readonly pattern?: string;
  readonly title?: string;
}

/** A line of text to write, with its label. */
export function TextField({ label, text, ...attributes }: TextFieldProps) {
  return (
    <label>
      {label}
      <input {...attributes} value={text.value} onInput={({ currentTarget }) => (text.value = currentTarget.value)} />
    </label>
  );
}

interface NumberFieldProps {
  readonly label: string;
  /** As it was typed. */
  readonly value: string;
  readonly min: number;
  readonly max?: number;
  readonly step?: 'any';
  readonly required?: boolean;
  readonly onValue: (value: string) => void;
}

/** A number to type. The browser refuses what is none. */
export function NumberField({ label, value, onValue, ...bounds }: NumberFieldProps) {
  return (
    <label>
      {label}
      <input type="number" value={value} {...bounds} onInput={({ currentTarget }) => onValue(currentTarget.value)} />
    </label>
  );
}

interface SearchFieldProps {
  /** For screen readers: what it finds. */
  readonly label: string;
  readonly text: Signal<string>;
}

/** A field that leaves only those entries of a list that have a text in them. */
export function SearchField({ label, text }: SearchFieldProps) {
  return (
    <input
      type="search"
      aria-label={label}
      placeholder="Filter"
      value={text.value}
      onInput={({ currentTarget }) => (text.value = currentTarget.value)}
    />
  );
}

/** Whether an entry has the text that is looked for, in capitals or not. */
export function isFound(entry: string, text: string): boolean {
  return entry.toLowerCase().includes(text.trim().toLowerCase());
}

interface DetailsProps {
  readonly title: ComponentChildren;
  /** At first. */
  readonly isOpen?: boolean;
  readonly children: ComponentChildren;
}

/** A part of the page that works, and asks the server, only while it is open. */
export function Details({ title, isOpen = false, children }: DetailsProps) {
  const isShown = useSignal(isOpen);
  return (
    <details open={isShown.value} onToggle={({ currentTarget }) => (isShown.value = currentTarget.open)}>
      <summary>{title}</summary>
      {isShown.value && children}
    </details>
  );
}

interface TableProps {
  readonly caption?: string;
  /** Headings of the columns. */
  readonly columns: readonly string[];
  /** Whether another column follows, with what can be done to a row. */
  readonly hasActions?: boolean;
  /** Rows that are left out. */
  readonly more?: number;
  /** The rows. */
  readonly children: ComponentChildren;
}

/** Rows below headings; where they are too wide for their place, they scroll there. */
export function Table({ caption, columns, hasActions = false, more = 0, children }: TableProps) {
  return (
    <div class="wide">
      <table>
        {caption !== undefined && <caption>{caption}</caption>}
        <thead>
          <tr>
            {columns.map((column) => (
              <th key={column} scope="col">
                {column}
              </th>
            ))}
            {hasActions && (
              <th scope="col">
                <span class="unseen">Actions</span>
              </th>
            )}
          </tr>
        </thead>
        <tbody>{children}</tbody>
      </table>
      {more > 0 && <p class="quiet">{more.toLocaleString('en')} more not shown.</p>}
    </div>
  );
}

interface MoreButtonProps {
  /** Entries that are shown: the button adds some. */
  readonly length: Signal<number>;
  /** Entries that there are, or some more than are shown. */
  readonly total: number;
  readonly step: number;
}

/** Lengthens a list that is shown in part. */
export function MoreButton({ length, total, step }: MoreButtonProps) {
  return total <= length.value ? null : (
    <button type="button" onClick={() => (length.value += step)}>
      Show more
    </button>
  );
}

/** Shapes on a square of 16 by 16. */
const SHAPES = {
  play: 'M4 2l9 6-9 6z',
  pause: 'M4 2h3v12H4zM9 2h3v12H9z',
  back: 'M3 2h2v12H3zM13 2L6 8l7 6z',
  forward: 'M11 2h2v12h-2zM3 2l7 6-7 6z',
} as const;

/** A small picture on a button, which needs a label besides. */
export function Icon({ shape }: { readonly shape: keyof typeof SHAPES }) {
  return (
    <svg class="icon" viewBox="0 0 16 16" width="14" height="14" fill="currentColor" aria-hidden="true">
      <path d={SHAPES[shape]} />
    </svg>
  );
}

interface ConnectionBannerProps {
  readonly of: { readonly state: ReadonlySignal<ConnectionState> };
  /** Whether the server has networks: one that is a single node has no list of them. */
  readonly hasNetworks?: boolean;
}

/** Says when the connection is lost, and when there is nothing to connect to. */
export function ConnectionBanner({ of: { state }, hasNetworks = true }: ConnectionBannerProps) {
  const now = state.value;
  if (now.kind === 'live') return null;
  return (
    <p class="banner" role="status">
      {describeState(now)} {now.kind === 'ended' && hasNetworks && <a href={ALL_NETWORKS}>All networks</a>}
    </p>
  );
}

function describeState(state: ConnectionState): string {
  if (state.kind === 'lost') return `Connection lost: ${state.why}. Reconnecting; no updates will be lost.`;
  return state.kind === 'ended' ? `Disconnected: ${state.why}.` : 'Connecting…';
}
