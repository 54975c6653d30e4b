// The form that creates a network from a network file. The user can type the file or upload it together with the files
// that it references. Validation errors from the server link to their positions in the text.

import type { MessageInitShape } from '@bufbuild/protobuf';
import { signal } from '@preact/signals';
import { Plus, X } from 'lucide-preact';
import { useRef } from 'preact/hooks';
import {
  type CreateNetworkRequestSchema,
  type Network,
  NetworkEngine,
} from '../../gen/web/peerster/v1alpha/network_pb.js';
import { formatBytes } from '../../text/format.js';
import type { Api } from '../api/api.js';
import { Callout, Card } from '../ui/components.js';
import { FilePicker, useCommand } from '../ui/controls.js';
import { asSentence } from '../ui/text.js';
import { placeInGrid, RadioFields, toRadioRequest } from './new-radio-network.js';
import { openNetwork } from './session.js';
import { guessKind, networkFilesFor, type UploadedFile } from './uploaded-file.js';

const DEFAULT_NETWORK_FILE = `nodes: 20
topology: regular:4  # or ring, star, grid, small-world:4
strategy: mongering  # or tree, which uses shortest paths
links: { delay: 100-300 ms, loss: 0% }
`;

const CLUSTER_NETWORK_FILE = `nodes: 12
join: n1          # the seed; the nodes choose their own links
links: { delay: 100-300 ms, loss: 0% }
warmUp: 0         # watch the cluster form
`;

/** The network files that the form offers as starting points, by button label. They must also work in the playground. */
export const TEMPLATES = { 'Fixed topology': DEFAULT_NETWORK_FILE, 'Self-organizing cluster': CLUSTER_NETWORK_FILE };

/** Number of output lines that the server retains for each node. */
const MAX_OUTPUT_LINES = 500;

type NetworkRequest = MessageInitShape<typeof CreateNetworkRequestSchema>;

/** The network file being edited, together with the files that it references. */
interface FileDraft {
  readonly text: string;
  /** Contents of the referenced files, keyed by base name. */
  readonly referencedFiles: ReadonlyMap<string, Uint8Array>;
  /** The network files that were generated for an upload, by the kind of file that they assume. */
  readonly generated?: Readonly<Record<string, string>>;
}

/** Initial contents of the form. The link delays are long enough for packets to be visible. */
export const DEFAULT_DRAFT: FileDraft = { text: DEFAULT_NETWORK_FILE, referencedFiles: new Map() };

/**
 * Adds uploaded files to a draft. A YAML file replaces the draft's network file, and other files are stored as
 * referenced files. If a graph or a trace is uploaded while the network file is empty or unedited, a network file is
 * generated for it.
 */
export function addFiles(draft: FileDraft, files: readonly UploadedFile[]): FileDraft {
  const isYaml = ({ name }: UploadedFile): boolean => /\.ya?ml$/i.test(name);
  const network = files.findLast(isYaml);
  const referencedFiles = files.filter((file) => !isYaml(file));
  const text = network === undefined ? draft.text : new TextDecoder().decode(network.bytes);
  const [first] = referencedFiles;
  const isUnedited = text.trim() === '' || Object.values({ ...TEMPLATES, ...draft.generated }).includes(text);
  const generated = isUnedited && first !== undefined && networkFilesFor(first);
  return {
    ...(generated ? { text: generated[guessKind(first)], generated } : { text }),
    referencedFiles: new Map([
      ...draft.referencedFiles,
      ...referencedFiles.map(({ name, bytes }) => [name, bytes] as const),
    ]),
  };
}

/**
 * Converts a draft to a CreateNetwork request. If the network file refers to an uploaded file by several paths, the
 * request includes the file under each path.
 */
export function toFileRequest({ text, referencedFiles }: FileDraft): NetworkRequest {
  const files = [...referencedFiles].flatMap(([name, bytes]) =>
    pathsTo(text, name).map((path) => [path, bytes] as const),
  );
  return {
    nameFromFile: true,
    shape: { case: 'networkFile', value: text },
    files: Object.fromEntries(files),
    stopAtEnd: true,
  };
}

function pathsTo(text: string, name: string): readonly string[] {
  const escaped = name.replaceAll(/[$()*+.?[\\\]^{|}]/g, String.raw`\$&`);
  const paths = text.match(new RegExp(`[^\\s"'\\[{,:]*${escaped}`, 'g')) ?? [];
  return [...new Set([name, ...paths.filter((path) => /[/\\]/.test(path.at(-name.length - 1) ?? ''))])];
}

/** An error in a network file. Lines and columns start at 1. */
interface FileError {
  readonly line: number;
  readonly column: number;
  readonly message: string;
}

/** Extracts the `file:line:column` errors from a server error message. Returns an empty array if there are none. */
export function parseFileErrors(error: string): readonly FileError[] {
  return error.split('\n').flatMap((text) => {
    const [, line, column, message] = /^file:(\d+):(\d+): (.*)$/.exec(text) ?? [];
    return message === undefined ? [] : [{ line: Number(line), column: Number(column), message }];
  });
}

/** Converts a line and column to a character offset in `text`. */
export function toCharacterOffset(text: string, { line, column }: Pick<FileError, 'line' | 'column'>): number {
  const before = text.split('\n').slice(0, line - 1);
  return before.reduce((sum, { length }) => sum + length + 1, column - 1);
}

/** The form's contents, stored at module level so that they survive navigation to another view. */
const draft = signal(DEFAULT_DRAFT);
/** Whether the form describes a network with a radio range instead of the draft. */
const isRadio = signal(false);

