// A TCP proxy that tests use to interrupt the client's connections.

package peerster_test

import (
	"io"
	"net"
	"sync"
	"testing"
	"time"
)

// proxy is a TCP proxy that can drop its connections.
type proxy struct {
	listener net.Listener
	mutex    sync.Mutex
	target   string
	open     []net.Conn
	delay    time.Duration
}

func startProxy(t *testing.T, target string) *proxy { return startProxyAt(t, "127.0.0.1", target) }

func startProxyAt(t *testing.T, host, target string) *proxy {
	p := &proxy{target: target, listener: must(net.Listen("tcp", host+":0"))(t)}
	go p.accept()
	t.Cleanup(func() {
		_ = p.listener.Close()
		p.disconnect()
	})
	return p
}

func (p *proxy) address() string { return p.listener.Addr().String() }

// setTarget changes the destination of new connections.
func (p *proxy) setTarget(target string) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.target = target
}

// setDelay makes each new connection wait before the proxy forwards it, which slows down the handshake.
func (p *proxy) setDelay(delay time.Duration) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.delay = delay
}

// disconnect closes all open connections.
func (p *proxy) disconnect() {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	for _, each := range p.open {
		_ = each.Close()
	}
	p.open = nil
}

func (p *proxy) accept() {
	for {
		client, err := p.listener.Accept()
		if err != nil {
			return
		}
		p.mutex.Lock()
		time.Sleep(p.delay)
		server, err := net.Dial("tcp", p.target)
		if err != nil {
			_ = client.Close()
		} else {
			p.open = append(p.open, client, server)
			go pump(client, server)
			go pump(server, client)
		}
		p.mutex.Unlock()
	}
}

func pump(from, to net.Conn) {
	_, _ = io.Copy(to, from)
	_ = from.Close()
	_ = to.Close()
}
