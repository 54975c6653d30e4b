package peerster

import "time"

// WithStallTimeout shortens the time after which a stalled background reader fails.
func WithStallTimeout(timeout time.Duration) WatchOption {
	return watchOption(func(o *watchOptions) { o.stallTimeout = timeout })
}

// ReportRestart notifies the node's watches as Restart does, which cannot run in a synctest bubble.
func (n *Node) ReportRestart() { n.watches().reportRestart() }

// KillProcess kills the process that serves the node's API, as if that process had crashed.
func KillProcess(node *Node) { node.monitor().process.Load().Kill() }

// HasSocket reports whether the loop's messages travel over a local socket.
func (l *EventLoop) HasSocket() bool { return l.source.(*networkSource).socket != nil }
