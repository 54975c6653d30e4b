// This file contains Run, the entry point that parses the command-line flags and starts a node.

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

// options holds the command-line flags of the node and the client.
type options struct {
	uiPort                  int
	gossipAddr, name, peers string
	antiEntropy, rtimer     float64
	isSimple, usesStdio     bool
	seed                    int64
	command                 Command
}

// Run parses the command line and runs the program. Call it from main. The start function creates the node and may set
// its initial timers. The flags select one of three modes:
//   - With node flags ("-name Ann -UIPort 10001"), the node runs on a UDP socket until the process is stopped.
//   - With client flags ("-UIPort 10001 -msg hello"), Run sends the command to the node on that port and returns.
//   - With "--stdio", the node runs in virtual time until standard input ends.
//
// If an error occurs, Run prints it to standard error and exits with status 1.
func Run(start func(host *Host) Node) {
	if err := run(readFlags(), start); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(flags *options, start func(*Host) Node) error {
	if flags.usesStdio {
		output := os.Stdout
		os.Stdout = os.Stderr // Keeps fmt.Println from corrupting the JSON Lines stream.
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
	host := newHost(flags.name, address, peers, runner).withIntervals(seconds(flags.antiEntropy), seconds(flags.rtimer), flags.isSimple)
	host.Random = rand.New(rand.NewSource(flags.seed))
	runner.serve(host, start)
	return nil
}

func readFlags() *options {
	o := &options{}
	flag.IntVar(&o.uiPort, "UIPort", 10000, "UDP `port` for client commands")
	flag.StringVar(&o.gossipAddr, "gossipAddr", "127.0.0.1:5000", "gossip address, as `ip:port`")
	flag.StringVar(&o.name, "name", "", "node `name` (default: the gossip address)")
	flag.StringVar(&o.peers, "peers", "", "initial peers, as `ip:port,ip:port`")
	flag.Float64Var(&o.antiEntropy, "antiEntropy", 1, "anti-entropy interval in `seconds` (0 disables it)")
	flag.Float64Var(&o.rtimer, "rtimer", 0, "route rumor interval in `seconds` (0 disables route rumors)")
	flag.BoolVar(&o.isSimple, "simple", false, "flood every message to all peers (simple mode)")
	flag.Int64Var(&o.seed, "seed", time.Now().UnixNano(), "random `seed`")
	flag.BoolVar(&o.usesStdio, "stdio", false, "run in virtual time over standard input and output")
	flag.StringVar(&o.command.Text, "msg", "", "client: message `text` to send")
	flag.StringVar(&o.command.Destination, "dest", "", "client: `node` that receives the private message or provides the download")
	flag.StringVar(&o.command.File, "file", "", "client: file to share, or `name` under which to save a download")
	flag.Func("request", "client: `metahash` of the file to download", func(text string) (err error) {
		o.command.Request, err = hex.DecodeString(text)
		return err
	})
	flag.StringVar(&o.command.Keywords, "keywords", "", "client: comma-separated `keywords` to search for")
	flag.Uint64Var(&o.command.Budget, "budget", 0, "client: maximum number of `nodes` to search")
	flag.Parse()
	return o
}

// resolve converts a comma-separated list of host:port addresses to ip:port addresses.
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
