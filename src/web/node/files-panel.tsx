// The Files panel of the node view, with components for sharing, listing, searching and downloading files. The
// underlying state is in files.ts.

import { useSignal } from '@preact/signals';
import { Download, FolderOpen, Search } from 'lucide-preact';
import { useEffect } from 'preact/hooks';
import { pagesOf } from '../../../clients/typescript/src/values.js';
import { CHUNK_BYTES } from '../../core/hashing/blocks.js';
import type { ListFilesResponse, DownloadProgress as Progress } from '../../gen/web/peerster/v1/node_pb.js';
import { formatBytes } from '../../text/format.js';
import { Badge, Card, EmptyState, LoadingState } from '../ui/components.js';
import {
  CommandButton,
  CommandError,
  ConfirmButton,
  CopyButton,
  FilePicker,
  Table,
  TextField,
} from '../ui/controls.js';
import { useFileDrop, usePoll } from '../ui/hooks.js';
import {
  describeAvailability,
  type FileRow,
  FileSearch,
  type FoundFile,
  isAvailable,
  isComplete,
  parseKeywords,
  toFileRows,
  type Upload,
  type Uploads,
  uniqueName,
} from './files.js';
import type { NodeSession } from './node-session.js';
import { isRunning, type NodeStatus } from './status.js';

/** Polling interval for the file list, in milliseconds. */
const POLL_INTERVAL_MS = 1_000;

/** Panel for listing, sharing, searching and downloading a node's files. */
export function FilesPanel({ session }: { readonly session: NodeSession }) {
  const { client, downloads, uploads } = session;
  const list = usePoll((signal) => readFilePages(session, signal), POLL_INTERVAL_MS, client);
  const shared = uploads?.completedCount.value ?? 0;
  useEffect(() => {
    if (shared > 0) list.refresh();
  }, [shared]);
  const pages = list.response.value ?? [];
  const files = pages.flatMap((page) => page.files);
  const rows = toFileRows(files, downloads.all.value, pages.at(-1)?.downloads);
  const names = new Set(rows.map((row) => row.name));
  return (
    <div class="node-split">
      <Card title="Files on this node" icon={FolderOpen}>
        {uploads && session.canWrite && <SharePanel uploads={uploads} names={names} />}
        <CommandError of={list} />
        {list.response.value === undefined ? (
          list.error.value === '' && <LoadingState />
        ) : (
          <FileTable session={session} rows={rows} onChanged={() => list.refresh()} />
        )}
      </Card>
      <Card title="Find files" icon={Search}>
        {session.canWrite ? (
          <>
            <SearchPanel session={session} rows={rows} />
            <DownloadForm session={session} names={names} />
          </>
        ) : (
          <p class="quiet">Sharing, searching and downloading require a token or certificate with the write scope.</p>
        )}
      </Card>
    </div>
  );
}

async function readFilePages({ client }: NodeSession, signal: AbortSignal): Promise<ListFilesResponse[]> {
  const pages: ListFilesResponse[] = [];
  for await (const page of pagesOf((request) => client.listFiles(request, { signal }))) pages.push(page);
  return pages;
}

interface SharePanelProps {
  readonly uploads: Uploads;
  /** Names of the node's existing files. */
  readonly names: ReadonlySet<string>;
}

/** File picker and drop zone for sharing files, with a list of pending uploads. */
function SharePanel({ uploads, names }: SharePanelProps) {
  const problem = useSignal('');
  const { ref, isOver } = useFileDrop<HTMLDivElement>((files, directories) => {
    problem.value = directories > 0 ? 'Directories cannot be shared. Drop individual files instead.' : '';
    uploads.add(files, names);
  });
  return (
    <div class={isOver.value ? 'drop over' : 'drop'} ref={ref}>
      <FilePicker
        label="Choose files to share"
        hint="Or drop them here. Other nodes can then find and download them."
        multiple
        onFiles={(files) => uploads.add(files, names)}
      />
      <CommandError of={{ error: problem }} />
      <ul class="node-items">
        {uploads.all.value.map((upload, index) => (
          <UploadItem key={index} upload={upload} uploads={uploads} />
        ))}
      </ul>
    </div>
  );
}

function UploadItem({ upload, uploads }: { readonly upload: Upload; readonly uploads: Uploads }) {
  const { file } = upload;
  const state = upload.state.value;
  return (
    <li>
      <span>
        <FileName name={file.name} /> <span class="node-note">{formatBytes(file.size)}</span>
      </span>
      <button type="button" class="small" onClick={() => uploads.remove(upload)}>
        {state.kind === 'failed' ? 'Dismiss' : 'Cancel'}
      </button>
      <div class="download">
        {state.kind === 'running' && <progress aria-label={`Uploading ${file.name}`} value={state.fraction} />}
        {state.kind === 'waiting' && <p class="quiet">Queued</p>}
        {state.kind === 'failed' && (
          <p class="failure" role="alert">
            Upload failed: {state.reason}
          </p>
        )}
      </div>
    </li>
  );
}

