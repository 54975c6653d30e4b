// Starts NATS servers, and runs core NATS, which forwards messages to the current subscribers and stores nothing.

package main

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
)

const subject = "m"

// startNATSServers starts a full mesh of servers, and returns their client addresses and monitoring addresses.
func startNATSServers(hasJetStream bool) (addresses, monitorAddresses []string) {
	all := freeAddresses(3 * serverCount)
	addresses, monitorAddresses, routeAddresses := all[:serverCount], all[serverCount:2*serverCount], all[2*serverCount:]
	routes, tls := strings.Join(routeAddresses, ", nats://"), ""
	if *encrypt {
		tls = fmt.Sprintf("tls { cert_file: %[1]q, key_file: %[1]q, ca_file: %[1]q }", writeCertificate())
	}
	for i, address := range addresses {
		path := filepath.Join(*directory, serverName(i))
		config := fmt.Sprintf("listen: %s\nhttp: %s\ncluster {\nname: bench\nlisten: %s\nroutes: [nats://%s]\n%s\n}\n",
			address, monitorAddresses[i], routeAddresses[i], routes, tls)
		check(os.WriteFile(path+".conf", []byte(config), 0o600))
		args := []string{"--config", path + ".conf", "--name", serverName(i), "--log", path + ".log"}
		if hasJetStream {
			args = append(args, "--jetstream", "--store_dir", path)
		}
		startServer(*program, args...)
	}
	return addresses, monitorAddresses
}

// writeCertificate writes a self-signed certificate for 127.0.0.1 and its key to one PEM file, and returns the path.
func writeCertificate() string {
	publicKey, privateKey, err := ed25519.GenerateKey(nil)
	check(err)
	template := &x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, NotAfter: time.Now().Add(runTimeout)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, publicKey, privateKey)
	check(err)
	key, err := x509.MarshalPKCS8PrivateKey(privateKey)
	check(err)
	path := filepath.Join(*directory, "routes.pem")
	check(os.WriteFile(path, slices.Concat(
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}),
	), 0o600))
	return path
}

func connectNATS(address string) (connection *nats.Conn) {
	retry("connecting", func() (err error) {
		connection, err = nats.Connect(address, nats.NoReconnect())
		return err
	})
	return connection
}

type coreNATSCluster struct {
	addresses []string
	// publisher is connected to server 0.
	publisher *nats.Conn
}

func startCoreNATS() cluster {
	requireSingleCalls()
	addresses, _ := startNATSServers(false)
	return &coreNATSCluster{addresses: addresses, publisher: connectNATS(addresses[0])}
}

// watch returns when the subscription has reached the publisher's server, because NATS would discard earlier messages.
func (c *coreNATSCluster) watch(server int, receive func([]byte)) {
	connection := connectNATS(c.addresses[server])
	// One subscription receives both the pings and the messages. Only a ping has a reply subject.
	ping := nats.NewInbox()
	_, err := connection.Subscribe(subject, func(message *nats.Msg) {
		if message.Reply == "" {
			receive(message.Data)
		} else if string(message.Data) == ping {
			check(message.Respond(nil))
		}
	})
	check(err)
	retry("subscribing", func() error {
		_, err := c.publisher.Request(subject, []byte(ping), retryInterval())
		return err
	})
}

// send waits for a round trip to the server, because core NATS does not acknowledge messages.
func (c *coreNATSCluster) send(ctx context.Context, _ int, payload []byte) (uint64, error) {
	if err := c.publisher.Publish(subject, payload); err != nil {
		return 0, err
	}
	return 0, c.publisher.FlushWithContext(ctx)
}
