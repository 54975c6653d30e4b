// Runs the API transcript, a sequence of calls that is also tested with the other clients.

package peerster_test

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/peerster/peerster/clients/go"
	"github.com/peerster/peerster/clients/go/peerstertest"
	pb "github.com/peerster/peerster/clients/go/peersterv1"
	npb "github.com/peerster/peerster/clients/go/peersterv1alpha"
)

const metahash = "1804cd34f9d6cc735b70b634786f9d5a42243d0da1ecd5f1e681d718a370899e"

// content returns the content of the file that the transcript shares.
func content() []byte {
	bytes := make([]byte, 20_000)
	for i := range bytes {
		bytes[i] = byte(i % 251)
	}
	return bytes
}

// transcript runs the session that every client must pass. The step numbers match test/clients/README.md.
type transcript struct {
	*testing.T
	ctx     context.Context
	network *peerster.Network
}

func TestTranscript(t *testing.T) {
	t.Parallel()
	engines := []peerster.Engine{peerster.EngineEmulated}
	if !testing.Short() {
		engines = append(engines, peerster.EngineLocal, peerster.EngineProcesses)
	}
	for _, engine := range engines {
		t.Run(strings.ToLower(strings.TrimPrefix(engine.String(), "NETWORK_ENGINE_")), func(t *testing.T) {
			t.Parallel()
			network := peerstertest.StartNetwork(t, peerster.WithTopology("line", 5), peerster.WithEngine(engine), peerster.WithSeed(7),
				peerster.WithMaxOutputLines(2_000), peerster.WithSettings(map[string]float64{"antiEntropy": 1_000, "searchTimeout": 3_000}))
			session := transcript{T: t, ctx: testContext(t), network: network}
			session.step1Create()
			session.step2AddAPeer()
			session.steps3And4SendWatchResume()
			session.steps5And6Await()
			session.steps7To9PrivateMessage()
			session.step10Share()
			session.step11Search()
			session.step12Download()
			faultID := session.steps13And14Partition()
			session.steps15And16Explain(faultID)
			session.step17Heal(faultID)
			session.steps18To20CrashAndRestart()
			session.step21Lines()
			session.step22Errors()
			session.step23Report(engine)
			session.step24Delete()
		})
	}
}

func (t transcript) step1Create() {
	got := must(t.network.Info(t.ctx))(t.T)
	var nodes, links []string
	for _, node := range got.Nodes {
		nodes = append(nodes, node.Name+" "+node.State.String())
	}
	for _, link := range got.Links {
		links = append(links, link.A+"–"+link.B)
	}
	t.equal(strings.Join(nodes, ", "), "n1 NODE_STATE_UP, n2 NODE_STATE_UP, n3 NODE_STATE_UP, n4 NODE_STATE_UP, n5 NODE_STATE_UP")
	t.equal(strings.Join(links, ", "), "n1–n2, n2–n3, n3–n4, n4–n5")
}

func (t transcript) step2AddAPeer() {
	address := must(t.node("n5").Info(t.ctx))(t.T).GossipAddress
	added := must(t.node("n3").AddPeer(t.ctx, peerster.PeerAddress(address)))(t.T)
	t.equal([]any{added.Address, added.Configured}, []any{address, true})
	peers := must(t.node("n3").Peers(t.ctx))(t.T)
	isAdded := func(peer *pb.Peer) bool { return peer.Address == address }
	t.equal([]any{len(peers), slices.ContainsFunc(peers, isAdded)}, []any{3, true})
}

func (t transcript) steps3And4SendWatchResume() {
	proxy := startProxy(t.T, t.node("n5").Address())
	elsewhere := must(peerster.OpenNetwork(t.ctx, proxy.address(), t.network.Name()))(t.T)
	defer elsewhere.Close()
	next := t.watch(elsewhere.Node("n5"))
	sent := t.send("n1", "hello")
	t.equal(sent.Origin, "n1")
	t.equal(sent.Id, 1)
	t.await("n5", peerster.VersionVector{"n1": 1})
	t.equal(next(), "n1 1 hello")
	proxy.disconnect()
	t.equal(t.send("n1", "while cut").Id, 2)
	t.await("n5", peerster.VersionVector{"n1": 2})
	t.equal(next(), "n1 2 while cut")
}

func (t transcript) steps5And6Await() {
	t.equal(t.send("n5", "hello back").Id, 1)
	t.converge(peerster.VersionVector{"n1": 2, "n5": 1})
	t.equal(must(t.node("n1").VersionVector(t.ctx))(t.T), peerster.VersionVector{"n1": 2, "n5": 1})
	timeout := t.expectReason(t.node("n1").AwaitRumors(t.ctx, peerster.VersionVector{"n9": 1}, peerster.WithTimeout(100*time.Millisecond)), "TIMED_OUT")
	t.equal(timeout.Metadata["missingOriginCount"], "1")
}

