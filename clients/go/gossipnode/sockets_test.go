package gossipnode

import (
	"net"
	"reflect"
	"testing"
	"time"
)

func TestNodeRespondsOverUDP(t *testing.T) {
	runner, host := serveEcho(t)
	peer, err := net.Dial("udp4", host.Address)
	if err != nil {
		t.Fatal(err)
	}
	defer peer.Close()
	_ = peer.SetDeadline(time.Now().Add(time.Minute))
	if _, err := peer.Write(encodePacket(&RumorMessage{"A", 1, "Hello"})); err != nil {
		t.Fatal(err)
	}
	response := make([]byte, 1000)
	size, err := peer.Read(response)
	if message := decodePacket(response[:size]); !reflect.DeepEqual(message, &RumorMessage{"n1", 1, "Hello"}) {
		t.Errorf("%v %v", message, err)
	}
	if err := sendCommand(Command{Text: "now"}, runner.ui.LocalAddr().(*net.UDPAddr).Port); err == nil || err.Error() != "not now" {
		t.Errorf("sendCommand returned %v, want the error from OnSend", err)
	}
}

func TestSendCommandFailsWithoutNode(t *testing.T) {
	socket, err := openSocket("127.0.0.1:0", "-UIPort")
	if err != nil {
		t.Fatal(err)
	}
	port := socket.LocalAddr().(*net.UDPAddr).Port
	socket.Close()
	if err := sendCommand(Command{Text: "now"}, port); err == nil {
		t.Error("no error")
	}
}

// serveEcho runs an echo node until the test process exits.
func serveEcho(t *testing.T) (*socketRunner, *Host) {
	runner, err := openSockets("127.0.0.1:0", 0)
	if err != nil {
		t.Fatal(err)
	}
	host := newHost("n1", runner.gossip.LocalAddr().String(), nil, runner)
	go runner.serve(host, newEcho)
	return runner, host
}
