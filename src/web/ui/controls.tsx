// Shared UI components: buttons and forms that run asynchronous commands, input fields, tables and the connection
// banner.

import { type ReadonlySignal, type Signal, signal, useSignal } from '@preact/signals';
import { Check, Copy, type LucideIcon, Upload } from 'lucide-preact';
import { type ComponentChildren, createContext } from 'preact';
import { useContext, useEffect, useRef } from 'preact/hooks';
import { type ConnectionState, describeError, isConnectionError } from '../api/api.js';
import { NETWORK_LIST_FRAGMENT } from '../route.js';
import { Callout, ErrorState, LoadingState } from './components.js';
import { asSentence, formatAge } from './text.js';

/** The state of an asynchronous user action. */
interface Command {
  readonly isRunning: ReadonlySignal<boolean>;
  /** Error message from the last run, or an empty string if that run did not fail. */
  readonly error: ReadonlySignal<string>;
  /** Runs an action unless another is in progress. Resolves to true if the action ran and succeeded. */
  run(action: () => Promise<unknown>): Promise<boolean>;
}

/** Disables the command buttons and forms inside it if its value is true. */
export const AreCommandsLocked = createContext(false);

/** Number of times that a view has regained its connection. */
const reconnections = signal(0);

/**
 * Returns a `Command` with which a component can run actions and display their errors inline. A connection error
 * is cleared when the view reconnects.
 */
export function useCommand(): Command {
  const [isRunning, error] = [useSignal(false), useSignal('')];
  const command = useRef<Command | undefined>(undefined);
  const hasConnectionError = useRef(false);
  useEffect(
    () =>
      reconnections.subscribe(() => {
        if (hasConnectionError.current) error.value = '';
      }),
    [error],
  );
  command.current ??= {
    isRunning,
    error,
    run: async (action) => {
      if (isRunning.value) return false;
      isRunning.value = true;
      error.value = '';
      try {
        await action();
        return true;
      } catch (failure) {
        hasConnectionError.current = isConnectionError(failure);
        error.value = describeError(failure);
        return false;
      } finally {
        isRunning.value = false;
      }
    },
  };
  return command.current;
}

/** Displays a command's error, if any, as an alert for screen readers. */
export function CommandError({ of: { error } }: { readonly of: Pick<Command, 'error'> }) {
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
  /** Whether every click runs the command, even in quick succession. By default, a double-click counts as one click. */
  readonly isRepeatable?: boolean;
  /** Variant classes, such as `primary` or `ghost small`. */
  readonly class?: string;
  /** Tooltip text. */
  readonly title?: string;
}

/**
 * Button that runs an asynchronous command and displays any error next to itself. While the command is running, the
 * button ignores clicks but keeps the keyboard focus.
 */
export function CommandButton({
  children,
  onCommand,
  disabled = false,
  isRepeatable = false,
  class: className,
  title,
}: CommandButtonProps) {
  const command = useCommand();
  const isLocked = useContext(AreCommandsLocked);
  const press = (): void => void command.run(onCommand);
  return (
    <>
      <button
        type="button"
        class={className}
        title={title}
        disabled={disabled || isLocked}
        aria-disabled={command.isRunning.value}
        onClick={isRepeatable ? press : ignoreDoubleClick(press)}
      >
        {children}
      </button>
      <CommandError of={command} />
    </>
  );
}

interface IconButtonProps {
  /** Accessible name and tooltip. */
  readonly label: string;
  readonly icon: LucideIcon;
  /** Variant classes, such as `ghost small`. */
  readonly class?: string;
  readonly onClick: () => void;
}

/** Button that displays an icon instead of text. */
export function IconButton({ label, icon: Icon, class: className = '', onClick }: IconButtonProps) {
  return (
    <button type="button" class={`icon-only ${className}`} aria-label={label} title={label} onClick={onClick}>
      <Icon />
    </button>
  );
}

interface CommandFormProps {
  /** CSS class that arranges the fields either in a grid or in one row with the button. */
  readonly class: 'fields' | 'line' | 'send';
  /** Label of the submit button. */
  readonly label: string;
  readonly disabled?: boolean;
  readonly onCommand: () => Promise<unknown>;
  /** The form's input fields. */
  readonly children: ComponentChildren;
}

/** Form that runs an asynchronous command on submit and displays any error inline. */
export function CommandForm({ class: className, label, disabled = false, onCommand, children }: CommandFormProps) {
  const command = useCommand();
  const isLocked = useContext(AreCommandsLocked);
  return (
    <form
      class={className}
      onSubmit={(event) => {
        event.preventDefault();
        void command.run(onCommand);
      }}
    >
      {children}
      <button disabled={disabled || isLocked || command.isRunning.value} onClick={ignoreDoubleClick(() => {})}>
        {label}
      </button>
      <CommandError of={command} />
    </form>
  );
}