func (t transcript) steps7To9PrivateMessage() {
	peers, routes := must(t.node("n1").Peers(t.ctx))(t.T), must(t.node("n1").Routes(t.ctx))(t.T)
	t.equal([]int{len(peers), len(routes)}, []int{1, 1})
	t.equal([]string{routes[0].Destination, routes[0].NextHop}, []string{"n5", peers[0].Address})
	next := t.watch(t.node("n5"), peerster.WithFilter(&pb.MessageFilter{Kind: pb.MessageKind_MESSAGE_KIND_PRIVATE}))
	t.equal(must(t.node("n1").Send(t.ctx, "for you alone", peerster.WithDestination("n5")))(t.T).Id, 0)
	must(t.network.Advance(t.ctx, 100*time.Millisecond))(t.T)
	t.equal(next(), "n1 0 for you alone")
	t.equal(t.texts("n5", &pb.MessageFilter{Conversation: "n1"}), []string{"for you alone"})
	t.equal(len(t.texts("n3", &pb.MessageFilter{Kind: pb.MessageKind_MESSAGE_KIND_PRIVATE})), 0)
	_, err := t.node("n1").Send(t.ctx, "undeliverable", peerster.WithDestination("n9"))
	t.expectReason(err, "NO_ROUTE")
}

func (t transcript) step10Share() {
	file := must(t.node("n5").Share(t.ctx, "notes.txt", bytes.NewReader(content())))(t.T)
	t.equal([]any{file.Name, file.SizeBytes, file.ChunkCount, file.StoredChunkCount}, []any{"notes.txt", 20_000, 3, 3})
	t.equal(file.Metahash, metahash)
	files := must(t.node("n5").Files(t.ctx))(t.T)
	t.equal([]any{len(files), files[0].Metahash}, []any{1, metahash})
}

func (t transcript) step11Search() {
	search := must(t.node("n1").Search(t.ctx, 16, "notes"))(t.T)
	var matches []string
	for match, err := range search.Matches() {
		check(t.T, err)
		matches = append(matches, fmt.Sprint(match.FileName, " ", match.Node, " ", match.Metahash, " ", match.Chunks, " of ", match.ChunkCount))
	}
	t.equal(matches, []string{"notes.txt n5 " + metahash + " [1 2 3] of 3"})
	t.equal([]any{search.Ended().Reason, search.Ended().FullMatchCount}, []any{pb.SearchEndReason_SEARCH_END_REASON_EXHAUSTED, 1})
}

func (t transcript) step12Download() {
	download := must(t.node("n1").Download(t.ctx, metahash, "copy.txt"))(t.T)
	file := must(download.Wait())(t.T)
	t.equal([]any{file.Name, file.SizeBytes, file.StoredChunkCount}, []any{"copy.txt", 20_000, 3})
	var read bytes.Buffer
	check(t.T, t.node("n1").ReadFile(t.ctx, metahash, &read))
	t.equal(bytes.Equal(read.Bytes(), content()), true)
	files := must(t.node("n1").Files(t.ctx))(t.T)
	t.equal([]any{len(files), files[0].Name}, []any{1, "copy.txt"})
}

func (t transcript) steps13And14Partition() string {
	faultID := must(t.network.Partition(t.ctx, []string{"n1..n2"}))(t.T)
	faults := must(t.network.Info(t.ctx))(t.T).Faults
	t.equal([]any{len(faults), faults[0].Id}, []any{1, faultID})
	t.equal(t.send("n1", "left").Id, 3)
	t.equal(t.send("n5", "right").Id, 2)
	t.await("n2", peerster.VersionVector{"n1": 3})
	t.await("n3", peerster.VersionVector{"n5": 2})
	t.await("n4", peerster.VersionVector{"n5": 2})
	must(t.network.Advance(t.ctx, 500*time.Millisecond))(t.T)
	t.equal(must(t.node("n3").VersionVector(t.ctx))(t.T), peerster.VersionVector{"n1": 2, "n5": 2})
	return faultID
}

func (t transcript) steps15And16Explain(faultID string) {
	rumor := must(t.network.Explain(t.ctx, peerster.ForRumor("n1", 3, "n5")))(t.T)
	t.equal([]any{rumor.Converged, len(rumor.Missing)}, []any{false, 1})
	missing := rumor.Missing[0]
	slices.Sort(missing.Replicas)
	t.equal([]any{missing.Node, missing.Origin, missing.FirstId, missing.LastId, missing.Replicas}, []any{"n5", "n1", 3, 3, []string{"n1", "n2"}})
	isPartition := func(each *npb.Obstacle) bool {
		return each.Kind == npb.ObstacleKind_OBSTACLE_KIND_LINK_FAILURE && each.FaultId == faultID
	}
	t.equal(slices.ContainsFunc(missing.Obstacles, isPartition), true)
	whole := must(t.network.Explain(t.ctx))(t.T)
	t.equal([]any{whole.Converged, whole.MissingRangeCount}, []any{false, 5})
}

