// "What you just did": the last calls that changed something, as programs and shell commands. All of it is read from the method and its request.
import type { DescField, DescMessage, DescMethod } from '@bufbuild/protobuf';
import { FeatureSet_FieldPresence } from '@bufbuild/protobuf/wkt';
import type { Interceptor } from '@connectrpc/connect';
import { signal } from '@preact/signals';
import { storedSignal } from '../ui/browser.js';
import { CopyButton, Details } from '../ui/controls.js';

/** A call of the API. */
interface ApiCall {
  /** In the order in which they began: answers may come in another one. */
  readonly number: number;
  readonly method: DescMethod;
  /** `package.Service/Method`. */
  readonly path: string;
  /** The request in proto3 JSON, without the quotes ' and `: so it can stand between them. */
  readonly json: string;
  /** `host:port` of the server's gRPC API. */
  readonly address: string;
  /** The `network` and the `node` that metadata name; none for a call to a whole network, or to the only node. */
  readonly names: readonly (readonly [option: string, name: string])[];
  /** The same as it is sent. */
  readonly metadata: readonly (readonly [header: string, value: string])[];
}

/** How a call is written, by the language. */
const FORMS: Readonly<Record<string, (call: ApiCall) => string>> = {
  peerster: ({ path, json, address, names }) =>
    [
      'peerster call --address',
      address,
      ...names.map(([option, name]) => `--${option} ${quote(name)}`),
      path,
      `'${json}'`,
    ].join(' '),
  grpcurl: ({ path, json, address, metadata }) =>
    [
      'grpcurl -plaintext',
      ...metadata.map((each) => `-H ${quote(each.join(': '))}`),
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
  TypeScript: ({
    method: { localName, input, parent },
    json,
    address,
    names,
  }) => `import * as peerster from 'peerster/client';

const server = peerster.${parent.name.replace('Service', '')}.connect('${address}'${names.length > 0 ? `, ${JSON.stringify(Object.fromEntries(names))}` : ''});
const request = peerster.${parent.name === 'NetworkService' ? 'network.' : ''}${input.name}.fromJSON(${json});
console.log(await server.rpc.${localName}(request));
await server.close();`,
};

/** For a shell. */
function quote(text: string): string {
  return `'${text.replaceAll("'", `'\\''`)}'`;
}

/** A message as it is at run time. */
type Fields = Readonly<Record<string, unknown>>;

/** A message in proto3 JSON, without defaults. The library's own way there would take a twentieth of the page. */
function toJson(desc: DescMessage, message: Fields): unknown {
  if (desc.typeName === 'google.protobuf.Duration')
    return `${Number(message['seconds']) + Number(message['nanos']) / 1e9}s`;
  const entries = desc.fields.map((field) => {
    const chosen =
      field.oneof && (message[field.oneof.localName] as { readonly case?: string; readonly value?: unknown });
    const value =
      chosen === undefined ? message[field.localName] : chosen.case === field.localName ? chosen.value : undefined;
    return [field.jsonName, isLeftOut(field, value) ? undefined : fieldToJson(field, value)];
  });
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}

function isLeftOut({ name, presence }: DescField, value: unknown): boolean {
  if (name === 'request_id') return true; // by this the server takes a copy of the call for the same one, and does nothing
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

/** Calls that are shown, the last one first. */
const MOST_CALLS = 10;
const lastCalls = signal<readonly ApiCall[]>([]);
let begun = 0;

/** Remembers each call that has changed something. `port`: of the server's gRPC API. */
export function noteCalls(port: string): Interceptor {
  return (next) => async (request) => {
    const number = begun++;
    const answer = await next(request);
    if (request.stream || /^(Get|List|Explain|Await)/.test(request.method.name)) return answer;
    const { method, message, header } = request;
    const json = JSON.stringify(toJson(method.input, message)).replaceAll("'", '\\u0027').replaceAll('`', '\\u0060');
    const metadata = [...header].filter(([name]) => name.startsWith('peerster-'));
    const names = metadata.map(([name, value]) => [name.slice(9), decodeURIComponent(value)] as const);
    const [path, address] = [`${method.parent.typeName}/${method.name}`, `${location.hostname}:${port}`];
    const calls = [{ number, method, path, json, address, names, metadata }, ...lastCalls.value];
    lastCalls.value = calls.toSorted((one, other) => other.number - one.number).slice(0, MOST_CALLS);
    return answer;
  };
}

/** The language that the user chose last. */
const form = storedSignal('peerster.form', (kept) => (typeof kept === 'string' && kept in FORMS ? kept : 'peerster'));

/** What the user just did, once there is something. */
export function LastCalls() {
  if (lastCalls.value.length === 0) return null;
  return (
    <Details title={<h2>Recent API calls</h2>}>
      <select aria-label="Language" value={form} onChange={({ currentTarget }) => (form.value = currentTarget.value)}>
        {Object.keys(FORMS).map((name) => (
          <option key={name}>{name}</option>
        ))}
      </select>
      {lastCalls.value.map((call) => {
        const text = FORMS[form.value]?.(call) ?? '';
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
