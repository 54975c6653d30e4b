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
	engineFlag = flag.String("peerster.engine", "", "where the nodes of networks live: emulated, local or processes (default emulated, or as a network file says)")
	seedFlag   = flag.Uint64("peerster.seed", 0, "of everything left to chance (default a new one for each run, or as a network file says)")
)

// newSeed is that of a run without a seed of its own, so that one number plays a test of several networks again.
var newSeed = sync.OnceValue(func() uint64 { return uint64(rand.Uint32()) + 1 })

const (
	// toldLines and toldNodes are how much a failing test tells.
	toldLines, toldNodes = 20, 20
	reportTimeout        = 5 * time.Second
)

// creationTimeout: twenty processes on a busy machine take their time.
const creationTimeout = 2 * time.Minute

// Topology asks for a named graph, such as line, ring or regular:4; `peerster network up --help` lists them.
func Topology(name string, nodes uint32) *pb.CreateNetworkRequest {
	return peerster.Topology(name, nodes)
}

// File asks for the network of a network file. What other files it names is to be said, by their paths there.
func File(t testing.TB, path string, named ...string) *pb.CreateNetworkRequest {
	t.Helper()
	files := make(map[string][]byte, len(named))
	for _, name := range named {
		files[name] = read(t, filepath.Join(filepath.Dir(path), name))
	}
	return &pb.CreateNetworkRequest{Shape: &pb.CreateNetworkRequest_NetworkFile{NetworkFile: string(read(t, path))}, Files: files}
}

func read(t testing.TB, path string) []byte {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return content
}

// StartNetwork starts a server with one network. What the request leaves open is as the flags -peerster.engine and -peerster.seed say. They
// outrank a network file; without them its own engine and seed hold.
// A test that fails logs what has not converged, the seed, and the last lines of each node. More flags are those of peerster.StartNetwork.
func StartNetwork(t testing.TB, request *pb.CreateNetworkRequest, flags ...string) *peerster.Network {
	t.Helper()
	complete(t, request)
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

func complete(t testing.TB, request *pb.CreateNetworkRequest) {
	t.Helper()
	if request.Engine == pb.NetworkEngine_NETWORK_ENGINE_UNSPECIFIED && request.Program == nil {
		engine, err := peerster.Engine(*engineFlag)
		if err != nil {
			t.Fatal(err)
		}
		request.Engine = engine
	}
	if request.MaxOutputLines == 0 {
		request.MaxOutputLines = toldLines
	}
	if request.Seed == nil {
		request.Seed = seedFor(request)
	}
}

// seedFor returns nil where the network file says.
func seedFor(request *pb.CreateNetworkRequest) *uint64 {
	seed := *seedFlag
	if seed == 0 {
		if _, isFile := request.Shape.(*pb.CreateNetworkRequest_NetworkFile); isFile {
			return nil
		}
		seed = newSeed()
	}
	return &seed
}

// report says what a person wants to know of a network in which a test failed.
func report(t testing.TB, network *peerster.Network) {
	ctx, cancel := context.WithTimeout(context.Background(), reportTimeout)
	defer cancel()
	reportLines(ctx, t, network)
	if explanation, err := network.Explain(ctx); err == nil && !explanation.Converged {
		t.Logf("what is missing:\n%s", explanation.Description)
	}
	if said := network.Said(); said != "" {
		t.Logf("the server said last:\n%s", said)
	}
	t.Logf("seed %d; again with: %s", network.Seed(), again(t.Name(), network.Seed()))
}

// again is the command that plays a test again.
func again(test string, seed uint64) string {
	engine := ""
	if *engineFlag != "" {
		engine = " -peerster.engine=" + *engineFlag
	}
	name := strings.ReplaceAll(regexp.QuoteMeta(test), "/", "$/^")
	return fmt.Sprintf("go test -run '^%s$'%s -peerster.seed=%d", name, engine, seed)
}

// reportLines shows what happened last at the first nodes. Their Statuses would hide it.
func reportLines(ctx context.Context, t testing.TB, network *peerster.Network) {
	shown := 0
	for node, err := range network.States(ctx) {
		if shown++; err != nil || shown > toldNodes {
			return
		}
		request := &pb.ListOutputLinesRequest{Network: network.Name(), Node: node.Name, Limit: toldLines, Notable: true}
		if list, err := network.RPC.ListOutputLines(ctx, request); err == nil && len(list.Lines) > 0 {
			t.Logf("%s printed last:\n%s", node.Name, strings.Join(list.Lines, "\n"))
		}
	}
}

// Eventually asks a fact again and again until it holds, and fails the test if it does not within the timeout. What a call can await needs
// none of this: AwaitRumors and AwaitConverged return as soon as they can.
func Eventually(t testing.TB, timeout time.Duration, fact func() bool) {
	t.Helper()
	for deadline := time.Now().Add(timeout); !fact(); time.Sleep(askAgain) {
		if time.Now().After(deadline) {
			t.Fatalf("it does not hold after %v", timeout)
		}
	}
}

const askAgain = 10 * time.Millisecond
