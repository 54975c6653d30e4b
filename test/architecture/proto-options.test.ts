import { type DescField, fromBinary, ScalarType } from '@bufbuild/protobuf';
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { expect, test } from 'vitest';
import { API_REGISTRY } from '../../src/api/registry.js';
import { DESCRIPTOR_SET } from '../../src/gen/descriptors.js';

const { file: files } = fromBinary(FileDescriptorSetSchema, Buffer.from(DESCRIPTOR_SET, 'base64'));
const own = files.filter(({ package: name }) => name.startsWith('peerster.'));

test('every .proto file declares the package options that protoc needs to generate Go and Java code', () => {
  expect(own).toHaveLength(4);
  for (const { package: name, options } of own)
    expect(options).toMatchObject({
      goPackage: `github.com/peerster/peerster/clients/go/${name.replace('.', '')}`,
      javaPackage: `com.${name}`,
      javaMultipleFiles: true,
    });
});

test('the Java classes generated from the .proto files have unique names', () => {
  const messages = own.flatMap(({ messageType, enumType, service }) =>
    [...messageType, ...enumType, ...service].map(({ name }) => name),
  );
  const names = [...messages, ...own.map(({ options }) => options?.javaOuterClassname)];
  expect(new Set(names).size).toBe(names.length);
});

/** Returns the names that follow `get` in the Java accessors of a field, in snake case. */
function listJavaGetters(field: DescField): string[] {
  const suffixes = [''];
  if (field.fieldKind === 'list') suffixes.push('_count', '_list', '_or_builder_list', '_builder_list', '_value_list');
  if (field.fieldKind === 'map') suffixes.push('_count', '_map', '_or_default', '_or_throw');
  if (field.message !== undefined) suffixes.push('_builder', '_or_builder');
  if (field.enum !== undefined) suffixes.push('_value');
  if (field.scalar === ScalarType.STRING) suffixes.push('_bytes');
  return suffixes.map((suffix) => field.name + suffix);
}

test('the Java accessors of each message have unique names', () => {
  const inherited = ['class', 'descriptor', 'default_instance', 'serialized_size', 'all_fields', 'unknown_fields'];
  const clashes = [...API_REGISTRY].flatMap((type) => {
    if (type.kind !== 'message' || !type.typeName.startsWith('peerster.')) return [];
    const names = [
      ...inherited,
      ...type.fields.flatMap(listJavaGetters),
      ...type.oneofs.map(({ name }) => `${name}_case`),
    ];
    return names.filter((name, at) => names.indexOf(name) !== at).map((name) => `${type.typeName}.${name}`);
  });
  expect(clashes).toEqual([]);
});
