// Presentational components of the design system: pages, cards, tabs, badges, figures, callouts and view states.

import type { Signal } from '@preact/signals';
import { CircleCheck, CircleX, Inbox, Info, LoaderCircle, type LucideIcon, TriangleAlert } from 'lucide-preact';
import type { ComponentChildren } from 'preact';
import { useId } from 'preact/hooks';

/** The meaning of a status, which determines its color and its default icon. */
export type Tone = 'neutral' | 'info' | 'good' | 'warn' | 'bad';

const TONE_ICONS = { neutral: undefined, info: Info, good: CircleCheck, warn: TriangleAlert, bad: CircleX };

interface PageProps {
  readonly title: string;
  readonly description?: ComponentChildren;
  /** Controls that are displayed to the right of the title. */
  readonly actions?: ComponentChildren;
  readonly children: ComponentChildren;
}

/** Centered column with a main heading, for views that scroll like a document. */
export function Page({ title, description, actions, children }: PageProps) {
  return (
    <div class="page">
      <div class="page-heading">
        <div>
          <h1>{title}</h1>
          {description !== undefined && <p>{description}</p>}
        </div>
        {actions}
      </div>
      {children}
    </div>
  );
}

interface CardProps {
  readonly title: string;
  readonly icon?: LucideIcon;
  /** Controls or badges that are displayed to the right of the title. */
  readonly actions?: ComponentChildren;
  readonly class?: string;
  readonly children: ComponentChildren;
}

/** Bordered region that is named by its title. For a card without a title, use the CSS class `card`. */
export function Card({ title, icon: Icon, actions, class: className = '', children }: CardProps) {
  return (
    <section class={`card ${className}`} aria-label={title}>
      <div class="card-heading">
        <h2>
          {Icon && <Icon />}
          {title}
        </h2>
        {actions}
      </div>
      {children}
    </section>
  );
}

/** An entry in a tab list. */
export interface Tab<Id extends string> {
  readonly id: Id;
  readonly label: ComponentChildren;
  readonly icon?: LucideIcon;
}

interface TabsProps<Id extends string> {
  /** Accessible name of the tab list. */
  readonly label: string;
  readonly tabs: readonly Tab<Id>[];
  readonly selected: Signal<Id>;
  /** The contents of the selected tab. */
  readonly children: ComponentChildren;
}

/** Tab list followed by the selected tab's panel. The arrow keys, Home and End select a tab. */
export function Tabs<Id extends string>({ label, tabs, selected, children }: TabsProps<Id>) {
  const prefix = useId();
  const selectByKey = (event: KeyboardEvent, index: number): void => {
    const target = { ArrowLeft: index - 1, ArrowRight: (index + 1) % tabs.length, Home: 0, End: -1 }[event.key];
    const tab = target === undefined ? undefined : tabs.at(target);
    if (tab === undefined) return;
    event.preventDefault();
    selected.value = tab.id;
    document.getElementById(`${prefix}-${tab.id}`)?.focus();
  };
  return (
    <>
      <div class="tabs" role="tablist" aria-label={label}>
        {tabs.map(({ id, label: text, icon: Icon }, index) => (
          <button
            key={id}
            id={`${prefix}-${id}`}
            type="button"
            role="tab"
            aria-selected={id === selected.value}
            aria-controls={prefix}
            tabIndex={id === selected.value ? 0 : -1}
            onClick={() => (selected.value = id)}
            onKeyDown={(event) => selectByKey(event, index)}
          >
            {Icon && <Icon />}
            {text}
          </button>
        ))}
      </div>
      <div id={prefix} class="tab-panel" role="tabpanel" aria-labelledby={`${prefix}-${selected.value}`}>
        {children}
      </div>
    </>
  );
}

interface BadgeProps {
  readonly tone?: Tone;
  /** Replaces the tone's icon. A neutral badge has no icon by default. */
  readonly icon?: LucideIcon;
  readonly children: ComponentChildren;
}

/** Short status, tag or count. */
export function Badge({ tone = 'neutral', icon: Icon = TONE_ICONS[tone], children }: BadgeProps) {
  return (
    <span class="badge" data-tone={tone}>
      {Icon && <Icon />}
      {children}
    </span>
  );
}

interface StatProps {
  readonly label: string;
  /** Secondary text below the value. */
  readonly detail?: ComponentChildren;
  /** The value. */
  readonly children: ComponentChildren;
}

/** Key figure with a label. Place it in a `<dl class="stats">`. */
export function Stat({ label, detail, children }: StatProps) {
  return (
    <div class="stat">
      <dt>{label}</dt>
      <dd>{children}</dd>
      {detail !== undefined && <dd>{detail}</dd>}
    </div>
  );
}

interface CalloutProps {
  readonly tone?: Exclude<Tone, 'neutral'>;
  readonly title?: string;
  /** Set this if screen readers should announce the callout when it appears. */
  readonly role?: 'alert' | 'status';
  readonly children: ComponentChildren;
}

/** Highlighted note, warning or error within a view. */
export function Callout({ tone = 'info', title, role, children }: CalloutProps) {
  const Icon = TONE_ICONS[tone];
  return (
    <div class="callout" data-tone={tone} role={role}>
      <Icon />
      <div>
        {title !== undefined && <b>{title} </b>}
        {children}
      </div>
    </div>
  );
}

/** Displays text and formats its command-line flags as code, which keeps each flag on one line. */
export function FlagText({ text }: { readonly text: string }) {
  const parts = text.split(/(?<=^| )(--?[a-z]\S*\w)/i);
  return (
    <>
      {parts.map((part, index) =>
        index % 2 === 0 ? (
          part
        ) : (
          <code key={index} class="flag">
            {part}
          </code>
        ),
      )}
    </>
  );
}

/** Placeholder for a view or card whose data has not arrived yet. */
export function LoadingState({ children = 'Loading…' }: { readonly children?: ComponentChildren }) {
  return (
    <div class="view-state loading" data-tone="info" role="status">
      <LoaderCircle />
      <p>{children}</p>
    </div>
  );
}

interface StateProps {
  readonly title: string;
  readonly icon?: LucideIcon;
  /** Buttons or links that lead out of this state. */
  readonly actions?: ComponentChildren;
  /** One or two sentences that explain the state and the next step. */
  readonly children?: ComponentChildren;
}

/** Placeholder for a view or card that has nothing to display. */
export function EmptyState({ icon = Inbox, ...content }: StateProps) {
  return (
    <div class="view-state" data-tone="neutral">
      <StateContent icon={icon} {...content} />
    </div>
  );
}

/** Placeholder for a view or card that failed to load. */
export function ErrorState({ icon = TriangleAlert, ...content }: StateProps) {
  return (
    <div class="view-state" data-tone="bad" role="alert">
      <StateContent icon={icon} {...content} />
    </div>
  );
}

function StateContent({ title, icon: Icon, actions, children }: StateProps & { readonly icon: LucideIcon }) {
  return (
    <>
      <Icon />
      <b>{title}</b>
      {children !== undefined && <p>{children}</p>}
      {actions !== undefined && <div class="buttons">{actions}</div>}
    </>
  );
}
