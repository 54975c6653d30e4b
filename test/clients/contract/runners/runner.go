// Executes the commands of the clients' specification with the Go client. ../runner.ts describes the protocol. The file
// is built in the module clients/go.
package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"iter"
	"maps"
	"os"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/peerster/peerster/clients/go"
	pb "github.com/peerster/peerster/clients/go/peersterv1"
)

const timingCount = 5

type command struct {
	ID, Attempts                                                 int
	Do, Client, Directory, Address, Network, Node, Kind, Timeout string
	Variables                                                    map[string]*string
	Flags, Texts                                                 []string
	IsBestEffort, FromBeginning, IsLoop                          bool
	AdvanceTime                                                  *bool
	CancelAfter                                                  *int
}

type reply map[string]any

// client is a standalone node or a network, together with its watch.
type client struct {
	node    *peerster.Node
	network *peerster.Network
	read    func(isLoop bool) (string, error)
	unwatch func()
}

var clients sync.Map

func main() {
	var output sync.Mutex
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var c command
		if err := json.Unmarshal(lines.Bytes(), &c); err != nil {
			panic(err)
		}
		go func() {
			result := reply{"id": c.ID}
			if err := execute(c, result); err != nil {
				result["error"], result["message"] = cmp.Or(peerster.ReasonOf(err), "OTHER"), err.Error()
			}
			output.Lock()
			defer output.Unlock()
			_ = json.NewEncoder(os.Stdout).Encode(result)
		}()
	}
}

func execute(c command, result reply) (err error) {
	ctx := context.Background()
	if c.CancelAfter != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Duration(*c.CancelAfter)*time.Millisecond)
		defer cancel()
	}
	stored, _ := clients.LoadOrStore(c.Client, &client{})
	target := stored.(*client)
	switch c.Do {
	case "configure":
		return configure(c)
	case "start":
		*target = client{}
		if target.node, err = peerster.StartNode(ctx, "n1", c.Flags...); err == nil {
			result["address"] = target.node.Address()
		}
		clear(c.Flags)
	case "connect":
		*target = client{}
		if c.Network == "" {
			target.node, err = peerster.Connect(c.Address)
		} else if target.network, err = peerster.OpenNetwork(ctx, c.Address, c.Network); err == nil {
			target.node = target.network.Node("n1")
		}
	case "env":
		variables := map[string]string{}
		for _, variable := range target.node.Env() {
			name, value, _ := strings.Cut(variable, "=")
			variables[name] = value
		}
		result["variables"] = variables
	case "connect-from-env":
		*target = client{}
		target.node, err = peerster.ConnectFromEnv()
	case "send":
		return target.send(ctx, c)
	case "watch":
		return target.watch(ctx, c)
	case "read":
		return target.readRepeatedly(c, result)
	case "unwatch":
		target.unwatch()
	case "add-peer":
		_, err = target.node.AddPeer(ctx, peerster.PeerAddress(c.Address))
	case "remove-peer":
		return target.node.RemovePeer(ctx, peerster.PeerAddress(c.Address))
	case "join":
		_, err = target.node.Join(ctx, c.Address)
	case "await-vector":
		return target.awaitVector(ctx, c)
	case "kill":
		return target.node.Kill(ctx)
	case "restart":
		return target.node.Restart(ctx)
	case "close":
		if target.network != nil {
			return target.network.Close()
		}
		return target.node.Close()
	case "resources":
		result["watches"], result["all"] = listGoroutines()
	default:
		panic("unknown command " + c.Do)
	}
	return err
}

func configure(c command) (err error) {
	if c.Directory != "" {
		err = os.Chdir(c.Directory)
	}
	for name, value := range c.Variables {
		if value == nil {
			err = errors.Join(err, os.Unsetenv(name))
		} else {
			err = errors.Join(err, os.Setenv(name, *value))
		}
	}
	return err
}

