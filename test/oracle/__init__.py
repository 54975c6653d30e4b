"""Recomputes every figure of docs/reference/figures.md from raw evidence, and compares it with what Peerster reports.

The test shares no code with the recorder. Derive its expected values from that page and from
docs/reference/report-formats.md, never from `src`.

| Module | Task |
| --- | --- |
| `generator` | Generates the network file of a seed. |
| `program` | Runs the command line and a network server, and reads their outputs. |
| `evidence`, `capture` | Collect the nodes' own events and logs, and the captured packets. |
| `run_trace` | Replays the events into deliveries and possession. |
| `definitions`, `costs`, `membership`, `topology` | Compute the figures of one run. |
| `summaries` | Computes the figures of several runs and of a sweep. |
| `timeline` | Checks the plots of the HTML report. |
| `comparison` | Walks an output, and reports each wrong figure and each figure without an expected value. |
"""
