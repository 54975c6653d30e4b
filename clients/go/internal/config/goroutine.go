package config

import (
	"runtime"
	"strings"
)

// GoroutineID returns the ID of the calling goroutine. Go has no API for the ID, so the function reads it from the first
// line of a stack trace, such as "goroutine 7 [running]". Printing the trace is slow.
func GoroutineID() string {
	var header [32]byte
	return strings.Fields(string(header[:runtime.Stack(header[:], false)]))[1]
}
