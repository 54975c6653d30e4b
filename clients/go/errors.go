package peerster

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Error is what every call fails with. status.Code and status.FromError of gRPC read it, too.
type Error struct {
	// Code is the canonical gRPC code.
	Code codes.Code
	// Reason is the node's own, such as TEXT_TOO_LONG or UNKNOWN_NODE (docs/api.md has the list); INVALID_CREDENTIALS where the certificates or
	// the token of this client cannot be used, UNTRUSTED_SERVER where they do not vouch for who answers; empty where no node answered.
	Reason string
	// Message says what is wrong and what to do about it.
	Message string
	// Metadata are what a program may want to know, such as "missing" of TIMED_OUT.
	Metadata map[string]string
	cause    error
}

func (e *Error) Error() string {
	reason := e.Reason
	if reason == "" {
		reason = e.Code.String()
	}
	return fmt.Sprintf("%s: %s", reason, e.Message)
}

// Unwrap returns the error from which this one was made: that of gRPC, or why the program did not start.
func (e *Error) Unwrap() error { return e.cause }

// GRPCStatus returns the status as gRPC has it, with all its details.
func (e *Error) GRPCStatus() *status.Status {
	if s, ok := status.FromError(e.cause); ok && e.cause != nil && s.Code() == e.Code {
		return s
	}
	return status.New(e.Code, e.Message)
}

// Is reports whether the call ended with its context: errors.Is(err, context.DeadlineExceeded), or context.Canceled. A node's own answer,
// such as TIMED_OUT, is neither.
func (e *Error) Is(target error) bool {
	switch target {
	case context.DeadlineExceeded:
		return e.Code == codes.DeadlineExceeded && e.Reason == ""
	case context.Canceled:
		return e.Code == codes.Canceled && e.Reason == ""
	}
	return false
}

// ReasonOf returns the reason of an error of this package, and "" for any other.
func ReasonOf(err error) string {
	var e *Error
	if errors.As(err, &e) {
		return e.Reason
	}
	return ""
}

// BlamesNodes reports whether a node did not do what it should, as against a call that was wrong or nobody there to answer it.
func (e *Error) BlamesNodes() bool {
	switch e.Reason {
	case "TIMED_OUT", "PROGRAM_FAILED", "CLOSED", "NO_ROUTE", "NO_SOURCE", "SOURCES_UNRESPONSIVE", "CORRUPT_FILE":
		return true
	}
	return false
}

// isCut reports whether this is what a broken connection or a node that stops looks like, and not an answer.
func (e *Error) isCut() bool {
	if errors.Is(e.cause, grpc.ErrClientConnClosing) {
		return false // it was closed here, for good
	}
	switch e.Code {
	case codes.Unavailable, codes.Unknown, codes.Internal, codes.Canceled:
		return true
	}
	return false
}

func wrap(err error) error {
	if err == nil {
		return nil
	}
	return toError(err)
}

func toError(err error) *Error {
	if e, ok := err.(*Error); ok {
		return e // it has its reason
	}
	s := status.Convert(err)
	if message := explainConnectionFailure(s); message != "" {
		return &Error{Code: codes.Unauthenticated, Reason: "UNTRUSTED_SERVER", Message: message, cause: err}
	}
	e := &Error{Code: s.Code(), Message: s.Message(), cause: err}
	for _, detail := range s.Details() {
		if info, ok := detail.(*errdetails.ErrorInfo); ok && info.Domain == "peerster" {
			e.Reason, e.Metadata = info.Reason, info.Metadata
		}
	}
	return e
}

// explainNoAnswer stands around every call with one answer. Where the context's time runs out first, the error says whether the call may still be
// carried out, and be repeated.
func explainNoAnswer(ctx context.Context, method string, request, response any, connection *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	limit := "in time"
	if deadline, ok := ctx.Deadline(); ok {
		limit = fmt.Sprintf("within %v", max(0, time.Until(deadline).Round(time.Millisecond)))
	}
	err := invoke(ctx, method, request, response, connection, options...)
	if s := status.Convert(err); s.Code() != codes.DeadlineExceeded || len(s.Details()) > 0 {
		return err // a node's own answer, such as TIMED_OUT, has details
	}
	name := path.Base(method)
	return status.Errorf(codes.DeadlineExceeded, "%s had no answer %s%s", name, limit, mayStillHappen(name))
}

// mayStillHappen goes by the names of methods. Most leave as it is what is so already.
func mayStillHappen(method string) string {
	for _, reading := range []string{"Get", "List", "Watch", "Await", "Explain"} {
		if strings.HasPrefix(method, reading) {
			return ""
		}
	}
	advice := "repeating it is safe"
	switch method {
	case "SendMessage":
		advice = "a repeat publishes the text again, unless both have the same request id"
	case "CreateNetwork", "AddNodes", "AddFaults", "RunTimeline", "Advance", "RunUntil":
		advice = "see first whether it was, for a repeat does it again"
	}
	return "; it may still be carried out: " + advice
}

// handshakeFailures are what Go says of a server that its client does not trust, and what that means. The first that is found counts.
var handshakeFailures = []struct{ said, message string }{
	{"x509: certificate signed by unknown authority", "the server's certificate is of another authority than ca.pem: " + copyFiles + " again"},
	{"x509: certificate has expired or is not yet valid", "the server's certificate has expired, or one of the two clocks is wrong: renew it there with peerster tls renew DIR"},
	{"not " + serverName, "the server's certificate lacks the name " + serverName + ", which every server's has"},
	{"first record does not look like a TLS handshake", "the server speaks no TLS: start it with -tls=DIR, or connect without a directory of certificates"},
}

// explainConnectionFailure says why there is no server that the certificates of this client vouch for; "" for any other status.
func explainConnectionFailure(s *status.Status) string {
	if s.Code() != codes.Unavailable || !strings.Contains(s.Message(), "authentication handshake failed") {
		return ""
	}
	for _, failure := range handshakeFailures {
		if strings.Contains(s.Message(), failure.said) {
			return failure.message
		}
	}
	return ""
}
