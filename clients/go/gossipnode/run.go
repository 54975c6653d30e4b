package gossipnode

import (
	"encoding/hex"
	"flag"
	"fmt"
	"math/rand"
	"net"
	"os"
	"strings"
	"time"
)

// options is the command line of a node and of its client.
type options struct {
	uiPort                  int
	gossipAddr, name, peers string
	antiEntropy, rtimer     float64
	isSimple, usesStdio     bool
	seed                    int64
	command                 Command
}

// Run runs a program that is a node. `start` is called once for each node; timers that it sets are the node's first ones.
//
// With the flags of the course (`-name Ann -UIPort 10001 …`) the node is on a UDP socket. With those of the course's clients (`-UIPort 10001
// -msg hello`) the program hands a command to the node with that port, and ends. With `--stdio` it plays a node in virtual time.
func Run(start func(host *Host) Node) {
	if err := run(readFlags(), start); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(flags *options, start func(*Host) Node) error {
	if flags.usesStdio {
		output := os.Stdout
		os.Stdout = os.Stderr // a line of fmt.Println is no line of JSON
		return runInVirtualTime(start, os.Stdin, output)
	}
	if flags.command.Text != "" || !flags.command.isText() {
		return sendCommand(flags.command, flags.uiPort)
	}
	return runOnSockets(flags, start)
}

func runOnSockets(flags *options, start func(*Host) Node) error {
	peers, err := resolve(flags.peers)
	if err != nil {
		return err
	}
	runner, err := openSockets(flags.gossipAddr, flags.uiPort)
	if err != nil {
		return err
	}
	address := runner.gossip.LocalAddr().String()
	if flags.name == "" {
		flags.name = address
	}
	host := newHost(flags.name, address, peers, runner).withPeriods(seconds(flags.antiEntropy), seconds(flags.rtimer), flags.isSimple)
	host.Random = rand.New(rand.NewSource(flags.seed))
	runner.serve(host, start)
	return nil
}

func readFlags() *options {
	o := &options{}
	flag.IntVar(&o.uiPort, "UIPort", 10000, "`port` for clients")
	flag.StringVar(&o.gossipAddr, "gossipAddr", "127.0.0.1:5000", "`ip:port` for other nodes")
	flag.StringVar(&o.name, "name", "", "its `name`; without one, its address")
	flag.StringVar(&o.peers, "peers", "", "the nodes that it knows: `ip:port,ip:port`")
	flag.Float64Var(&o.antiEntropy, "antiEntropy", 1, "`seconds` between two Statuses; 0: none")
	flag.Float64Var(&o.rtimer, "rtimer", 0, "`seconds` between two route rumors; 0: none")
	flag.BoolVar(&o.isSimple, "simple", false, "send every text to everybody")
	flag.Int64Var(&o.seed, "seed", time.Now().UnixNano(), "a `number` for its random choices")
	flag.BoolVar(&o.usesStdio, "stdio", false, "play a node in virtual time, over stdio")
	flag.StringVar(&o.command.Text, "msg", "", "client: a `text` to send")
	flag.StringVar(&o.command.Destination, "dest", "", "client: the `node` that a text is for, or that has a file")
	flag.StringVar(&o.command.File, "file", "", "client: a file to share, or the `name` for one to download")
	flag.Func("request", "client: the `metahash` of a file to download", func(text string) (err error) {
		o.command.Request, err = hex.DecodeString(text)
		return err
	})
	flag.StringVar(&o.command.Keywords, "keywords", "", "client: `words` to search files for, with commas")
	flag.Uint64Var(&o.command.Budget, "budget", 0, "client: how many `nodes` a search may ask")
	flag.Parse()
	return o
}

// resolve returns addresses of `ip:port,ip:port`, also where a host has a name.
func resolve(text string) ([]string, error) {
	var addresses []string
	for _, each := range strings.Split(text, ",") {
		if each == "" {
			continue
		}
		address, err := net.ResolveUDPAddr("udp4", each)
		if err != nil {
			return nil, fmt.Errorf("-peers: %w", err)
		}
		addresses = append(addresses, address.String())
	}
	return addresses, nil
}

func seconds(count float64) time.Duration { return time.Duration(count * float64(time.Second)) }
