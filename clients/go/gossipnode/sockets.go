// This file runs a node on UDP sockets in real time.

package gossipnode

import (
	"fmt"
	"net"
	"net/netip"
	"time"
)

// receiveBufferBytes is the requested socket receive buffer size. The operating system may grant less.
const receiveBufferBytes = 1 << 22

// sendBufferBytes is the requested socket send buffer size. On macOS, a datagram must
// fit in this buffer, which has 9,216 bytes by default.
const sendBufferBytes = 1 << 18

// socketRunner runs a node with one UDP socket for gossip and one for client commands. Datagrams and timers are queued
// as tasks that a single goroutine runs.
type socketRunner struct {
	gossip, ui *net.UDPConn
	tasks      chan func()
	startTime  time.Time
}

func openSockets(address string, uiPort int) (*socketRunner, error) {
	gossip, err := openSocket(address, "-gossipAddr")
	if err != nil {
		return nil, err
	}
	ui, err := openSocket(fmt.Sprintf("127.0.0.1:%d", uiPort), "-UIPort")
	return &socketRunner{gossip: gossip, ui: ui, tasks: make(chan func()), startTime: time.Now()}, err
}

func openSocket(address, flag string) (*net.UDPConn, error) {
	resolved, err := net.ResolveUDPAddr("udp4", address)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", flag, err)
	}
	socket, err := net.ListenUDP("udp4", resolved)
	if err != nil {
		return nil, fmt.Errorf("%w; choose another address with %s", err, flag)
	}
	_ = socket.SetWriteBuffer(sendBufferBytes)
	_ = socket.SetReadBuffer(receiveBufferBytes) // Some systems reject a large size instead of capping it.
	return socket, nil
}

func (r *socketRunner) now() time.Duration { return time.Since(r.startTime) }

func (r *socketRunner) printLine(line string) { fmt.Println(line) }

func (r *socketRunner) send(datagram []byte, to string) {
	if address, err := netip.ParseAddrPort(to); err == nil {
		_, _ = r.gossip.WriteToUDPAddrPort(datagram, address) // Treat a send error as packet loss.
	}
}

func (r *socketRunner) schedule(timer *Timer, delay time.Duration) {
	time.AfterFunc(delay, func() { r.tasks <- timer.fire })
}

// cancel does nothing, because firing a stopped Timer has no effect.
func (r *socketRunner) cancel(*Timer) {}

// serve starts the node and runs its tasks. It never returns.
func (r *socketRunner) serve(host *Host, start func(*Host) Node) {
	node := start(host)
	go r.read(r.gossip, func(datagram []byte, sender netip.AddrPort) { receive(datagram, sender.String(), host, node) })
	go r.read(r.ui, func(content []byte, client netip.AddrPort) { r.handleClient(content, client, host, node) })
	for task := range r.tasks {
		task()
	}
}

// read queues a task for each datagram that arrives on the socket.
func (r *socketRunner) read(socket *net.UDPConn, handle func([]byte, netip.AddrPort)) {
	buffer := make([]byte, 65536)
	for {
		size, sender, err := socket.ReadFromUDPAddrPort(buffer)
		if err != nil {
			continue // Typically an ICMP error for an earlier datagram.
		}
		datagram := append([]byte(nil), buffer[:size]...)
		r.tasks <- func() { handle(datagram, sender) }
	}
}

// handleClient runs a client command. It responds with an empty datagram on success, or with the error message.
func (r *socketRunner) handleClient(content []byte, client netip.AddrPort, host *Host, node Node) {
	command := Command{}
	err := decode(content, &command)
	if err == nil {
		err = handleCommand(command, host, node)
	}
	reason := ""
	if err != nil {
		reason = err.Error()
	}
	_, _ = r.ui.WriteToUDPAddrPort([]byte(reason), client)
}
