// Tests that every kind of invalid or failing input causes an error that names it, and that nothing is published.

package peerster_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/peerster/peerster/clients/go"
	pb "github.com/peerster/peerster/clients/go/peersterv1"
)

var errUser = errors.New("the user's own error")

// firstError returns the first error of an iterator.
func firstError[T any](items func(func(T, error) bool)) error {
	for _, err := range items {
		if err != nil {
			return err
		}
	}
	return nil
}

func expectNothingPublished(t *testing.T, node *peerster.Node) {
	t.Helper()
	expectEqual(t, len(must(node.VersionVector(testContext(t)))(t)), 0)
	expectEqual(t, len(must(node.Files(testContext(t)))(t)), 0)
}

func TestInvalidValuesAreRefusedByName(t *testing.T) {
	t.Parallel()
	ctx, network := testContext(t), createCluster(t)
	node, loop := network.Node("n1"), newLoop(t, network)
	const badText, quoted = "a\xff", `"a\xff"`
	negative, nan := peerster.WithTimeout(-time.Second), math.NaN()
	directory := t.TempDir()
	file, missing := filepath.Join(directory, "file"), filepath.Join(directory, "missing")
	check(t, os.WriteFile(file, []byte(badText), 0o600))
	open := func(option peerster.NetworkOption) error {
		return errorOf(peerster.OpenNetwork(ctx, network.Address(), "", option))
	}
	start := func(context.Context, *peerster.Application) (int, error) { return 0, nil }
	isFalse := func(context.Context) (bool, error) { return false, nil }
	sendInHandler := runInHandler(func(ctx context.Context) error { return errorOf(node.Send(ctx, "x", peerster.WithRequestID(badText))) })
	type row struct {
		err  error
		want string
	}
	rows := map[string]row{
		"watch timeout":        {errorOf(node.Watch(ctx, negative)), "-1s for WithTimeout"},
		"member watch timeout": {errorOf(node.WatchMembers(ctx, negative)), "-1s for WithTimeout"},
		"send timeout":         {errorOf(node.Send(ctx, "x", negative)), "timeout must not be negative"},
		"batch timeout":        {errorOf(node.SendBatch(ctx, []string{"x"}, negative)), "timeout must not be negative"},
		"rumor timeout":        {node.AwaitRumors(ctx, peerster.VersionVector{"n2": 1}, negative), "timeout must not be negative"},
		"convergence timeout":  {network.AwaitConverged(ctx, negative), "timeout must not be negative"},
		"event timeout":        {network.RunUntil(ctx, negative), "timeout must not be negative"},
		"advance":              {errorOf(network.Advance(ctx, -time.Second)), "duration must not be negative"},
		"random faults":        {network.InjectRandomFaults(ctx, -time.Second), "duration"},
		"fault duration":       {errorOf(network.AddFaults(ctx, peerster.WithDuration(-time.Second, peerster.Loss(1)))), "duration"},
		"fault delay":          {errorOf(network.AddFaults(ctx, peerster.Delay(-time.Second))), "delay"},
		"link delay":           {open(peerster.WithDelay(-time.Second)), "delay"},
		"clock skew":           {errorOf(peerster.NewEventLoop(ctx, network, peerster.WithClockSkew(-time.Second))), "clock_skew"},
		"run duration":         {loop.RunFor(ctx, -time.Second), "-1s for RunFor"},
		"run timeout":          {loop.RunUntil(ctx, -time.Second, isFalse), "-1s for RunUntil"},

		"fault probability": {errorOf(network.AddFaults(ctx, peerster.Loss(nan))), "loss"},
		"burst probability": {errorOf(network.AddFaults(ctx, peerster.BurstLoss(nan, 1))), "good"},
		"link loss":         {open(peerster.WithLoss(nan)), "loss"},
		"setting":           {open(peerster.WithSettings(map[string]float64{"antiEntropy": nan})), "antiEntropy"},
		"speed":             {network.SetSpeed(ctx, math.Inf(1)), "speed"},
		"seed":              {open(peerster.WithSeed(math.MaxUint64)), "seed"},
		"zero Fault":        {errorOf(network.AddFaults(ctx, peerster.Fault{})), "fault"},

		"payload":          {errorOf(node.Send(ctx, badText)), "the payload is not valid UTF-8"},
		"batch payload":    {errorOf(node.SendBatch(ctx, []string{"x", badText})), "payloads[1] is not valid UTF-8"},
		"topic":            {errorOf(node.Send(ctx, "x", peerster.WithTopic(badText))), "topic " + quoted},
		"call in handler":  {errorOf(sendInHandler(ctx, network)), "request_id " + quoted},
		"tag key":          {errorOf(node.UpdateTags(ctx, map[string]string{badText: "x"})), quoted},
		"tag value":        {errorOf(node.UpdateTags(ctx, map[string]string{"x": badText})), quoted},
		"filter":           {errorOf(node.Watch(ctx, peerster.WithFilter(&pb.MessageFilter{Origin: badText}))), "filter.origin " + quoted},
		"file name":        {errorOf(node.Share(ctx, badText, strings.NewReader("x"))), "name " + quoted},
		"file path":        {errorOf(node.SharePath(ctx, badText)), "path " + quoted},
		"keyword":          {errorOf(node.Search(ctx, 0, badText)), "keywords[0] " + quoted},
		"node selection":   {network.Kill(ctx, badText), quoted},
		"application node": {errorOf(peerster.StartApplication(ctx, loop, start, badText)), quoted},
		"node name":        {errorOf(peerster.StartNode(ctx, badText)), `"--name=a\xff"`},
		"flag":             {errorOf(peerster.StartNode(ctx, "alice", "--tag=a=\x00")), `"--tag=a=\x00"`},
		"token":            {errorOf(peerster.Connect(network.Address(), peerster.WithToken("secret\n"))), "token"},
		"address":          {errorOf(peerster.Connect("")), "address"},

		"nil reader":  {errorOf(node.Share(ctx, "name", nil)), "reader"},
		"nil writer":  {node.ReadFile(ctx, strings.Repeat("ab", 32), nil), "writer"},
		"nil message": {node.AwaitMessage(ctx, nil), "message"},

		"missing directory":     {errorOf(peerster.StartNetwork(ctx, peerster.WithDirectory(missing))), "directory " + missing},
		"file as directory":     {errorOf(peerster.StartNetwork(ctx, peerster.WithDirectory(file))), "directory " + file},
		"missing network file":  {open(peerster.WithFile(missing)), missing},
		"missing included file": {open(peerster.WithFile(file, "missing")), missing},
		"binary network file":   {open(peerster.WithFile(file)), "network_file " + quoted},
		"missing certificates":  {errorOf(peerster.Connect(network.Address(), peerster.WithTLS(missing))), missing},
		"file as data":          {errorOf(peerster.StartNode(ctx, "alice", "--data="+file)), file},
	}
	if huge := math.MaxInt>>30 + 1<<30; huge > math.MaxInt32 { // A conversion to 32 bits would drop the high bits.
		rows["node count"] = row{open(peerster.WithNodes(huge)), fmt.Sprint("node count ", huge)}
		rows["event count"] = row{network.RunUntil(ctx, peerster.WithCount(huge)), fmt.Sprint("event count ", huge)}
	}
	for name, row := range rows {
		var e *peerster.Error
		if !errors.As(row.err, &e) || !strings.Contains(e.Message, row.want) || e.Reason == "" {
			t.Errorf("%s: got %v, want an error with a reason and %q", name, row.err, row.want)
		}
		if strings.HasPrefix(name, "missing") && !errors.Is(row.err, fs.ErrNotExist) {
			t.Errorf("%s: %v does not match fs.ErrNotExist", name, row.err)
		}
	}
	expectNothingPublished(t, node)
	check(t, loop.RunFor(ctx, time.Second))
}

