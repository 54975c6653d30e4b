package config

import (
	"runtime"
	"strings"
)

// GoroutineID parses the header of a stack trace, such as "goroutine 7 [running]".
func GoroutineID() string {
	var header [32]byte
	return strings.Fields(string(header[:runtime.Stack(header[:], false)]))[1]
}
