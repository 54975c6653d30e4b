package suites

import (
	"os"
	"strconv"
	"testing"
)

func envInt(t *testing.T, name string) int {
	value, err := strconv.Atoi(os.Getenv(name))
	check(t, err)
	return value
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