func TestLongestTimeoutWaits(t *testing.T) {
	t.Parallel()
	longest := peerster.WithTimeout(math.MaxInt64)
	for _, engine := range []peerster.Engine{peerster.EngineEmulated, peerster.EngineLocal} {
		ctx, network := testContext(t), createNetwork(t, peerster.WithEngine(engine), peerster.WithDelay(20*time.Millisecond))
		n1, n3 := network.Node("n1"), network.Node("n3")
		watch := must(n3.Watch(ctx, longest))(t)
		must(n1.Send(ctx, "watched", longest, peerster.WithMinReplicas(2)))(t)
		expectEqual(t, must(watch.Next())(t).GetText(), "watched")
		check(t, n3.AwaitMessage(ctx, must(n1.Send(ctx, "awaited"))(t), longest))
		must(n1.Send(ctx, "converged"))(t)
		check(t, network.AwaitConverged(ctx, longest))
	}
}

func TestFailingReaderSharesNothing(t *testing.T) {
	t.Parallel()
	ctx, node := testContext(t), createNode(t)
	for _, failure := range []error{errUser, io.ErrUnexpectedEOF, fmt.Errorf("the connection broke: %w", io.EOF)} {
		// The content exceeds the flow control window, so the node has received a part when the reader fails.
		content := io.MultiReader(io.LimitReader(infiniteReader{}, 5<<20), iotest.ErrReader(failure))
		if _, err := node.Share(ctx, "half", content); !errors.Is(err, failure) {
			t.Errorf("got %v, want %v", err, failure)
		}
	}
	expectNothingPublished(t, node)
}

