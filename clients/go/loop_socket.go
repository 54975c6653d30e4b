// This file implements the local socket of an EventLoop, which OpenLoop.socket_key in network.proto specifies.

package peerster

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"net"
	"slices"

	"google.golang.org/protobuf/proto"
)

const (
	socketKeyBytes = 32
	prefixBytes    = 4 // size of the length that precedes each message
)

type loopSocket struct {
	net.Conn
	reader *bufio.Reader
	buffer []byte
}

// dialLoopSocket returns nil if it cannot connect to the server, for example because the server is on another machine.
func dialLoopSocket(ctx context.Context, address string, key []byte) *loopSocket {
	connection, err := new(net.Dialer).DialContext(ctx, "unix", address)
	if err != nil {
		return nil
	}
	defer context.AfterFunc(ctx, func() { _ = connection.Close() })()
	_, _ = connection.Write(key[:socketKeyBytes/2]) // The read reports the error.
	proof := make([]byte, socketKeyBytes/2)
	if _, err := io.ReadFull(connection, proof); err != nil || !bytes.Equal(proof, key[socketKeyBytes/2:]) {
		_ = connection.Close()
		return nil
	}
	return &loopSocket{Conn: connection, reader: bufio.NewReader(connection)}
}

// exchange sends a request and returns its response.
func (s *loopSocket) exchange(request *loopRequest) (*loopResponse, error) {
	frame, err := proto.MarshalOptions{}.MarshalAppend(append(s.buffer[:0], make([]byte, prefixBytes)...), request)
	if err != nil {
		return nil, err
	}
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-prefixBytes))
	if _, err := s.Write(frame); err != nil {
		return nil, err
	}
	if _, err := io.ReadFull(s.reader, frame[:prefixBytes]); err != nil {
		return nil, err
	}
	size := int(binary.BigEndian.Uint32(frame))
	s.buffer = slices.Grow(frame[:0], size)[:size]
	if _, err := io.ReadFull(s.reader, s.buffer); err != nil {
		return nil, err
	}
	response := &loopResponse{}
	return response, proto.Unmarshal(s.buffer, response)
}
