// This file defines the client's Error type and its conversion to and from gRPC status errors.
//
// Messages omit the values that differ between runs, such as seeds, ports and generated names. A property-based testing
// tool stops shrinking if the same input causes different messages.

package peerster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"
	"time"
	"unicode/utf8"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
)

// Error is the error type of this package. It also works with status.Code and status.FromError from gRPC.
type Error struct {
	// Code is the canonical gRPC status code.
	Code codes.Code
	// Reason identifies the error. It is one of the error reason constants, for example [ReasonTextTooLong], unless the
	// server is newer than this client. Reason is empty if no server responded.
	Reason string
	// Message describes the problem for a human reader.
	Message string
	// Metadata has machine-readable details, for example "missing" for TIMED_OUT. It may be nil.
	Metadata map[string]string
	cause    error
}

// Error returns "REASON: message". If the reason is empty, the gRPC code is used instead.
func (e *Error) Error() string {
	reason := e.Reason
	if reason == "" {
		reason = e.Code.String()
	}
	return fmt.Sprintf("%s: %s", reason, e.Message)
}

// Unwrap returns the underlying error, such as the gRPC error, the context's cause or the cause of a failed start. It
// may return nil.
func (e *Error) Unwrap() error { return e.cause }

// GRPCStatus returns the gRPC status, including its details.
func (e *Error) GRPCStatus() *status.Status {
	if s, ok := status.FromError(e.cause); ok && e.cause != nil && s.Code() == e.Code {
		return s
	}
	return status.New(e.Code, e.Message)
}

// Is makes errors.Is match context.DeadlineExceeded or context.Canceled if the call's context ended the call.
// CLIENT_CLOSED also matches context.Canceled. An error from the server, such as TIMED_OUT, matches neither.
func (e *Error) Is(target error) bool {
	switch target {
	case context.DeadlineExceeded:
		return e.Code == codes.DeadlineExceeded && e.Reason == ""
	case context.Canceled:
		return e.Code == codes.Canceled && (e.Reason == "" || e.Reason == ReasonClientClosed)
	}
	return false
}

// ReasonOf returns the Reason of the first [*Error] in err's chain, or "" if there is none.
func ReasonOf(err error) string {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Reason
	}
	return ""
}

// IsNodeFailure reports whether the error indicates that a node or its application misbehaved, for example by
// crashing or by not delivering a message in time. It is false for invalid requests and connection
// failures.
func (e *Error) IsNodeFailure() bool {
	switch e.Reason {
	case ReasonTimedOut, ReasonProgramFailed, ReasonClosed, ReasonNoRoute,
		ReasonNoSource, ReasonSourcesUnresponsive, ReasonCorruptFile, ReasonHandlerFailed:
		return true
	}
	return false
}

// IsTransient reports whether the error looks like a lost connection or a node that is down, so that a retry may
// succeed. It is also true for a canceled call, so check your context before you retry.
func (e *Error) IsTransient() bool {
	if e.Reason == ReasonClientClosed {
		return false
	}
	switch e.Code {
	case codes.Unavailable, codes.Unknown, codes.Internal, codes.Canceled:
		return true
	}
	return false
}

func unsupported(format string, args ...any) error {
	return &Error{Code: codes.Unimplemented, Reason: ReasonUnsupported, Message: fmt.Sprintf(format, args...)}
}

// invalidRequest formats its message like fmt.Errorf, so the verb %w sets the cause.
func invalidRequest(format string, args ...any) error {
	err := fmt.Errorf(format, args...)
	return &Error{Code: codes.InvalidArgument, Reason: ReasonInvalidRequest, Message: err.Error(), cause: errors.Unwrap(err)}
}

func invalidState(format string, args ...any) error {
	return &Error{Code: codes.FailedPrecondition, Reason: ReasonInvalidState, Message: fmt.Sprintf(format, args...)}
}

func timedOut(format string, args ...any) *Error {
	return &Error{Code: codes.DeadlineExceeded, Reason: ReasonTimedOut, Message: fmt.Sprintf(format, args...)}
}

