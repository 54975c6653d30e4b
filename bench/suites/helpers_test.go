package suites

import (
	"os"
	"strconv"
	"testing"
)

func suiteCount(t *testing.T) int {
	count, err := strconv.Atoi(os.Getenv("SUITE_COUNT"))
	check(t, err)
	return count
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
