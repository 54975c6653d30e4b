#!/bin/sh
# Saves the CPU times of all processes in the file $1, for bench/measurements/event-loop.ts. Ignores processes that have just exited.
cat /proc/[0-9]*/stat >"$1" 2>/dev/null || true