func clientClosed(cause error) *Error {
	return &Error{Code: codes.Canceled, Reason: ReasonClientClosed, Message: "the client is closed", cause: cause}
}

// errWatchClosed is the cause with which Close cancels the context of a watch.
var errWatchClosed = fmt.Errorf("the watch is closed: %w", context.Canceled)

// errWatchClientClosed is the cause with which a client cancels the contexts of its watches.
var errWatchClientClosed = errors.New("the watch's client is closed")

// contextError returns the error for a call that ctx has ended. The error wraps the context's cause.
func contextError(ctx context.Context) error {
	cause := context.Cause(ctx)
	if cause == errWatchClientClosed {
		return clientClosed(nil)
	}
	return &Error{Code: status.FromContextError(ctx.Err()).Code(), Message: cause.Error(), cause: cause}
}

// wrap converts a non-nil error to an *Error.
func wrap(err error) error {
	if err == nil {
		return nil
	}
	return toError(err)
}

func toError(err error) *Error {
	if e, ok := err.(*Error); ok {
		return e // Already converted.
	}
	if errors.Is(err, grpc.ErrClientConnClosing) {
		return clientClosed(err)
	}
	s := status.Convert(err)
	if message := explainConnectionFailure(s); message != "" {
		return &Error{Code: codes.Unauthenticated, Reason: ReasonUntrustedServer, Message: message, cause: err}
	}
	e := &Error{Code: s.Code(), Message: s.Message(), cause: err}
	for _, detail := range s.Details() {
		if info, ok := detail.(*errdetails.ErrorInfo); ok && info.Domain == "peerster" {
			e.Reason, e.Metadata = info.Reason, info.Metadata
		}
	}
	if e.Code == codes.Unavailable && e.Reason == "" && isRefused(e.Message) {
		e.Message += "; check that the server is running"
		if !strings.Contains(e.Message, "dial tcp 127.") && !strings.Contains(e.Message, "dial tcp [::1]") {
			e.Message += "; to accept connections from other machines, a node needs --ui-addr and a network server needs --host"
		}
	}
	return e
}

// isRefused reports whether a gRPC status message describes a refused connection on Unix or on Windows.
func isRefused(message string) bool {
	return strings.Contains(message, "connection refused") || strings.Contains(message, "actively refused")
}

// explainDeadline is a unary interceptor. If the context's deadline expires before the response arrives, it returns an
// error that states whether the call may still take effect and whether a retry is safe.
func explainDeadline(ctx context.Context, method string, request, response any, connection *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	limit := "before the deadline"
	if deadline, ok := ctx.Deadline(); ok {
		limit = fmt.Sprintf("within %v", max(0, time.Until(deadline).Round(time.Millisecond)))
	}
	err := invoke(ctx, method, request, response, connection, options...)
	if s := status.Convert(err); s.Code() != codes.DeadlineExceeded || len(s.Details()) > 0 {
		return err // Errors from the server, such as TIMED_OUT, have details.
	}
	name := path.Base(method)
	return status.Errorf(codes.DeadlineExceeded, "%s received no response %s%s", name, limit, retryAdvice(name))
}

// explainCall is a unary interceptor that applies explainInput.
func explainCall(ctx context.Context, method string, request, response any, connection *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	return explainInput(ctx, request, invoke(ctx, method, request, response, connection, options...))
}

// explainStream is a stream interceptor that applies explainInput.
func explainStream(ctx context.Context, description *grpc.StreamDesc, connection *grpc.ClientConn, method string, open grpc.Streamer, options ...grpc.CallOption) (grpc.ClientStream, error) {
	stream, err := open(ctx, description, connection, method, options...)
	return explainingStream{stream, ctx}, explainInput(ctx, nil, err)
}

type explainingStream struct {
	grpc.ClientStream
	ctx context.Context
}

func (s explainingStream) SendMsg(request any) error {
	return explainInput(s.ctx, request, s.ClientStream.SendMsg(request))
}

