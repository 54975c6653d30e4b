// The "Recent API calls" panel. An interceptor records each successful call that changes state, and the panel formats
// the call as a shell command or as Python, Go or TypeScript code. The snippets are derived from the method descriptor
// and the request, so new RPCs need no changes here.
import type { DescField, DescMessage, DescMethod } from '@bufbuild/protobuf';
import { FeatureSet_FieldPresence } from '@bufbuild/protobuf/wkt';
import type { Interceptor } from '@connectrpc/connect';
import { signal } from '@preact/signals';
import { SquareTerminal } from 'lucide-preact';
import { Duration } from '../../gen/google/protobuf/duration.js';
import { storedSignal } from '../ui/browser.js';
import { CopyButton, Details } from '../ui/controls.js';

/** A recorded API call. */
interface ApiCall {
  /** Sequence number, assigned when the call starts. Responses may arrive in a different order. */
  readonly number: number;
  readonly method: DescMethod;
  /** Full method name in the form `package.Service/Method`. */
  readonly path: string;
  /**
   * The request in proto3 JSON. Single quotes and backticks are escaped so that snippets can use them as delimiters.
   */
  readonly json: string;
  /** Address of the server's gRPC API, as `host:port`. */
  readonly address: string;
  /**
   * The target `network` and `node`, decoded from the metadata. Empty for NetworkService calls and standalone nodes.
   */
  readonly names: readonly (readonly [option: string, name: string])[];
  /** The request headers that select the network and the node, exactly as sent. */
  readonly metadata: readonly (readonly [header: string, value: string])[];
}

/** Functions that format a call as a code snippet, keyed by language or tool. */
const FORMATTERS: Readonly<Record<string, (call: ApiCall) => string>> = {
  peerster: ({ path, json, address, names }) =>
    [
      'peerster call --address',
      address,
      ...names.map(([option, name]) => `--${option} ${shellQuote(name)}`),
      path,
      `'${json}'`,
    ].join(' '),
  grpcurl: ({ path, json, address, metadata }) =>
    [
      'grpcurl -plaintext',
      ...metadata.map((each) => `-H ${shellQuote(each.join(': '))}`),
      `-d '${json}'`,
      address,
      path,
    ].join(' '),
  Python: ({ method: { name, input, parent }, json, address, metadata }) => {
    const [, version, file] = parent.file.name.split('/');
    return `import grpc
from google.protobuf.json_format import Parse
from peerster.${version} import ${file}_pb2, ${file}_pb2_grpc

stub = ${file}_pb2_grpc.${parent.name}Stub(grpc.insecure_channel("${address}"))
request = Parse(r'${json}', ${file}_pb2.${input.name}())
print(stub.${name}(request, metadata=${JSON.stringify(metadata)}))`;
  },
  Go: ({ method: { name, input, parent }, json, address, metadata }) => `package main

import (
	"context"
	"fmt"

	pb "github.com/peerster/peerster/clients/go/peerster${parent.file.name.split('/')[1]}"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/encoding/protojson"
)

func main() {
	connection, err := grpc.NewClient("${address}", grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		panic(err)
	}
	request := &pb.${input.name}{}
	if err := protojson.Unmarshal([]byte(\`${json}\`), request); err != nil {
		panic(err)
	}
	ctx := metadata.AppendToOutgoingContext(${['context.Background()', ...metadata.flat().map((text) => `"${text}"`)].join(', ')})
	fmt.Println(pb.New${parent.name}Client(connection).${name}(ctx, request))
}`,
  TypeScript: ({ method: { localName, input, parent }, json, address, names }) =>
    parent.name === 'NetworkService'
      ? `import { network } from 'peerster/client';
import { createChannel, createClient } from 'nice-grpc';

const rpc = createClient(network.NetworkServiceDefinition, createChannel('${address}'));
const request = network.${input.name}.fromJSON(${json});
console.log(await rpc.${localName}(request));`
      : `import * as peerster from 'peerster/client';

const node = peerster.Node.connect('${address}'${names.length > 0 ? `, ${JSON.stringify(Object.fromEntries(names))}` : ''});
const request = peerster.${input.name}.fromJSON(${json});
console.log(await node.rpc.${localName}(request));
await node.close();`,
};

