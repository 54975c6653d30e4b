// Tests the packet codec against the wire vectors and with invalid input.

package gossipnode

import (
	"encoding/hex"
	"encoding/json"
	"os"
	"reflect"
	"testing"
)

func TestCodecMatchesCourseWireVectors(t *testing.T) {
	content, err := os.ReadFile("../../../docs/wire-vectors.json")
	if err != nil {
		t.Fatal(err)
	}
	var vectors struct {
		Encode []struct{ Name, Dialect, Hex string }
	}
	if err := json.Unmarshal(content, &vectors); err != nil {
		t.Fatal(err)
	}
	count := 0
	for _, vector := range vectors.Encode {
		if vector.Dialect != "course" {
			continue
		}
		count++
		if message := decodePacket(unhex(vector.Hex)); message == nil || hex.EncodeToString(encodePacket(message)) != vector.Hex {
			t.Errorf("%s: %v", vector.Name, message)
		}
	}
	if count == 0 {
		t.Error("found no vectors in the course dialect")
	}
}

func TestDecodeMapsFieldNumbersToStructFields(t *testing.T) {
	private := decodePacket(unhex("220e0a014110011a024869220142280a"))
	if expected := (&PrivateMessage{"A", 1, "Hi", "B", 10}); !reflect.DeepEqual(private, expected) {
		t.Errorf("%v", private)
	}
}

func TestDecodeRejectsInvalidPackets(t *testing.T) {
	for fault, datagram := range map[string]string{
		"no message":      "",
		"truncated":       "0a",
		"two messages":    "12080a014110011a01781a00",
		"ID 0":            "12070a014110001a00",
		"empty name":      "12060a0010011a00",
		"36-bit ID":       "120d0a0141108080808080011a0178",
		"wrong wire type": "12060a0141120178",
	} {
		if message := decodePacket(unhex(datagram)); message != nil {
			t.Errorf("%s: %v", fault, message)
		}
	}
}

func unhex(text string) []byte {
	bytes, err := hex.DecodeString(text)
	if err != nil {
		panic(err)
	}
	return bytes
}
