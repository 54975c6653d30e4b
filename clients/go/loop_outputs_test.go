// Tests the best-effort sends and log lines of handlers, which travel with the loop's next request.

package peerster_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/peerster/peerster/clients/go"
	npb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

func readTrace(t *testing.T, network *peerster.Network) string {
	request := &npb.GetFailureReportRequest{Network: network.Name(), Format: npb.FailureReportFormat_FAILURE_REPORT_FORMAT_TRACE}
	return must(network.RPC.GetFailureReport(testContext(t), request))(t).Text
}

func TestHandlerWaitsOnWatchForBestEffortMessage(t *testing.T) {
	t.Parallel()
	ctx, network := testContext(t), createNetwork(t, peerster.WithTopology("line", 2))
	must(network.Node("n1").Send(ctx, "find a route", peerster.WithDestination("n2")))(t)
	watch := must(network.Node("n2").Watch(ctx, peerster.FromBeginning()))(t)
	defer watch.Close()
	must(watch.Next())(t)
	var received string
	startWith(t, newLoop(t, network), func(app *peerster.Application) {
		must(app.Node().Send(ctx, "beat", peerster.WithDestination("n2"), peerster.WithBestEffort()))(t)
		received = must(watch.Next())(t).GetText()
	}, "n1")
	expectEqual(t, received, "beat")
}

func TestInvalidBestEffortSendFailsInHandler(t *testing.T) {
	t.Parallel()
	ctx, loop := testContext(t), newLoop(t, createNetwork(t, peerster.WithTopology("line", 3), peerster.WithCourse()))
	startWith(t, loop, func(app *peerster.Application) {
		send := func(payload string, options ...peerster.SendOption) error {
			_, err := app.Node().Send(ctx, payload, append(options, peerster.WithDestination("n2"), peerster.WithBestEffort())...)
			return err
		}
		for range 2 {
			check(t, send("valid"))
			expectFailure(t, send(""), "INVALID_TEXT")
			expectFailure(t, send(strings.Repeat("a", 8193)), "TEXT_TOO_LONG")
			expectFailure(t, send("a", peerster.AsBinary()), "INVALID_STATE")
			expectFailure(t, send("a", peerster.WithRequestID("r")), "INVALID_REQUEST")
		}
	}, "n1")
}

func TestTraceHasOutputsBeforeConditionReadsItAndAfterPanic(t *testing.T) {
	t.Parallel()
	ctx, network, loop := createLoop(t)
	start := loop.Time()
	startWith(t, loop, func(app *peerster.Application) {
		app.CallLater(250*time.Millisecond, func(context.Context) error {
			app.Logger().With("term", 3).Debug("tick", "role", "new leader")
			return nil
		})
		app.CallLater(time.Second, func(context.Context) error {
			for range 700 { // More than one gRPC message can hold.
				app.Logger().Info(strings.Repeat("\xffa", 5000))
			}
			app.Logger().Error("last words")
			panic("deliberate failure")
		})
	}, "n1")
	check(t, loop.RunUntil(ctx, time.Minute, func(context.Context) (bool, error) {
		return strings.Contains(readTrace(t, network), `tick term=3 role="new leader"`), nil
	}))
	expectEqual(t, loop.Time().Sub(start), 250*time.Millisecond)
	expectFailure(t, loop.RunFor(ctx, time.Second), "deliberate failure")
	expectEqual(t, strings.Contains(readTrace(t, network), "last words"), true)
	expectEqual(t, strings.Contains(readTrace(t, network), "panic: deliberate failure\n"), true)
}
