import { fromBinary } from '@bufbuild/protobuf';
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { expect, test } from 'vitest';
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
