package gossipnode

import (
	"errors"
	"strings"
	"testing"
)

// echo is a node that returns each rumor to the sender, with the origin replaced by the node's name.
type echo struct {
	*Host
	timer *Timer
}

func newEcho(host *Host) Node {
	return &echo{host, host.After(host.AntiEntropy+host.RouteRumors, func() { host.Println("never") })}
}

func (e *echo) OnMessage(message Message, sender string) {
	if rumor, isRumor := message.(*RumorMessage); isRumor {
		e.timer.Stop()
		e.Send(sender, &RumorMessage{e.Name, rumor.ID, rumor.Text})
	}
}

func (e *echo) OnSend(text, _ string) error { return errors.New("not " + text) }

const events = `
{"event":"start","now":0,"name":"n1","address":"10.0.0.1:5000","peers":["10.0.0.2:5000"],"seed":7,
 "settings":{"antiEntropy":499.5,"routeRumorInterval":1000.5}}
{"event":"datagram","now":12,"from":"10.0.0.2:5000","data":"EgwKAUEQARoFSGVsbG8="}
{"event":"send","now":20,"text":"now"}
{"event":"unknown","now":30}
`

const wantActions = `{"after":1500,"timer":"1"}
{"done":true}
{"print":"RUMOR origin A from 10.0.0.2:5000 ID 1 contents Hello"}
{"print":"PEERS 10.0.0.2:5000"}
{"after":null,"timer":"1"}
{"send":"Eg0KAm4xEAEaBUhlbGxv","to":"10.0.0.2:5000"}
{"done":true}
{"print":"CLIENT MESSAGE now"}
{"print":"PEERS 10.0.0.2:5000"}
{"error":"not now"}
{"done":true}
{"done":true}
`

func TestStdioNodeRespondsToEachEventWithActionsAndDone(t *testing.T) {
	var output strings.Builder
	if err := runInVirtualTime(newEcho, strings.NewReader(events), &output); err != nil {
		t.Fatal(err)
	}
	if output.String() != wantActions {
		t.Errorf("%s", output.String())
	}
}
