package peerstertest

import "testing"

func TestReplayCommandUsesPowerShellSyntax(t *testing.T) {
	got := formatCommand([]string{"go", "it's", "-test.short=true", "--peerster.engine=local"}, []string{"PEERSTER_DEFAULT_SEED=7"}, true)
	want := "$env:PEERSTER_DEFAULT_SEED='7'; go 'it''s' '-test.short=true' --peerster.engine=local; $env:PEERSTER_DEFAULT_SEED=$null"
	if got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