func (t transcript) step17Heal(faultID string) {
	check(t.T, t.network.Heal(t.ctx, faultID))
	t.equal(len(must(t.network.Info(t.ctx))(t.T).Faults), 0)
	t.converge(peerster.VersionVector{"n1": 3, "n5": 2})
	t.equal(must(t.network.Explain(t.ctx))(t.T).Converged, true)
}

func (t transcript) steps18To20CrashAndRestart() {
	next := t.watch(t.node("n4"), peerster.FromBeginning())
	got := []string{next(), next(), next(), next(), next()}
	slices.Sort(got)
	t.equal(got, []string{"n1 1 hello", "n1 2 while cut", "n1 3 left", "n5 1 hello back", "n5 2 right"})
	check(t.T, t.network.Kill(t.ctx, "n4"))
	_, err := t.node("n4").Info(t.ctx)
	t.expectReason(err, "CLOSED")
	for node, err := range t.network.NodeStatuses(t.ctx) {
		check(t.T, err)
		t.equal([]any{node.Name, node.State == npb.NodeState_NODE_STATE_DOWN}, []any{node.Name, node.Name == "n4"})
	}
	t.equal(t.send("n1", "without n4").Id, 4)
	t.await("n5", peerster.VersionVector{"n1": 4})
	check(t.T, t.network.Restart(t.ctx, "n4"))
	t.await("n4", peerster.VersionVector{"n1": 4, "n5": 2})
	t.equal(next(), " 0 ")             // The reset entry has no origin, ID or text.
	t.equal(next(), "n1 4 without n4") // The watch does not repeat the other rumors.
	t.equal(len(t.texts("n4", &pb.MessageFilter{Kind: pb.MessageKind_MESSAGE_KIND_RUMOR})), 6)
	t.converge(peerster.VersionVector{"n1": 4, "n5": 2})
}

func (t transcript) step21Lines() {
	lines := must(t.network.Output(t.ctx, "n5", 0))(t.T)
	isPrivate := func(line string) bool {
		return strings.HasPrefix(line, "PRIVATE origin n1 hop-limit ") && strings.HasSuffix(line, " contents for you alone")
	}
	t.equal([]bool{slices.Contains(lines, "CLIENT MESSAGE hello back"), slices.ContainsFunc(lines, isPrivate)}, []bool{true, true})
	t.equal(len(must(t.network.Output(t.ctx, "n5", 2))(t.T)), 2)
}

func (t transcript) step22Errors() {
	_, err := t.node("n9").Info(t.ctx)
	t.expectReason(err, "UNKNOWN_NODE")
	_, err = t.node("n1").Send(t.ctx, strings.Repeat("x", 8_193))
	t.equal(t.expectReason(err, "TEXT_TOO_LONG").Metadata["limit"], "8192")
}

func (t transcript) step23Report(engine peerster.Engine) {
	report := must(t.network.Report(t.ctx))(t.T).Report
	t.equal([]any{report.RumorCount, report.UpNodeCount, report.Engine, report.Seed}, []any{6, 5, engine, 7})
}

func (t transcript) step24Delete() {
	check(t.T, t.network.Delete(t.ctx))
	_, err := t.network.Info(t.ctx)
	t.expectReason(err, "UNKNOWN_NETWORK")
}

func (t transcript) node(name string) *peerster.Node { return t.network.Node(name) }

func (t transcript) send(node, text string) *pb.SendMessageResponse {
	t.Helper()
	return must(t.node(node).Send(t.ctx, text))(t.T)
}

func (t transcript) await(node string, vector peerster.VersionVector) {
	t.Helper()
	check(t.T, t.node(node).AwaitRumors(t.ctx, vector))
}

// converge waits for convergence and checks the resulting version vector.
func (t transcript) converge(vector peerster.VersionVector) {
	t.Helper()
	check(t.T, t.network.AwaitConverged(t.ctx))
	t.equal(must(t.node("n2").VersionVector(t.ctx))(t.T), vector)
}

// watch starts a watch and returns a function that reads and formats the next message.
func (t transcript) watch(node *peerster.Node, options ...peerster.WatchOption) func() string {
	t.Helper()
	watch := must(node.Watch(t.ctx, options...))(t.T)
	t.Cleanup(watch.Close)
	return func() string {
		t.Helper()
		message, err := watch.Next()
		check(t.T, err)
		return fmt.Sprint(message.GetOrigin(), " ", message.GetId(), " ", message.GetText())
	}
}

func (t transcript) texts(node string, filter *pb.MessageFilter) []string {
	var texts []string
	for message, err := range t.node(node).Messages(t.ctx, filter) {
		check(t.T, err)
		texts = append(texts, message.GetText())
	}
	return texts
}

// expectReason checks that err has the given reason and returns it as an *Error.
func (t transcript) expectReason(err error, reason string) *peerster.Error {
	t.Helper()
	e, _ := err.(*peerster.Error)
	if e == nil || e.Reason != reason {
		t.Fatalf("got %v; want %s", err, reason)
	}
	return e
}

// equal compares the printed forms of two values, so numbers of different types can be equal.
func (t transcript) equal(got, want any) {
	t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Fatalf("got %v; want %v", got, want)
	}
}
