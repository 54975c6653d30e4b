package gossipnode

import (
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
	"time"
)

// responseTimeout is how long the client waits for a response. A timeout is not an error, because other node
// implementations never respond.
const responseTimeout = 3 * time.Second

// sendCommand sends a command to the local node on uiPort. If the node rejects the command, the error has the node's
// message.
func sendCommand(command Command, uiPort int) error {
	connection, err := net.Dial("udp4", fmt.Sprintf("127.0.0.1:%d", uiPort))
	if err != nil {
		return err
	}
	defer connection.Close()
	_ = connection.(*net.UDPConn).SetWriteBuffer(sendBufferBytes)
	response := make([]byte, 65536)
	_ = connection.SetDeadline(time.Now().Add(responseTimeout))
	_, err = connection.Write(encode(&command))
	size := 0
	if err == nil {
		size, err = connection.Read(response)
	}
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return fmt.Errorf("no node is listening on -UIPort=%d", uiPort)
	case errors.Is(err, os.ErrDeadlineExceeded):
		fmt.Fprintf(os.Stderr, "The node with -UIPort=%d did not respond within %v.\n", uiPort, responseTimeout)
		return nil
	case err == nil && size > 0:
		return errors.New(string(response[:size]))
	}
	return err
}
