// This file lists the values of Error.Reason.

package peerster

// Error reasons that a node or a network server returns. docs/reference/api.md describes them. Compare the result of
// [ReasonOf] with these constants instead of string literals, so that a misspelling does not compile.
const (
	ReasonBacklogFull          = "BACKLOG_FULL"
	ReasonClosed               = "CLOSED"
	ReasonCorruptFile          = "CORRUPT_FILE"
	ReasonDiskFailed           = "DISK_FAILED"
	ReasonDiskFull             = "DISK_FULL"
	ReasonDownloadCanceled     = "DOWNLOAD_CANCELED"
	ReasonFileChanged          = "FILE_CHANGED"
	ReasonHandoverFailed       = "HANDOVER_FAILED"
	ReasonIDsExhausted         = "IDS_EXHAUSTED"
	ReasonInvalidAddress       = "INVALID_ADDRESS"
	ReasonInvalidFile          = "INVALID_FILE"
	ReasonInvalidName          = "INVALID_NAME"
	ReasonInvalidRequest       = "INVALID_REQUEST"
	ReasonInvalidSetting       = "INVALID_SETTING"
	ReasonInvalidState         = "INVALID_STATE"
	ReasonInvalidText          = "INVALID_TEXT"
	ReasonMemoryBudgetExceeded = "MEMORY_BUDGET_EXCEEDED"
	ReasonMessageDiscarded     = "MESSAGE_DISCARDED"
	ReasonMessageSkipped       = "MESSAGE_SKIPPED"
	ReasonMissingScope         = "MISSING_SCOPE"
	ReasonNameInUse            = "NAME_IN_USE"
	ReasonNoRoute              = "NO_ROUTE"
	ReasonNoSource             = "NO_SOURCE"
	ReasonOffsetOutOfRange     = "OFFSET_OUT_OF_RANGE"
	ReasonProgramFailed        = "PROGRAM_FAILED"
	ReasonReplicasUnavailable  = "REPLICAS_UNAVAILABLE"
	ReasonRequestIDReused      = "REQUEST_ID_REUSED"
	ReasonRequestTooLarge      = "REQUEST_TOO_LARGE"
	ReasonResumeTokenExpired   = "RESUME_TOKEN_EXPIRED"
	ReasonSourcesUnresponsive  = "SOURCES_UNRESPONSIVE"
	ReasonTextTooLong          = "TEXT_TOO_LONG"
	ReasonTimedOut             = "TIMED_OUT"
	ReasonTooFewPeers          = "TOO_FEW_PEERS"
	ReasonTooManyConnections   = "TOO_MANY_CONNECTIONS"
	ReasonTooManyFiles         = "TOO_MANY_FILES"
	ReasonTooManyPeers         = "TOO_MANY_PEERS"
	ReasonTooManySearches      = "TOO_MANY_SEARCHES"
	ReasonTooManyStreams       = "TOO_MANY_STREAMS"
	ReasonUnauthenticated      = "UNAUTHENTICATED"
	ReasonUnknownFault         = "UNKNOWN_FAULT"
	ReasonUnknownFile          = "UNKNOWN_FILE"
	ReasonUnknownNetwork       = "UNKNOWN_NETWORK"
	ReasonUnknownNode          = "UNKNOWN_NODE"
	ReasonUnknownSearch        = "UNKNOWN_SEARCH"
	ReasonUnreadableFile       = "UNREADABLE_FILE"
	ReasonUnsupported          = "UNSUPPORTED"
	ReasonWriteFailed          = "WRITE_FAILED"
)

// Error reasons that only this client returns.
const (
	// ReasonClientClosed means that the call was made after Close, or was interrupted by Close.
	ReasonClientClosed = "CLIENT_CLOSED"
	// ReasonHandlerFailed means that a handler in an event loop failed.
	ReasonHandlerFailed = "HANDLER_FAILED"
	// ReasonInvalidCredentials means that a certificate or token cannot be used.
	ReasonInvalidCredentials = "INVALID_CREDENTIALS"
	// ReasonNotStarted means that the Peerster program is missing, has a different version, or did not become ready.
	ReasonNotStarted = "NOT_STARTED"
	// ReasonUntrustedServer means that the server's TLS certificate could not be verified.
	ReasonUntrustedServer = "UNTRUSTED_SERVER"
)
