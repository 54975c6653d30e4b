// Reads a Buf image from standard input and prints it with the `payload` oneof of three messages replaced by the plain
// fields `string text` and `optional bytes data`. Only the TypeScript generators receive this image. Server reflection,
// the JSON gateway and the Python and Go generators use the real definitions.
//
// The TypeScript generators represent a oneof as a tagged union, which would turn `message.text` into a case check and
// cost one more object per message. Other languages keep an accessor for each member.
//
// Both forms have the same binary and JSON encodings, because an empty `text` is not encoded and the server never
// sets both fields. The server rejects a gRPC request in which TypeScript code has set both.
import { buffer } from 'node:stream/consumers';
import { clearField, fromBinary, toBinary } from '@bufbuild/protobuf';
import { FieldDescriptorProtoSchema, FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';

const FILE = 'peerster/v1/node.proto';
const MESSAGES = ['SendMessageRequest', 'NodeMessage', 'TraceEvent'];

// A Buf image is a FileDescriptorSet with extra fields, which are preserved as unknown fields.
const image = fromBinary(FileDescriptorSetSchema, await buffer(process.stdin));
const messages = image.file.find(({ name }) => name === FILE)?.messageType ?? [];
for (const messageName of MESSAGES) {
  const { field = [], oneofDecl = [] } = messages.find(({ name }) => name === messageName) ?? {};
  const oneof = oneofDecl.find(({ name }) => name === 'payload');
  const [text, data] = ['text', 'data'].map((fieldName) => field.find(({ name }) => name === fieldName));
  if (oneof === undefined || text === undefined || data === undefined)
    throw new Error(`${FILE} has no message ${messageName} with a oneof "payload" of "text" and "data"`);
  clearField(text, FieldDescriptorProtoSchema.field.oneofIndex);
  // A descriptor represents an optional field as the only member of a synthetic oneof.
  oneof.name = '_data';
  data.proto3Optional = true;
}
process.stdout.write(toBinary(FileDescriptorSetSchema, image));