/** Maximum number of files to display. The newest files are displayed first. */
const MAX_DISPLAYED_FILES = 500;

interface FileTableProps {
  readonly session: NodeSession;
  readonly rows: readonly FileRow[];
  /** Called after the user has deleted a file or canceled a download. */
  readonly onChanged: () => void;
}

/** Table of the node's files, including downloads in progress. */
function FileTable({ session, rows, onChanged }: FileTableProps) {
  if (rows.length === 0)
    return (
      <EmptyState icon={FolderOpen} title="No files yet">
        Shared and downloaded files appear here.
      </EmptyState>
    );
  return (
    <Table columns={['File', 'Size', 'Metahash']} hasActions more={rows.length - MAX_DISPLAYED_FILES}>
      {rows.slice(0, MAX_DISPLAYED_FILES).map((row) => (
        <FileTableRow key={`${row.metahash} ${row.name}`} session={session} row={row} onChanged={onChanged} />
      ))}
    </Table>
  );
}

type FileRowProps = Pick<FileTableProps, 'session' | 'onChanged'> & { readonly row: FileRow };

function FileTableRow({ session, row, onChanged }: FileRowProps) {
  const { name, metahash, size, download, isDownloading } = row;
  const deleteFile = async (): Promise<void> => {
    await session.client.deleteFile({ metahash, name });
    onChanged();
  };
  return (
    <tr>
      <th scope="row">
        <FileName name={name} />
        {!isComplete(row) && <DownloadProgress row={row} status={session.status.value} />}
      </th>
      <td>{size > 0 ? formatBytes(size) : ''}</td>
      <td>
        <code>{metahash.slice(0, 8)}…</code> <CopyButton text={metahash} what={`the metahash of ${name}`} isCompact />
      </td>
      <td class="file-actions">
        <FileActions session={session} row={row} onChanged={onChanged} />{' '}
        {!isDownloading && (download === undefined || isComplete(row)) && session.canWrite && (
          <ConfirmButton class="ghost small" question="Delete this file?" confirmLabel="Delete" onCommand={deleteFile}>
            Delete
          </ConfirmButton>
        )}
      </td>
    </tr>
  );
}

function FileActions({ session: { api, name: node, downloads, canWrite }, row, onChanged }: FileRowProps) {
  const { name, metahash, download } = row;
  const { files } = api;
  if (isComplete(row))
    return (
      files && (
        <CommandButton class="small" onCommand={() => files.save(metahash, name, node)}>
          <Download /> Save
        </CommandButton>
      )
    );
  if (!canWrite) return null;
  if (row.isDownloading)
    return (
      <CommandButton class="small" onCommand={() => downloads.cancel(row).then(onChanged)}>
        Cancel
      </CommandButton>
    );
  return (
    <>
      <button type="button" class="small" onClick={() => downloads.start(download ?? { name, metahash, sources: [] })}>
        {download === undefined ? 'Resume' : 'Retry'}
      </button>{' '}
      {download !== undefined && (
        <button type="button" class="small" onClick={() => downloads.dismiss(download)}>
          Dismiss
        </button>
      )}
    </>
  );
}

/** Displays the progress and the sources of an incomplete download. */
function DownloadProgress({ row, status }: { readonly row: FileRow; readonly status: NodeStatus | undefined }) {
  const { download, name } = row;
  const state = download?.state.value;
  const progress = state?.kind === 'running' ? state.progress : undefined;
  const stored = Math.max(row.storedChunkCount, Number(progress?.storedChunkCount ?? 0));
  const count = row.chunkCount || Number(progress?.chunkCount ?? 0);
  return (
    <div class="download">
      <progress aria-label={`Download progress for ${name}`} {...(count > 0 && { value: stored, max: count })} />
      <p class="quiet">
        {count > 0 ? `${stored} of ${count} chunks` : 'waiting for the metafile'}
        {progress !== undefined && describeRate(progress, count - stored)}
      </p>
      {progress !== undefined && <p class="quiet">{describeSources(progress, status)}</p>}
      {state?.kind === 'stopped' && !row.isDownloading && (
        <p class="failure" role="alert">
          {state.reason}
        </p>
      )}
    </div>
  );
}

function describeRate({ bytesPerSecond: rate }: Progress, chunksLeft: number): string {
  if (rate <= 0) return '';
  const seconds = Math.ceil((chunksLeft * CHUNK_BYTES) / rate);
  const left = seconds < 60 ? `${seconds} s` : `${Math.ceil(seconds / 60)} min`;
  return `, ${formatBytes(rate)}/s${chunksLeft > 0 ? `, ${left} left` : ''}`;
}

/** A node ignores requests for blocks that it lacks, so only its other packets show that it is running. */
function describeSources({ sources }: Progress, status: NodeStatus | undefined): string {
  if (sources.length === 0) return 'looking for nodes that have the file';
  const explain = (name: string): string =>
    status !== undefined && isRunning(name, status)
      ? 'running, but seems to lack the file'
      : 'lacks the file or is unreachable';
  return `from ${sources.map(({ name, unresponsive }) => (unresponsive ? `${name} (${explain(name)})` : name)).join(', ')}`;
}

