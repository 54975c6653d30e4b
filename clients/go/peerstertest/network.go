// This file starts networks for tests and logs diagnostics when a test fails.

package peerstertest

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peerster/peerster/clients/go"
	pb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

var (
	engineFlag = flag.String("peerster.engine", "", "engine that runs test networks: emulated, local or processes (default: the engine in the network file, or emulated)")
	seedFlag   = flag.Uint64("peerster.seed", 0, "random seed for test networks (default: the seed in the network file, $PEERSTER_DEFAULT_SEED, or a new seed for each run)")
)

// defaultSeed is shared by all networks in the process, so that one seed reproduces a test with several networks.
var defaultSeed = sync.OnceValue(func() uint64 { return uint64(rand.Uint32()) + 1 })

const (
	// maxReportedLines (per node) and maxReportedNodes limit how much node output is logged when a test fails.
	maxReportedLines, maxReportedNodes = 20, 20
	reportTimeout                      = 10 * time.Second
)

// creationTimeout is long enough to start 20 processes on a busy machine.
const creationTimeout = 2 * time.Minute

// Topology returns a request for a network with the named topology and node count. See [peerster.Topology].
func Topology(name string, nodes uint32) *pb.CreateNetworkRequest {
	return peerster.Topology(name, nodes)
}

// SelfOrganizing returns a request for a cluster whose nodes join through seeds. See [peerster.SelfOrganizing].
func SelfOrganizing(nodes uint32, seeds ...string) *pb.CreateNetworkRequest {
	return peerster.SelfOrganizing(nodes, seeds...)
}

// NetworkFile returns a request for the network that the YAML file at path describes. List any files that the network
// file refers to in referencedFiles, with paths as written in the network file. NetworkFile calls t.Fatal if it cannot
// read a file.
func NetworkFile(t testing.TB, path string, referencedFiles ...string) *pb.CreateNetworkRequest {
	t.Helper()
	files := make(map[string][]byte, len(referencedFiles))
	for _, name := range referencedFiles {
		files[name] = mustReadFile(t, filepath.Join(filepath.Dir(path), name))
	}
	return &pb.CreateNetworkRequest{Shape: &pb.CreateNetworkRequest_NetworkFile{NetworkFile: string(mustReadFile(t, path))}, Files: files}
}

func mustReadFile(t testing.TB, path string) []byte {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return content
}

// StartNetwork calls [peerster.StartNetwork] and stops the network when the test ends. It calls t.Fatal if the network
// does not start within two minutes.
//
// If the request has no engine or seed, StartNetwork fills them in from -peerster.engine and -peerster.seed. These
// flags override a network file. If the test fails, StartNetwork logs each node's last output, the missing rumors and a
// command that reproduces the run.
//
//	network := peerstertest.StartNetwork(t, peerstertest.Topology("ring", 5))
func StartNetwork(t testing.TB, request *pb.CreateNetworkRequest, flags ...string) *peerster.Network {
	t.Helper()
	applyDefaults(t, request)
	ctx, cancel := context.WithTimeout(context.Background(), creationTimeout)
	defer cancel()
	network, err := peerster.StartNetwork(ctx, request, flags...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			report(t, network)
		}
		_ = network.Close()
	})
	return network
}

func applyDefaults(t testing.TB, request *pb.CreateNetworkRequest) {
	t.Helper()
	if request.Engine == pb.NetworkEngine_NETWORK_ENGINE_UNSPECIFIED && request.Program == nil {
		engine, err := peerster.ParseEngine(*engineFlag)
		if err != nil {
			t.Fatal(err)
		}
		request.Engine = engine
	}
	if request.MaxOutputLines == 0 {
		request.MaxOutputLines = maxReportedLines
	}
	if request.Seed == nil {
		request.Seed = seedFor(request)
	}
}

// seedFor returns the seed for a request, or nil if the server takes the seed from the network file or from
// $PEERSTER_DEFAULT_SEED.
func seedFor(request *pb.CreateNetworkRequest) *uint64 {
	seed := *seedFlag
	if seed == 0 {
		_, isFile := request.Shape.(*pb.CreateNetworkRequest_NetworkFile)
		if isFile || os.Getenv("PEERSTER_DEFAULT_SEED") != "" {
			return nil
		}
		seed = defaultSeed()
	}
	return &seed
}

// report logs diagnostics for a failed test.
func report(t testing.TB, network *peerster.Network) {
	ctx, cancel := context.WithTimeout(context.Background(), reportTimeout)
	defer cancel()
	reportLines(ctx, t, network)
	if explanation, err := network.Explain(ctx); err == nil && !explanation.Converged {
		t.Logf("missing rumors:\n%s", explanation.Description)
	} else if len(explanation.GetDeliveries()) > 0 {
		t.Logf("undelivered private messages and downloads:\n%s", explanation.Description)
	}
	if output := network.ServerOutput(); output != "" {
		t.Logf("last output of the server:\n%s", output)
	}
	t.Logf("seed %d; reproduce with: %s", network.Seed(), rerunCommand(t.Name(), network.Seed()))
}

// rerunCommand returns the command that reruns a test with the same engine and seed, and with the flags that the
// test package defines itself.
func rerunCommand(test string, seed uint64) string {
	engine := ""
	if *engineFlag != "" {
		engine = " -peerster.engine=" + *engineFlag
	}
	ownFlags := ""
	flag.Visit(func(f *flag.Flag) {
		if !strings.HasPrefix(f.Name, "test.") && !strings.HasPrefix(f.Name, "peerster.") {
			ownFlags += " " + quoteForShell("-"+f.Name+"="+f.Value.String())
		}
	})
	name := strings.ReplaceAll(regexp.QuoteMeta(test), "/", "$/^")
	return fmt.Sprintf("go test -run %s%s -peerster.seed=%d%s", quoteForShell("^"+name+"$"), engine, seed, ownFlags)
}

var plainWord = regexp.MustCompile(`^[\w=./:,-]+$`)

func quoteForShell(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// reportLines logs the recent output of up to maxReportedNodes nodes, omitting routine lines such as Status packets.
func reportLines(ctx context.Context, t testing.TB, network *peerster.Network) {
	shown := 0
	for node, err := range network.NodeStatuses(ctx) {
		if shown++; err != nil || shown > maxReportedNodes {
			return
		}
		request := &pb.ListOutputLinesRequest{Network: network.Name(), Node: node.Name, Limit: maxReportedLines, Notable: true}
		if list, err := network.RPC.ListOutputLines(ctx, request); err == nil && len(list.Lines) > 0 {
			t.Logf("last output of %s:\n%s", node.Name, strings.Join(list.Lines, "\n"))
		}
	}
}

// Eventually polls condition every 10 ms until it returns true, and calls t.Fatal if the timeout expires first. The
// timeout is real time, and polling does not advance an emulated network. To wait for messages, use
// [peerster.Node.AwaitMessage] or [peerster.Network.AwaitConverged] instead.
func Eventually(t testing.TB, timeout time.Duration, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(timeout); !condition(); time.Sleep(pollInterval) {
		if time.Now().After(deadline) {
			t.Fatalf("condition not met within %v", timeout)
		}
	}
}

const pollInterval = 10 * time.Millisecond
