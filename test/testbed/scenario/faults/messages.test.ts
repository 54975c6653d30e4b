// Checks that the hand-written fault messages in network.proto match the definitions in `FAULT_KINDS`.

import { fromBinary } from '@bufbuild/protobuf';
import {
  type DescriptorProto,
  type FieldDescriptorProto,
  FileDescriptorSetSchema,
  FieldDescriptorProto_Type as Type,
} from '@bufbuild/protobuf/wkt';
import { expect, test } from 'vitest';
import { DESCRIPTOR_SET } from '../../../../src/gen/descriptors.js';
import {
  FAULT_NAMES,
  type FaultField,
  type FaultFields,
  faultDefinition,
} from '../../../../src/testbed/scenario/faults/fault.js';

const { file: files } = fromBinary(FileDescriptorSetSchema, Buffer.from(DESCRIPTOR_SET, 'base64'));
const messages = new Map(
  files.flatMap(({ package: name, messageType }) => messageType.map((each) => [`.${name}.${each.name}`, each])),
);

const fieldsOfOneof = ({ oneofDecl, field }: DescriptorProto, name: string) =>
  field.filter(
    (each) =>
      !each.proto3Optional &&
      each.oneofIndex === oneofDecl.findIndex((oneof) => oneof.name === name) &&
      isInOneof(each),
  );
/** Checks for an own property, because `oneofIndex` defaults to 0 for fields that are not in a oneof. */
const isInOneof = (field: FieldDescriptorProto) => Object.hasOwn(field, 'oneofIndex');

const TYPES: Readonly<Record<FaultField['unit'], string | Type>> = {
  fraction: Type.DOUBLE,
  ms: '.google.protobuf.Duration',
  bytes: Type.UINT64,
  packets: Type.UINT32,
};
const typeOf = ({ typeName, type }: FieldDescriptorProto) => (typeName === '' ? type : typeName);

/**
 * Asserts that a Protobuf field matches the parameters of a fault. A single parameter is the field itself. Several
 * parameters are fields of a nested message, and scalar fields with a nonzero or missing default must be `optional`.
 */
function expectNumbers(field: FieldDescriptorProto, fields: FaultFields): void {
  const numbers = Object.entries(fields);
  const isAlone = numbers.length === 1;
  const found = isAlone ? [field] : messages.get(field.typeName)?.field;
  expect(found?.map((each) => [isAlone || each.jsonName, typeOf(each), each.proto3Optional])).toEqual(
    numbers.map(([name, { unit, default: defaultValue }]) => [
      isAlone || name,
      TYPES[unit],
      !isAlone && unit !== 'ms' && defaultValue !== 0,
    ]),
  );
}

test('network.proto defines exactly the fault kinds in FAULT_KINDS', () => {
  const kinds = fieldsOfOneof(messages.get('.peerster.v1alpha.Fault') as DescriptorProto, 'kind');
  expect(kinds.map(({ jsonName }) => jsonName).toSorted()).toEqual(FAULT_NAMES.toSorted());
});

test.each(FAULT_NAMES)('network.proto defines the parameters of the %s fault with matching names and types', (kind) => {
  const field = messages
    .get('.peerster.v1alpha.Fault')
    ?.field.find(({ jsonName }) => jsonName === kind) as FieldDescriptorProto;
  const { fields, distributions = {} } = faultDefinition({ kind });
  if (fields !== undefined) return expectNumbers(field, fields);
  const drawn = fieldsOfOneof(messages.get(field.typeName) as DescriptorProto, 'distribution');
  expect(drawn.map(({ name }) => name)).toEqual(Object.keys(distributions));
  for (const each of drawn) expectNumbers(each, distributions[each.name]?.fields ?? {});
});