func TestFailingWriterEndsReadFile(t *testing.T) {
	t.Parallel()
	ctx, node := testContext(t), createNode(t)
	reader, writer := io.Pipe()
	check(t, reader.CloseWithError(errUser))
	file := must(node.Share(ctx, "name", strings.NewReader("content")))(t)
	expectEqual(t, node.ReadFile(ctx, file.Metahash, writer), errUser)
}

func TestFailedDownloadRepeatsItsError(t *testing.T) {
	t.Parallel()
	ctx, network := testContext(t), createNetwork(t, peerster.WithTopology("line", 2))
	node, metahash := network.Node("n1"), strings.Repeat("ab", 32)
	check(t, network.SetSpeed(ctx, 0.001)) // Without a speed, the download would end before it could be canceled.
	download := must(node.Download(ctx, metahash, "copy", "n2"))(t)
	check(t, node.CancelDownload(ctx, metahash))
	for range 2 {
		expectFailure(t, errorOf(download.Wait()), "DOWNLOAD_CANCELED")
	}
}

func TestDownloadReportsThatItsLoopWasLeft(t *testing.T) {
	t.Parallel()
	ctx, network := testContext(t), createNetwork(t, peerster.WithEngine(peerster.EngineLocal), peerster.WithTopology("line", 2))
	download := must(network.Node("n1").Download(ctx, strings.Repeat("ab", 32), "copy", "n2"))(t)
	for range download.Progress() {
		break
	}
	expectFailure(t, errorOf(download.Wait()), "", "leaving an earlier loop")
}

func TestEndedContextIsTheCauseOfEveryError(t *testing.T) {
	t.Parallel()
	network := createNetwork(t, peerster.WithEngine(peerster.EngineLocal), peerster.WithTopology("line", 2), peerster.WithMembership())
	node, loop := network.Node("n1"), newLoop(t, network)
	process := must(peerster.StartNode(testContext(t), "alice"))(t)
	defer process.Close()
	// These calls last until their context ends.
	waits := map[string]func(context.Context) error{
		"Advance": func(ctx context.Context) error { return errorOf(network.Advance(ctx, time.Hour)) },
		"RunFor":  func(ctx context.Context) error { return loop.RunFor(ctx, time.Hour) },
		"Next": func(ctx context.Context) error {
			watch, err := node.Watch(ctx)
			if err != nil {
				return err
			}
			return errorOf(watch.Next())
		},
		"Events": func(ctx context.Context) error {
			events, err := network.Events(ctx)
			if err != nil {
				return err
			}
			return firstError(events)
		},
		"Share": func(ctx context.Context) error {
			reader, writer := io.Pipe()
			context.AfterFunc(ctx, func() { _ = writer.Close() })
			return errorOf(node.Share(ctx, "half", io.MultiReader(strings.NewReader("the first half"), reader)))
		},
	}
	calls := map[string]func(context.Context) error{
		"StartNode":    func(ctx context.Context) error { return errorOf(peerster.StartNode(ctx, "bob")) },
		"StartNetwork": func(ctx context.Context) error { return errorOf(peerster.StartNetwork(ctx)) },
		"OpenNetwork": func(ctx context.Context) error {
			return errorOf(peerster.OpenNetwork(ctx, network.Address(), network.Name()))
		},
		"NewEventLoop": func(ctx context.Context) error { return errorOf(peerster.NewEventLoop(ctx, network)) },
		"Send":         func(ctx context.Context) error { return errorOf(node.Send(ctx, "x")) },
		"Messages":     func(ctx context.Context) error { return firstError(node.Messages(ctx, nil)) },
		"WatchMembers": func(ctx context.Context) error { return errorOf(node.WatchMembers(ctx)) },
		"AddPeer":      func(ctx context.Context) error { return errorOf(process.AddPeer(ctx, node)) },
		"Kill":         process.Kill,
		"Restart":      func(ctx context.Context) error { return process.Restart(ctx) },
	}
	expectCause := func(name string, ctx context.Context, call func(context.Context) error) {
		if err := call(ctx); !errors.Is(err, ctx.Err()) || !errors.Is(err, errUser) || !errors.As(err, new(*peerster.Error)) {
			t.Errorf("%s: got %v, want an error that matches %q and its cause", name, err, ctx.Err())
		}
	}
	canceled, cancel := context.WithCancelCause(context.Background())
	cancel(errUser)
	expired, stop := context.WithTimeoutCause(context.Background(), 0, errUser)
	defer stop()
	for _, group := range []map[string]func(context.Context) error{calls, waits} {
		for name, call := range group {
			expectCause(name+" after a cancellation", canceled, call)
			expectCause(name+" after the deadline", expired, call)
		}
	}
	for name, wait := range waits {
		ctx, cancel := context.WithCancelCause(context.Background())
		time.AfterFunc(50*time.Millisecond, func() { cancel(errUser) })
		expectCause(name+" during a cancellation", ctx, wait)
	}
	expectNothingPublished(t, node)
	must(process.Info(testContext(t)))(t)
}