interface ConfirmButtonProps {
  /** The confirmation prompt. */
  readonly question: string;
  /** Label of the button that confirms the action. */
  readonly confirmLabel: string;
  readonly onCommand: () => Promise<unknown>;
  /** Variant classes of the button that opens the prompt. */
  readonly class?: string;
  /** Label of the button that opens the prompt. */
  readonly children: ComponentChildren;
}

/** Button that asks for confirmation before running an irreversible command. */
export function ConfirmButton({ question, confirmLabel, onCommand, class: className, children }: ConfirmButtonProps) {
  const isConfirming = useSignal(false);
  const isLocked = useContext(AreCommandsLocked);
  const container = useRef<HTMLSpanElement>(null);
  const wasConfirming = useRef(false);
  // The clicked button is no longer in the DOM, so focus the last of the buttons that replaced it. In the confirmation
  // prompt, that button is Cancel, which is safe even if the user is still holding down Enter.
  useEffect(() => {
    if (isConfirming.value !== wasConfirming.current)
      container.current?.querySelector<HTMLElement>('button:last-of-type')?.focus();
    wasConfirming.current = isConfirming.value;
  }, [isConfirming.value]);
  if (!isConfirming.value)
    return (
      <span ref={container}>
        <button type="button" class={className} disabled={isLocked} onClick={() => (isConfirming.value = true)}>
          {children}
        </button>
      </span>
    );
  return (
    <span ref={container} class="question" role="alertdialog" aria-label={question}>
      {question}{' '}
      <CommandButton class="danger" onCommand={() => onCommand().then(() => (isConfirming.value = false))}>
        {confirmLabel}
      </CommandButton>{' '}
      <button type="button" onClick={ignoreDoubleClick(() => (isConfirming.value = false))}>
        Cancel
      </button>
    </span>
  );
}

/**
 * Wraps a click handler to ignore the second click of a double-click. By the second click, a different button may be
 * under the pointer, such as one that undoes or confirms the action.
 */
export function ignoreDoubleClick(onPress: () => void): (event: MouseEvent) => void {
  return (event) => {
    if (event.detail > 1)
      event.preventDefault(); // Prevent a second form submission.
    else onPress();
  };
}

/** Time for which the button displays "Copied", in milliseconds. */
const COPIED_FEEDBACK_MS = 1_500;

interface CopyButtonProps {
  readonly text: string;
  /** Describes the text for screen readers, for example "the address". */
  readonly what: string;
  /** Whether to display only the icon. */
  readonly isCompact?: boolean;
}

/** Button that copies `text` to the clipboard. */
export function CopyButton({ text, what, isCompact = false }: CopyButtonProps) {
  const isCopied = useSignal(false);
  useEffect(() => {
    if (!isCopied.value) return undefined;
    const timer = setTimeout(() => (isCopied.value = false), COPIED_FEEDBACK_MS);
    return () => clearTimeout(timer);
  }, [isCopied, isCopied.value]);
  return (
    <button
      type="button"
      class="copy ghost small"
      aria-label={`Copy ${what}`}
      title={text}
      onClick={() => void copy(text).then(() => (isCopied.value = true))}
    >
      {isCopied.value ? <Check /> : <Copy />}
      <span role="status" class={isCompact ? 'visually-hidden' : undefined}>
        {isCopied.value ? 'Copied' : 'Copy'}
      </span>
    </button>
  );
}

/** Copies text to the clipboard. Falls back to `execCommand` because the Clipboard API requires a secure context. */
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
  /** The current value of the field. */
  readonly text: Signal<string>;
  readonly placeholder?: string;
  readonly required?: boolean;
  /** A regular expression that the value must match. `title` describes the format to the user. */
  readonly pattern?: string;
  readonly title?: string;
}

/** Single-line text input with a label. */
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
  /** The unparsed text in the field. */
  readonly value: string;
  readonly min: number;
  readonly max?: number;
  readonly step?: 'any';
  readonly required?: boolean;
  readonly onValue: (value: string) => void;
}

/** Numeric input with a label. The browser validates the value. */
export function NumberField({ label, value, onValue, ...bounds }: NumberFieldProps) {
  return (
    <label>
      {label}
      <input type="number" value={value} {...bounds} onInput={({ currentTarget }) => onValue(currentTarget.value)} />
    </label>
  );
}

interface SearchFieldProps {
  /** Accessible label that describes what the field filters. */
  readonly label: string;
  readonly text: Signal<string>;
  readonly placeholder?: string;
}

/** Search input for filtering a list. */
export function SearchField({ label, text, placeholder = 'Filter' }: SearchFieldProps) {
  return (
    <input
      type="search"
      aria-label={label}
      placeholder={placeholder}
      // A node refuses to search for more bytes than a message can have, and a character takes up to three bytes.
      maxLength={2_000}
      value={text.value}
      onInput={({ currentTarget }) => (text.value = currentTarget.value)}
    />
  );
}

/** Reports whether a list entry contains the filter text, ignoring case. */
export function matchesFilter(entry: string, text: string): boolean {
  return entry.toLowerCase().includes(text.trim().toLowerCase());
}

