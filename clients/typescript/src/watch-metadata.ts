// The gRPC metadata that ties a long poll to a watch's stream in virtual time. See the overview in network.proto.

/** Metadata key whose value is `ID` for a stream, and `ID:COUNT` for a poll that has read COUNT best-effort messages. */
export const WATCH_METADATA_KEY = 'peerster-watch';

/** Trailer key of a poll that returned an empty page because the stream has something to read. */
export const WATCH_READY_TRAILER_KEY = 'peerster-watch-ready';
