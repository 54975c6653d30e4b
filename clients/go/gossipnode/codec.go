// This file implements the protobuf encoding of the Go codec used in the EPFL course (CS-438). A field's number is its
// position in the struct, starting at 1. Strings and numbers are written even if they have the zero value. See W5 to
// W14 in docs/reference/protocol.md.

package gossipnode

import (
	"encoding/binary"
	"errors"
	"reflect"
)

const (
	wireVarint  = 0
	wireFixed64 = 1
	wireBytes   = 2
	wireFixed32 = 5
)

var errMalformed = errors.New("malformed packet")

// encode serializes message, which must be a pointer to a struct.
func encode(message any) []byte { return appendFields(nil, reflect.ValueOf(message).Elem()) }

func appendFields(bytes []byte, message reflect.Value) []byte {
	for i := 0; i < message.NumField(); i++ {
		bytes = appendField(bytes, i+1, message.Field(i))
	}
	return bytes
}

func appendField(bytes []byte, number int, value reflect.Value) []byte {
	switch value.Kind() {
	case reflect.Uint32, reflect.Uint64:
		bytes = binary.AppendUvarint(bytes, uint64(number)<<3|wireVarint)
		return binary.AppendUvarint(bytes, value.Uint())
	case reflect.String:
		return appendBlock(bytes, number, []byte(value.String()))
	case reflect.Struct:
		return appendBlock(bytes, number, appendFields(nil, value))
	}
	return appendList(bytes, number, value)
}

func appendList(bytes []byte, number int, list reflect.Value) []byte {
	switch content := list.Interface().(type) {
	case []byte:
		return appendBlock(bytes, number, content)
	case []uint64:
		var packed []byte
		for _, value := range content {
			packed = binary.AppendUvarint(packed, value)
		}
		return appendBlock(bytes, number, packed)
	}
	for i := 0; i < list.Len(); i++ {
		bytes = appendField(bytes, number, list.Index(i))
	}
	return bytes
}

func appendBlock(bytes []byte, number int, content []byte) []byte {
	bytes = binary.AppendUvarint(bytes, uint64(number)<<3|wireBytes)
	bytes = binary.AppendUvarint(bytes, uint64(len(content)))
	return append(bytes, content...)
}

// field is a raw protobuf field. Values of wire types 1 and 5 are discarded because no packet uses those types.
type field struct {
	number, wireType uint64
	value            uint64
	content          []byte
}

// decode parses bytes into message, which must be a pointer to a struct. Unknown fields are skipped.
func decode(bytes []byte, message any) error {
	return decodeInto(reflect.ValueOf(message).Elem(), bytes)
}

func decodeInto(message reflect.Value, bytes []byte) error {
	fields, err := readFields(bytes)
	for _, each := range fields {
		if err == nil && each.number <= uint64(message.NumField()) {
			err = setField(message.Field(int(each.number)-1), each)
		}
	}
	return err
}

// setField stores a raw field in a struct field. For a repeated field, it appends to the slice.
func setField(value reflect.Value, from field) error {
	if value.Kind() == reflect.Uint32 || value.Kind() == reflect.Uint64 {
		if from.wireType != wireVarint || value.OverflowUint(from.value) {
			return errMalformed
		}
		value.SetUint(from.value)
		return nil
	}
	if numbers, isNumbers := value.Addr().Interface().(*[]uint64); isNumbers {
		return readNumbers(numbers, from)
	}
	if from.wireType != wireBytes {
		return errMalformed
	}
	return setContent(value, from)
}

func setContent(value reflect.Value, from field) error {
	switch {
	case value.Kind() == reflect.String:
		value.SetString(string(from.content))
	case value.Kind() == reflect.Struct:
		return decodeInto(value, from.content)
	case value.Type().Elem().Kind() == reflect.Uint8:
		value.SetBytes(append([]byte(nil), from.content...))
	default:
		item := reflect.New(value.Type().Elem()).Elem()
		if err := setField(item, from); err != nil {
			return err
		}
		value.Set(reflect.Append(value, item))
	}
	return nil
}

// readNumbers appends the values of a packed or unpacked repeated varint field.
func readNumbers(numbers *[]uint64, from field) error {
	if from.wireType == wireVarint {
		*numbers = append(*numbers, from.value)
		return nil
	}
	for bytes := from.content; len(bytes) > 0; {
		value, size := binary.Uvarint(bytes)
		if size <= 0 {
			return errMalformed
		}
		*numbers = append(*numbers, value)
		bytes = bytes[size:]
	}
	return nil
}

func readFields(bytes []byte) ([]field, error) {
	var fields []field
	for len(bytes) > 0 {
		tag, size := binary.Uvarint(bytes)
		if size <= 0 || tag>>3 == 0 {
			return nil, errMalformed
		}
		next := field{number: tag >> 3, wireType: tag & 7}
		rest, err := next.readValue(bytes[size:])
		if err != nil {
			return nil, err
		}
		fields = append(fields, next)
		bytes = rest
	}
	return fields, nil
}

// readValue parses the field's value and returns the remaining bytes.
func (f *field) readValue(bytes []byte) ([]byte, error) {
	size := 0
	switch f.wireType {
	case wireVarint:
		f.value, size = binary.Uvarint(bytes)
	case wireFixed64:
		size = 8
	case wireFixed32:
		size = 4
	case wireBytes:
		length, prefix := binary.Uvarint(bytes)
		if prefix <= 0 || length > uint64(len(bytes)-prefix) {
			return nil, errMalformed
		}
		size = prefix + int(length)
		f.content = bytes[prefix:size]
		return bytes[size:], nil
	}
	if size <= 0 || size > len(bytes) {
		return nil, errMalformed
	}
	return bytes[size:], nil
}
