// Package raftkv is a key-value store on etcd's raft, with bugs that can be switched on. This file is the application.
package raftkv

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"log/slog"
	"math/rand/v2"
	"strings"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

const ms = time.Millisecond

// Env is all that the application needs from the machine on which it runs.
type Env interface {
	Name() string
	Rand() *rand.Rand
	After(delay time.Duration, run func())
	Send(to, text string)
	Logger() *slog.Logger
}

// Receiver handles one message.
type Receiver func(from, text string)

// Op appends to a key, or reads the key if Append is empty.
type Op struct {
	Client      string
	Seq         int
	Key, Append string
}

type reply struct {
	Seq           int
	Value, Leader string
}

type server struct {
	Env
	bug            string
	disk           *Disk
	observer       *Observer
	node           *raft.RawNode
	memory         *raft.MemoryStorage
	values         map[string]string
	applied        map[string]int
	ticksUntilVote int
	saving         bool
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func encode(kind string, value any) string { return kind + " " + string(must(json.Marshal(value))) }

func startServer(s *server) Receiver {
	s.memory, s.values, s.applied = raft.NewMemoryStorage(), map[string]string{}, map[string]int{}
	first := uint64(1)
	voters := &raftpb.ConfState{Voters: []uint64{1, 2, 3}}
	check(s.memory.ApplySnapshot(&raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{Index: &first, Term: &first, ConfState: voters}}))
	state := &raftpb.HardState{Term: &first, Commit: &first}
	for _, record := range s.disk.Records {
		check(s.memory.Append(record.Entries))
		if !raft.IsEmptyHardState(record.State) && s.bug != "hardstate" {
			state = proto.CloneOf(record.State)
		}
	}
	if s.bug == "vote" {
		state.Vote = nil
	}
	check(s.memory.SetHardState(state))
	// The library draws its election timeouts from crypto/rand, which no seed controls, so tick starts the elections.
	config := &raft.Config{ID: uint64(s.Name()[1] - '0'), ElectionTick: 1 << 30, HeartbeatTick: 1, Storage: s.memory,
		MaxSizePerMsg: 4096, MaxInflightMsgs: 16, Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}}
	s.node = must(raft.NewRawNode(config))
	s.postponeVote()
	s.After(time.Duration(s.Rand().IntN(100))*ms, s.tick)
	return s.receive
}

func (s *server) postponeVote()  { s.ticksUntilVote = 5 + s.Rand().IntN(5) }
func (s *server) isLeader() bool { return s.node.BasicStatus().RaftState == raft.StateLeader }

func (s *server) tick() {
	s.After(100*ms, s.tick)
	s.node.Tick()
	if s.ticksUntilVote--; s.ticksUntilVote <= 0 {
		s.postponeVote()
		_ = s.node.Campaign() // A leader ignores this.
	}
	s.advance()
}

func (s *server) receive(from, text string) {
	if body, isRequest := strings.CutPrefix(text, "request "); isRequest {
		var op Op
		check(json.Unmarshal([]byte(body), &op))
		switch leader := s.node.BasicStatus().Lead; {
		case s.isLeader() && op.Append == "" && s.bug == "stale-read":
			s.Send(from, encode("reply", reply{Seq: op.Seq, Value: s.values[op.Key]}))
		case s.isLeader():
			_ = s.node.Propose([]byte(body))
		case leader != 0:
			s.Send(from, encode("reply", reply{Seq: op.Seq, Leader: fmt.Sprint("n", leader)}))
		}
	} else {
		message := &raftpb.Message{}
		check(proto.Unmarshal(must(base64.StdEncoding.DecodeString(text[strings.LastIndex(text, " ")+1:])), message))
		_ = s.node.Step(message)
		if status := s.node.BasicStatus(); status.Lead == message.GetFrom() || message.GetType() == raftpb.MsgVote && status.GetVote() == message.GetFrom() {
			s.postponeVote()
		}
	}
	s.advance()
}

func (s *server) advance() {
	if s.saving || !s.node.HasReady() {
		return
	}
	if s.isLeader() {
		s.observer.Agree(fmt.Sprint("the leader of term ", s.node.BasicStatus().GetTerm()), s.Name())
	}
	ready := s.node.Ready()
	s.saving = true
	if ready.SoftState != nil {
		s.Logger().Info(ready.RaftState.String(), "term", s.node.BasicStatus().GetTerm())
	}
	if s.bug == "early-reply" {
		s.transmit(ready.Messages)
	}
	s.disk.Write(s, Record{ready.HardState, ready.Entries}, ready.MustSync, func() {
		check(s.memory.Append(ready.Entries))
		if s.bug != "early-reply" {
			s.transmit(ready.Messages)
		}
		for _, entry := range ready.CommittedEntries {
			s.apply(entry)
		}
		s.node.Advance(ready)
		s.saving = false
		s.advance()
	})
}

func (s *server) transmit(messages []*raftpb.Message) {
	for _, m := range messages {
		s.Send(fmt.Sprint("n", m.GetTo()), fmt.Sprintf("%v term=%d index=%d %s", m.GetType(), m.GetTerm(), m.GetIndex(), base64.StdEncoding.EncodeToString(must(proto.Marshal(m)))))
	}
}

func (s *server) apply(entry *raftpb.Entry) {
	s.observer.Agree(fmt.Sprint("entry ", entry.GetIndex()), string(entry.Data))
	if len(entry.Data) == 0 {
		return
	}
	var op Op
	check(json.Unmarshal(entry.Data, &op))
	if op.Seq > s.applied[op.Client] || s.bug == "no-dedup" {
		s.applied[op.Client] = op.Seq
		s.values[op.Key] += op.Append
	}
	if s.isLeader() {
		s.Send(op.Client, encode("reply", reply{Seq: op.Seq, Value: s.values[op.Key]}))
	}
}

// startClient performs one operation at a time, and repeats it at a random server until it gets an answer.
func startClient(env Env, observer *Observer) Receiver {
	op, target := Op{Client: env.Name()}, "n1"
	var finish func(value string)
	var attempt func(seq int)
	attempt = func(seq int) {
		env.After(300*ms, func() {
			if finish != nil && op.Seq == seq {
				target = fmt.Sprint("n", 1+env.Rand().IntN(3))
				attempt(seq)
			}
		})
		env.Send(target, encode("request", op))
	}
	next := func() {
		op.Seq, op.Key, op.Append = op.Seq+1, "x", ""
		if env.Rand().IntN(2) == 0 {
			op.Append = fmt.Sprintf("%s.%d;", op.Client, op.Seq)
		}
		finish = observer.Begin(op)
		attempt(op.Seq)
	}
	env.After(500*ms, next)
	return func(_, text string) {
		var r reply
		check(json.Unmarshal([]byte(strings.TrimPrefix(text, "reply ")), &r))
		if r.Seq != op.Seq || finish == nil {
			return
		}
		if r.Leader != "" {
			target = r.Leader
			env.Send(target, encode("request", op))
			return
		}
		env.Logger().Info("done", "append", op.Append, "value", r.Value)
		finish(r.Value)
		finish = nil
		env.After(time.Duration(1+env.Rand().IntN(600))*ms, next)
	}
}
