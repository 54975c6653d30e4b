// The code field of the strategy editor: CodeMirror with JavaScript highlighting and an inline error message. Only the
// playground may import this file, because CodeMirror would double the size of the page that a node serves.

import { closeBrackets, closeBracketsKeymap } from '@codemirror/autocomplete';
import { defaultKeymap, history, historyKeymap, indentWithTab } from '@codemirror/commands';
import { javascriptLanguage } from '@codemirror/lang-javascript';
import { bracketMatching, indentOnInput, syntaxHighlighting } from '@codemirror/language';
import { EditorState, type Extension, StateEffect, StateField, type Text } from '@codemirror/state';
import {
  Decoration,
  type DecorationSet,
  EditorView,
  highlightActiveLine,
  highlightActiveLineGutter,
  highlightSpecialChars,
  keymap,
  lineNumbers,
} from '@codemirror/view';
import { classHighlighter } from '@lezer/highlight';
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { StrategyError } from './evaluate.js';

interface CodeEditorProps {
  readonly source: string;
  readonly onEdit: (source: string) => void;
  /** The error to mark. An error without a line number is not displayed. */
  readonly error: StrategyError | undefined;
  /** Whether to move the cursor to the error when it appears. */
  readonly shouldRevealError: boolean;
}

/** Editor for JavaScript. Tab indents, and Escape followed by Tab moves the focus out of the editor. */
export function CodeEditor({ source, onEdit, error, shouldRevealError }: CodeEditorProps) {
  const container = useRef<HTMLDivElement>(null);
  const view = useRef<EditorView | undefined>(undefined);
  const latestOnEdit = useRef(onEdit);
  latestOnEdit.current = onEdit;
  useLayoutEffect(() => () => view.current?.destroy(), []);
  useLayoutEffect(() => {
    if (view.current?.state.doc.toString() === source) return;
    const reportEdits = EditorView.updateListener.of(({ docChanged, state }) => {
      if (docChanged) latestOnEdit.current(state.doc.toString());
    });
    view.current ??= new EditorView({ parent: container.current as HTMLElement });
    // A new state has no undo history. Otherwise, Undo would replace this draft with the previously displayed code.
    view.current.setState(EditorState.create({ doc: source, extensions: [EXTENSIONS, reportEdits] }));
  }, [source]);
  // The cursor moves before the error is painted. A later move could undo a selection that the user has just made.
  useLayoutEffect(() => {
    const editor = view.current as EditorView;
    editor.dispatch({ effects: setError.of(error) });
    if (!shouldRevealError || error?.line === undefined) return;
    editor.dispatch({ selection: { anchor: lineAt(editor.state.doc, error.line).to }, scrollIntoView: true });
    editor.focus();
  }, [error, shouldRevealError]);
  return <div ref={container} class="code-editor" />;
}

/** Returns a line by its number. An error at the end of the input can be reported after the last line. */
function lineAt(doc: Text, line: number) {
  return doc.line(Math.min(Math.max(Math.trunc(line) || 1, 1), doc.lines));
}

const setError = StateEffect.define<StrategyError | undefined>();

/** The decorations for the current error. Any edit removes them, because the edit may have fixed the error. */
const errorMarks = StateField.define<DecorationSet>({
  create: () => Decoration.none,
  update(marks, { effects, docChanged, newDoc }) {
    const effect = effects.find((each) => each.is(setError));
    if (effect !== undefined) return markError(newDoc, effect.value);
    return docChanged ? Decoration.none : marks;
  },
  provide: (field) => EditorView.decorations.from(field),
});

function markError(doc: Text, error: StrategyError | undefined): DecorationSet {
  if (error?.line === undefined) return Decoration.none;
  // The style sheet displays the message. An element would be part of the editable content, and Chromium can copy its
  // text into the code when the user replaces a selection.
  const mark = Decoration.line({ class: 'error-line', attributes: { 'data-error': error.message } });
  return Decoration.set(mark.range(lineAt(doc, error.line).from));
}

/** Time after Escape during which Tab moves the focus, in milliseconds. Any other key ends this period early. */
const TAB_FOCUS_MS = 60_000;

function releaseTab(editor: EditorView): boolean {
  editor.setTabFocusMode(TAB_FOCUS_MS);
  return true;
}

const EXTENSIONS: Extension = [
  javascriptLanguage,
  syntaxHighlighting(classHighlighter), // strategy-editor.css assigns the colors.
  lineNumbers(),
  highlightActiveLine(),
  highlightActiveLineGutter(),
  highlightSpecialChars(),
  history(),
  indentOnInput(),
  bracketMatching(),
  closeBrackets(),
  errorMarks,
  EditorView.lineWrapping,
  EditorView.contentAttributes.of({
    'aria-label': 'Strategy code in JavaScript. Tab indents. To leave the editor, press Escape and then Tab.',
    tabindex: '0',
  }),
  keymap.of([
    { key: 'Escape', run: releaseTab },
    // The page uses this key to run the strategy, so the editor must not also apply its default binding.
    { key: 'Mod-Enter', run: () => true },
    ...closeBracketsKeymap,
    ...defaultKeymap,
    ...historyKeymap,
    indentWithTab,
  ]),
];