func (s explainingStream) RecvMsg(response any) error {
	return explainInput(s.ctx, nil, s.ClientStream.RecvMsg(response))
}

// explainInput adds to the error of a call what gRPC omits: the string that it could not encode, or the cause with which
// the caller has ended the context.
func explainInput(ctx context.Context, request any, err error) error {
	if err == nil || err == io.EOF {
		return err
	}
	s := status.Convert(err)
	if message, ok := request.(proto.Message); ok && strings.Contains(s.Message(), "invalid UTF-8") {
		return cmp.Or(checkStrings(message), err)
	}
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) <= 0 {
		<-ctx.Done() // gRPC can notice the deadline just before the context does.
	}
	cause := context.Cause(ctx)
	if cause == ctx.Err() || errors.Is(err, cause) || s.Code() != status.FromContextError(ctx.Err()).Code() || len(s.Details()) > 0 {
		return err
	}
	return &Error{Code: s.Code(), Message: fmt.Sprintf("%s: %v", s.Message(), cause), cause: cause}
}

// checkStrings returns an error that names a string of the request that is not valid UTF-8, or nil if there is none.
func checkStrings(request proto.Message) error {
	return protorange.Range(request.ProtoReflect(), func(values protopath.Values) error {
		last := values.Index(-1)
		for _, value := range []any{last.Value.Interface(), last.Step.MapIndex().Interface()} {
			if text, ok := value.(string); ok && !utf8.ValidString(text) {
				return invalidRequest("invalid %s %.100q: must be valid UTF-8", values.Path[1:].String()[1:], text)
			}
		}
		return nil
	})
}

// retryAdvice returns the error message suffix for an RPC that timed out, or "" for a read-only RPC. RPCs are
// idempotent unless they are listed here.
func retryAdvice(method string) string {
	for _, prefix := range []string{"Get", "List", "Watch", "Await", "Explain"} {
		if strings.HasPrefix(method, prefix) {
			return ""
		}
	}
	advice := "it is safe to retry"
	switch method {
	case "SendMessage", "BatchSendMessages":
		advice = "a retry publishes a duplicate unless both calls have the same request ID"
	case "CreateNetwork", "AddNodes", "RestartNodes", "AddFaults", "RunTimeline", "Advance", "RunUntil":
		advice = "check whether it did before retrying, because a retry repeats the operation"
	case "CrashNodes", "PauseNodes", "ResumeNodes", "RemoveLinks":
		advice = "check whether it did before retrying, because a retry then fails"
	}
	return "; the call may still take effect: " + advice
}

// handshakeFailures maps substrings of Go's TLS errors to actionable messages. The first match applies.
var handshakeFailures = []struct{ substring, message string }{
	{"x509: certificate signed by unknown authority", "the server's certificate is not signed by the authority in ca.pem: " + copyAdvice},
	{"x509: certificate has expired or is not yet valid", "the server's certificate has expired or is not yet valid: check the clocks of both machines, or run `peerster tls renew DIR` on the server"},
	{"not " + serverName, "the server's certificate is not valid for the required name " + serverName},
	{"first record does not look like a TLS handshake", "the server does not use TLS: start it with --tls=DIR, or connect without a certificate directory"},
}

// explainConnectionFailure returns a message for a TLS handshake failure, or "" for any other status.
func explainConnectionFailure(s *status.Status) string {
	if s.Code() != codes.Unavailable || !strings.Contains(s.Message(), "authentication handshake failed") {
		return ""
	}
	for _, failure := range handshakeFailures {
		if strings.Contains(s.Message(), failure.substring) {
			return failure.message
		}
	}
	// A connection that breaks during the handshake has no error from package tls, and is worth retrying.
	if _, cause, found := strings.Cut(s.Message(), "tls: "); found {
		return "the TLS handshake failed: " + strings.TrimSuffix(cause, `"`) + ": check the server's certificate and ca.pem"
	}
	return ""
}