func (target *client) send(ctx context.Context, c command) (err error) {
	node := target.node
	if target.network != nil {
		node = target.network.Node(c.Node)
	}
	switch {
	case len(c.Texts) > 1:
		_, err = node.SendBatch(ctx, c.Texts)
	case c.IsBestEffort:
		_, err = node.Send(ctx, c.Texts[0], peerster.WithDestination("n1"), peerster.WithBestEffort())
	default:
		_, err = node.Send(ctx, c.Texts[0])
	}
	return err
}

func (target *client) awaitVector(ctx context.Context, c command) error {
	source, _ := clients.Load(c.Node)
	vector, err := source.(*client).node.VersionVector(ctx)
	if err != nil {
		return err
	}
	vector = maps.Clone(vector)
	runtime.GC()
	timeout, _ := time.ParseDuration(c.Timeout + "ms")
	return target.node.AwaitRumors(ctx, vector, peerster.WithTimeout(timeout))
}

func (target *client) watch(ctx context.Context, c command) error {
	var options []peerster.WatchOption
	if c.Timeout != "" {
		timeout, err := time.ParseDuration(c.Timeout + "ms")
		if err != nil { // A Duration cannot be NaN.
			timeout = -time.Nanosecond
		}
		options = append(options, peerster.WithTimeout(timeout))
	}
	if c.AdvanceTime != nil && *c.AdvanceTime {
		options = append(options, peerster.WithAdvancingTime())
	} else if c.AdvanceTime != nil {
		options = append(options, peerster.WithoutAdvancingTime())
	}
	if c.FromBeginning {
		options = append(options, peerster.FromBeginning())
	}
	if c.Kind == "members" {
		watch, err := target.node.WatchMembers(ctx, options...)
		if err == nil {
			target.read, target.unwatch = reader(watch.Next, watch.All, memberLabel), watch.Close
		}
		return err
	}
	open := target.node.Watch
	if c.Kind == "network" {
		open = target.network.Watch
	}
	watch, err := open(ctx, options...)
	if err == nil {
		target.read, target.unwatch = reader(watch.Next, watch.All, messageLabel), watch.Close
	}
	return err
}

// reader returns a function that reads one item of a watch and returns its label.
func reader[T any](next func() (T, error), all func() iter.Seq2[T, error], label func(T) string) func(bool) (string, error) {
	return func(isLoop bool) (string, error) {
		if isLoop {
			for item, err := range all() {
				return label(item), err
			}
			return "ENDED", nil
		}
		item, err := next()
		if errors.Is(err, context.Canceled) && peerster.ReasonOf(err) == "" {
			return "ENDED", nil
		}
		return label(item), err
	}
}

func messageLabel(message *pb.NodeMessage) string {
	if message.GetNode() == "n2" {
		return "peer"
	}
	if message.GetKind() == peerster.MessageReset {
		return "reset"
	}
	return strings.TrimSpace(message.GetText())
}

func memberLabel(update *pb.WatchMembersResponse) string {
	if members := update.GetSnapshot().GetMembers(); len(members) > 0 {
		return "snapshot:" + members[0].Tags["value"]
	}
	return "change:" + update.GetChange().GetMember().GetTags()["value"]
}

func (target *client) readRepeatedly(c command, result reply) (err error) {
	var timings [][2]float64
	for range c.Attempts {
		start, startCPU := time.Now(), cpuTime()
		result["item"], err = target.read(c.IsLoop)
		timing := [2]float64{time.Since(start).Seconds() * 1000, (cpuTime() - startCPU).Seconds() * 1000}
		timings = append(timings[max(0, len(timings)+1-timingCount):], timing)
		if peerster.ReasonOf(err) != peerster.ReasonTimedOut {
			break
		}
	}
	result["timings"] = timings
	return err
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// listGoroutines returns the stacks of the goroutines that run the client's own package, and of all goroutines that the
// runner has not started.
func listGoroutines() (watches, all []string) {
	buffer := make([]byte, 1<<20)
	for stack := range strings.SplitSeq(string(buffer[:runtime.Stack(buffer, true)]), "\n\n") {
		if strings.Contains(stack, "main.main") {
			continue
		}
		all = append(all, stack)
		if strings.Contains(stack, "peerster/clients/go.") {
			watches = append(watches, stack)
		}
	}
	return watches, all
}