/** Form that creates a network from typed or uploaded files. */
export function NewNetwork({ api }: { readonly api: Api }) {
  const command = useCommand();
  const editor = useRef<HTMLTextAreaElement>(null);
  const { text, generated } = draft.value;
  const select = (fileError: FileError): void => {
    const offset = toCharacterOffset(text, fileError);
    editor.current?.focus();
    editor.current?.setSelectionRange(offset, offset + 1);
  };
  return (
    <Card title="New network" icon={Plus} class="new-network">
      <form
        class="fields"
        onSubmit={(event) => {
          event.preventDefault();
          void command.run(() => createNetwork(api, isRadio.value ? toRadioRequest() : toFileRequest(draft.value)));
        }}
      >
        <div class="buttons" role="group" aria-label="Templates">
          <TemplateButtons templates={TEMPLATES} />
          <button
            type="button"
            class="small"
            aria-pressed={isRadio.value}
            onClick={() => (isRadio.value = !isRadio.value)}
          >
            Moving nodes
          </button>
        </div>
        {isRadio.value ? (
          <RadioFields />
        ) : (
          <>
            <label>
              Network file contents
              <textarea
                ref={editor}
                required
                rows={7}
                spellcheck={false}
                value={text}
                onInput={({ currentTarget }) => (draft.value = { ...draft.value, text: currentTarget.value })}
              />
            </label>
            {api.hasSockets && (
              <p class="quiet">
                The network is emulated by default. To use real sockets, add <code>engine: local</code>.
              </p>
            )}
            <FilePicker
              label="Upload a network file"
              hint="Add the files it references, or upload only a graph, a movement trace or a contact trace."
              multiple
              onFiles={(files) => void loadFiles(files)}
            />
            <ReferencedFiles />
            {generated !== undefined && (
              <div class="buttons" role="group" aria-label="Kind of the upload">
                Read the upload as <TemplateButtons templates={generated} />
              </div>
            )}
          </>
        )}
        <button disabled={command.isRunning.value}>Create</button>
        <FileErrorList
          error={command.error.value}
          fileErrors={parseFileErrors(command.error.value)}
          onSelect={select}
        />
      </form>
    </Card>
  );
}

/** Buttons that replace the network file with a template. */
function TemplateButtons({ templates }: { readonly templates: Readonly<Record<string, string>> }) {
  return Object.entries(templates).map(([label, text]) => (
    <button
      key={label}
      type="button"
      class="small"
      aria-pressed={!isRadio.value && draft.value.text === text}
      onClick={() => setDraft({ ...draft.value, text })}
    >
      {label}
    </button>
  ));
}

function setDraft(next: FileDraft): void {
  draft.value = next;
  isRadio.value = false;
}

/** Reads the dropped or selected files and adds them to the draft. */
export async function loadFiles(files: readonly File[]): Promise<void> {
  const read = async (file: File) => ({ name: file.name, bytes: new Uint8Array(await file.arrayBuffer()) });
  const uploaded = await Promise.all(files.map(read));
  if (uploaded.length > 0) setDraft(addFiles(draft.value, uploaded));
}

/** Lists the referenced files, each with a button that removes it. */
function ReferencedFiles() {
  const { referencedFiles } = draft.value;
  if (referencedFiles.size === 0) return null;
  const remove = (removed: string): void => {
    draft.value = {
      text: draft.value.text,
      referencedFiles: new Map([...referencedFiles].filter(([name]) => name !== removed)),
    };
  };
  return (
    <ul aria-label="Referenced files">
      {[...referencedFiles].map(([name, { length }]) => (
        <li key={name}>
          <bdi>{name}</bdi>, {formatBytes(length)}{' '}
          <button
            type="button"
            class="ghost small icon-only"
            aria-label={`Remove ${name}`}
            onClick={() => remove(name)}
          >
            <X />
          </button>
        </li>
      ))}
    </ul>
  );
}

interface FileErrorListProps {
  /** The server's error message, or an empty string if there is no error. */
  readonly error: string;
  /** The file positions and messages parsed from `error`. */
  readonly fileErrors: readonly FileError[];
  readonly onSelect: (fileError: FileError) => void;
}

/** Displays why the network could not be created, with a button that jumps to each error in the file. */
function FileErrorList({ error, fileErrors, onSelect }: FileErrorListProps) {
  if (error === '') return null;
  return (
    <Callout tone="bad" role="alert">
      {fileErrors.length === 0 && error}
      <ul>
        {fileErrors.map((fileError) => (
          <li key={`${fileError.line}:${fileError.column} ${fileError.message}`}>
            <button type="button" class="small" onClick={() => onSelect(fileError)}>
              Line {fileError.line}, column {fileError.column}
            </button>{' '}
            {fileError.message}
          </li>
        ))}
      </ul>
    </Callout>
  );
}

/** Creates a network and navigates to its view, which starts the clock of an emulated network. */
async function createNetwork(api: Api, request: NetworkRequest): Promise<void> {
  const origin = location.hash;
  const response = await api.networks.createNetwork({ ...request, digest: true, maxOutputLines: MAX_OUTPUT_LINES });
  const network = response.network as Network;
  const { name, engine, nodeCount, radioRange } = network;
  if (radioRange !== undefined) await placeInGrid(api, name, nodeCount, radioRange);
  const statusText = response.notes.map(asSentence).join(' ');
  openNetwork(network, { statusText, startsClock: engine === NetworkEngine.EMULATED }, origin);
}