interface DetailsProps {
  readonly title: ComponentChildren;
  /** Whether the section is initially expanded. */
  readonly isOpen?: boolean;
  readonly children: ComponentChildren;
}

/**
 * Collapsible section that mounts its children only while expanded, so that collapsed panels do not poll the server.
 */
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
  /** The column headings. */
  readonly columns: readonly string[];
  /** Whether to append a column for row actions. */
  readonly hasActions?: boolean;
  /** Number of omitted rows, which is reported below the table. */
  readonly more?: number;
  /** The table rows. */
  readonly children: ComponentChildren;
}

/** Table with column headings that scrolls horizontally if it is wider than its container. */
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
                <span class="visually-hidden">Actions</span>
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
  /** Number of entries currently displayed. Each click increases this value by `step`. */
  readonly length: Signal<number>;
  /**
   * Total number of entries. If the exact total is unknown but more entries exist, pass any value greater than
   * `length`.
   */
  readonly total: number;
  readonly step: number;
}

/** "Show more" button for a partially displayed list. */
export function MoreButton({ length, total, step }: MoreButtonProps) {
  return total <= length.value ? null : (
    <button type="button" onClick={() => (length.value += step)}>
      Show more
    </button>
  );
}

interface FilePickerProps {
  /** The action, such as "Choose files". */
  readonly label: string;
  /** Secondary text, such as the accepted formats. */
  readonly hint?: string;
  readonly multiple?: boolean;
  readonly disabled?: boolean;
  readonly onFiles: (files: readonly File[]) => void;
}

/** File input that is displayed as a dashed area. */
export function FilePicker({ label, hint, onFiles, ...attributes }: FilePickerProps) {
  const pick = (input: HTMLInputElement): void => {
    const files = [...(input.files ?? [])];
    input.value = ''; // Otherwise, choosing the same file again would not fire a change event.
    if (files.length > 0) onFiles(files);
  };
  return (
    <label class="file-picker">
      <b>
        <Upload /> {label}
      </b>{' '}
      {hint}
      <input type="file" {...attributes} onChange={({ currentTarget }) => pick(currentTarget)} />
    </label>
  );
}

const BANNER_TONES = { connecting: 'info', replaced: 'info', lost: 'warn', ended: 'bad' } as const;

interface ConnectionBannerProps {
  readonly of: DataSource;
  /** Whether to link to the network list. False for a standalone node. */
  readonly hasNetworks?: boolean;
}

/** The source of a view's data. */
interface DataSource {
  readonly state: ReadonlySignal<ConnectionState>;
  /** Time at which the data was last known to be current, in milliseconds since the Unix epoch. */
  readonly updatedAt: number;
}

/** Banner that reports the age of the displayed data while the UI is connecting, reconnecting or disconnected. */
export function ConnectionBanner({ of: source, hasNetworks = true }: ConnectionBannerProps) {
  const now = source.state.value;
  const isLive = now.kind === 'live';
  useEffect(() => void (isLive && reconnections.value++), [isLive]);
  if (now.kind === 'live') return null;
  return (
    <div class="banner">
      <Callout tone={BANNER_TONES[now.kind]} role="status">
        {describeState(now)} <DataAge of={source} />{' '}
        {now.kind === 'ended' && hasNetworks && <a href={NETWORK_LIST_FRAGMENT}>All networks</a>}
      </Callout>
    </div>
  );
}

const AGE_REFRESH_INTERVAL_MS = 1_000;

/** Displays the age of stale data. Screen readers do not announce each change of the age. */
function DataAge({ of: source }: { readonly of: DataSource }) {
  const now = useSignal(Date.now());
  useEffect(() => {
    const timer = setInterval(() => (now.value = Date.now()), AGE_REFRESH_INTERVAL_MS);
    return () => clearInterval(timer);
  }, [now]);
  return <b aria-live="off">Showing the last known state, received {formatAge(now.value - source.updatedAt)}.</b>;
}

interface ConnectionPlaceholderProps extends ConnectionBannerProps {
  /** The subject of the view, such as "the network". */
  readonly what: string;
}

/** Loading or error state of a view that has not received any data yet. */
export function ConnectionPlaceholder({ of: { state }, what, hasNetworks = true }: ConnectionPlaceholderProps) {
  const now = state.value;
  if (now.kind !== 'lost' && now.kind !== 'ended') return <LoadingState>Loading {what}…</LoadingState>;
  const link = hasNetworks ? (
    <a class="button" href={NETWORK_LIST_FRAGMENT}>
      Show the networks
    </a>
  ) : undefined;
  return (
    <ErrorState title={`Cannot load ${what}`} actions={link}>
      {asSentence(now.reason)} {now.kind === 'lost' && 'Retrying…'}
    </ErrorState>
  );
}

function describeState(state: ConnectionState): string {
  if (state.kind === 'lost') return `Connection lost: ${state.reason}. Reconnecting…`;
  return state.kind === 'ended' ? `Disconnected: ${state.reason}.` : 'Connecting…';
}