/** Search budget for the "Search more nodes" button, as a number of nodes. */
const WIDE_SEARCH_BUDGET = 1_000;

interface SearchPanelProps {
  readonly session: NodeSession;
  /** The node's existing files and downloads. */
  readonly rows: readonly FileRow[];
}

/** Form that searches other nodes for files by keywords in their names. */
function SearchPanel({ session, rows }: SearchPanelProps) {
  const { search } = session;
  const text = useSignal(search.peek()?.keywords.join(', ') ?? '');
  const start = (keywords: readonly string[], budget: number): void => {
    if (keywords.length === 0) return;
    search.value?.detach();
    search.value = new FileSearch(session.client, keywords, budget);
    void search.value.run();
  };
  return (
    <>
      <form
        class="line"
        role="search"
        onSubmit={(event) => {
          event.preventDefault();
          start(parseKeywords(text.value), 0);
        }}
      >
        <TextField label="Search for files on other nodes" text={text} placeholder="Keywords, or * for all files" />
        <button disabled={parseKeywords(text.value).length === 0}>Search</button>
      </form>
      {search.value && (
        <SearchResults
          session={session}
          rows={rows}
          search={search.value}
          onMore={(keywords) => start(keywords, WIDE_SEARCH_BUDGET)}
        />
      )}
    </>
  );
}

interface SearchResultsProps extends SearchPanelProps {
  readonly search: FileSearch;
  readonly onMore: (keywords: readonly string[]) => void;
}

function SearchResults({ session, rows, search, onMore }: SearchResultsProps) {
  const files = search.files.value;
  const end = search.end.value;
  const found = files.length === 1 ? '1 file' : `${files.length === 0 ? 'no' : files.length} files`;
  return (
    <div class="results">
      <p role="status">
        {end === undefined ? `Searching: ${found} so far` : `Search ${end}. Found ${found}.`}{' '}
        {end === undefined ? (
          <CommandButton class="small" onCommand={() => search.cancel()}>
            Stop
          </CommandButton>
        ) : (
          <button type="button" class="small" onClick={() => onMore(search.keywords)}>
            Search more nodes
          </button>
        )}
      </p>
      <ul class="node-items">
        {files.map((file) => (
          <SearchResultItem key={file.metahash} session={session} rows={rows} file={file} />
        ))}
      </ul>
    </div>
  );
}

/**
 * Displays a search result. If the user downloads the file, it is saved under an unused name so that no existing file
 * is replaced.
 */
function SearchResultItem({ session: { downloads }, rows, file }: SearchPanelProps & { readonly file: FoundFile }) {
  const row = rows.find(({ metahash }) => metahash === file.metahash);
  const name = row?.name ?? uniqueName(file.name, new Set(rows.map((other) => other.name)));
  const isDownloading = row?.isDownloading === true;
  return (
    <li>
      <FileName name={file.name} />{' '}
      {row !== undefined && isComplete(row) ? (
        <Badge tone="good">Already on this node</Badge>
      ) : (
        <button
          type="button"
          class="small"
          disabled={isDownloading}
          onClick={() => downloads.start({ metahash: file.metahash, name, sources: [] })}
        >
          {isDownloading ? 'Downloading' : 'Download'}
        </button>
      )}
      <p class="node-note">
        {describeAvailability(file)}
        {!isAvailable(file) && ' (some chunks have not been found yet)'}
      </p>
    </li>
  );
}

interface DownloadFormProps {
  readonly session: NodeSession;
  /** Names of the node's existing files, which a download must not replace. */
  readonly names: ReadonlySet<string>;
}

/** Form that downloads a file by its metahash. */
function DownloadForm({ session: { downloads }, names }: DownloadFormProps) {
  const [metahash, name, nodes] = [useSignal(''), useSignal(''), useSignal('')];
  const start = (): void => {
    const sources = nodes.value.split(',').flatMap((node) => node.trim() || []);
    downloads.start({
      metahash: metahash.value.trim().toLowerCase(),
      name: uniqueName(name.value.trim(), names),
      sources,
    });
    metahash.value = name.value = '';
  };
  return (
    <details>
      <summary>Download by metahash</summary>
      <form
        class="fields"
        onSubmit={(event) => {
          event.preventDefault();
          start();
        }}
      >
        <TextField
          label="Metahash"
          text={metahash}
          required
          pattern="\s*[0-9a-fA-F]{64}\s*"
          title="The 64-digit hexadecimal metahash, shown by any node that has the file"
        />
        <TextField label="Save as" text={name} required />
        <TextField label="Source nodes" text={nodes} placeholder="Default: nodes found by a search" />
        <button>Download</button>
      </form>
    </details>
  );
}

/** Displays a file name, or a placeholder if the name consists only of whitespace. */
function FileName({ name }: { readonly name: string }) {
  return name.trim() === '' ? <span class="quiet">(blank)</span> : <bdi>{name}</bdi>;
}