/** Quotes a string for a POSIX shell. */
function shellQuote(text: string): string {
  return `'${text.replaceAll("'", `'\\''`)}'`;
}

/** Runtime representation of a protobuf message. */
type Fields = Readonly<Record<string, unknown>>;

/**
 * Converts a message to proto3 JSON, omitting default values. The protobuf library's converter is not used because it
 * would add about 5% to the bundle.
 */
function toJson(desc: DescMessage, message: Fields): unknown {
  if (desc.typeName === 'google.protobuf.Duration') return Duration.toJSON(message as unknown as Duration);
  const entries = desc.fields.map((field) => {
    const chosen =
      field.oneof && (message[field.oneof.localName] as { readonly case?: string; readonly value?: unknown });
    const value =
      chosen === undefined ? message[field.localName] : chosen.case === field.localName ? chosen.value : undefined;
    return [field.jsonName, isOmitted(field, value) ? undefined : fieldToJson(field, value)];
  });
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}

function isOmitted({ name, presence }: DescField, value: unknown): boolean {
  // Omit the request ID, or the server would ignore the copied call as a duplicate.
  if (name === 'request_id') return true;
  if (value === undefined || presence !== FeatureSet_FieldPresence.IMPLICIT) return value === undefined;
  return !value || (typeof value === 'object' && Object.keys(value).length === 0);
}

function fieldToJson(field: DescField, value: unknown): unknown {
  const convert = (each: unknown): unknown => {
    if (field.message !== undefined) return toJson(field.message, each as Fields);
    if (each instanceof Uint8Array) return btoa(Array.from(each, (byte) => String.fromCharCode(byte)).join(''));
    return field.enum?.value[each as number]?.name ?? (typeof each === 'bigint' ? String(each) : each);
  };
  if (field.fieldKind === 'list') return (value as readonly unknown[]).map(convert);
  if (field.fieldKind !== 'map') return convert(value);
  return Object.fromEntries(Object.entries(value as Fields).map(([key, each]) => [key, convert(each)]));
}

/** Maximum number of calls that the panel displays. */
const MAX_RECENT_CALLS = 10;
const recentCalls = signal<readonly ApiCall[]>([]);
let nextSequence = 0;

/**
 * Returns an interceptor that records every successful unary call that changes state.
 *
 * @param port Port of the server's gRPC API, for use in the snippets.
 */
export function recordCalls(port: string): Interceptor {
  return (next) => async (request) => {
    const number = nextSequence++;
    const response = await next(request);
    const isQuery = /^(Get|List|Explain|Await)/.test(request.method.name);
    if (request.stream || isQuery) return response;
    const { method, message, header } = request;
    const json = JSON.stringify(toJson(method.input, message)).replaceAll("'", '\\u0027').replaceAll('`', '\\u0060');
    const metadata = [...header].filter(([name]) => /^peerster-(network|node)$/.test(name));
    const names = metadata.map(([name, value]) => [name.slice(9), decodeURIComponent(value)] as const);
    const [path, address] = [`${method.parent.typeName}/${method.name}`, `${location.hostname}:${port}`];
    const calls = [{ number, method, path, json, address, names, metadata }, ...recentCalls.value];
    recentCalls.value = calls.toSorted((one, other) => other.number - one.number).slice(0, MAX_RECENT_CALLS);
    return response;
  };
}

/** The selected snippet language, persisted in local storage. */
const language = storedSignal('peerster.form', (stored) =>
  typeof stored === 'string' && stored in FORMATTERS ? stored : 'peerster',
);

/** Panel that displays the recorded calls as code snippets, newest first. Hidden until a call is recorded. */
export function RecentCalls() {
  if (recentCalls.value.length === 0) return null;
  return (
    <Details
      title={
        <h2>
          <SquareTerminal />
          Recent API calls
        </h2>
      }
    >
      <select
        aria-label="Language"
        value={language}
        onChange={({ currentTarget }) => (language.value = currentTarget.value)}
      >
        {Object.keys(FORMATTERS).map((name) => (
          <option key={name}>{name}</option>
        ))}
      </select>
      {recentCalls.value.map((call) => {
        const text = FORMATTERS[language.value]?.(call) ?? '';
        return (
          <div key={call} class="calls">
            <h3>
              {call.method.name} <CopyButton text={text} what={call.method.name} />
            </h3>
            <pre>{text}</pre>
          </div>
        );
      })}
    </Details>
  );
}
