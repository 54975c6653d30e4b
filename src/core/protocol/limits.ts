/** Every bound that keeps a node's memory and answers finite, whatever others send. A number here has a unit and a reason. */
export const LIMITS = {
  /** Bytes. UDP's own limit over IPv4: no datagram can be larger. */
  datagramBytes: 65_507,
  /** UTF-8 bytes of a node's name. Names travel in every Status; 255 keeps one entry within a few hundred bytes. */
  nameBytes: 255,
  /** UTF-8 bytes of a text that a client may send. A course node reads into a buffer that holds an 8 KiB chunk. */
  messageBytes: 8_192,
  /** Origins a node keeps a row for: about 300 bytes each. */
  origins: 131_072,
  /** Those of them that learned peers may bring, where a user has named peers: anybody can be a learned peer and invent names. */
  discoveredPeerOrigins: 16_384,
  /** Rumors buffered because earlier ones are missing, over all origins; the oldest goes first. */
  bufferedRumors: 4_096,
  /** About the bytes of their texts: a text of a datagram's length is none of ours, but lawful. */
  bufferedRumorBytes: 8_388_608,
  /** Bytes of a message between dissemination strategies of users: it fits every link, and a notice to many neighbors stays cheap. */
  strategyMessageBytes: 1_024,
  /** Such messages that wait until a peer has shown whether it has the same strategy, for each peer. */
  pendingStrategyMessages: 16,
  /**
   * Ids in store that a signature may show to be those of route rumors, and that are then sent one by one to peers which check none. Each signed rumor brings
   * 8 more: so many route rumors have its size.
   */
  impliedRouteRumors: 4_096,
  /** Of a route rumor's own bytes: a larger one is kept without them. Signatures take up to 450. */
  routeRumorBytes: 1_024,
  /** How far above the next id a rumor may be and still be buffered. */
  reorderWindow: 1_024,
  /** Peers that a user may configure. */
  configuredPeers: 65_536,
  /** Peers learned from datagrams; the longest silent goes first. Configured peers are not counted. */
  discoveredPeers: 1_024,
  /** Blocks a second that go to all addresses together which have acknowledged nothing yet, beyond what `amplificationLimit` allows them. */
  unvalidatedBlockRate: 64,
  /** Greetings a second, of 100 bytes at most, to all addresses together of which a dissemination strategy was only told. */
  unvalidatedGreetingRate: 64,
  /** Nodes that a search of such an address reaches from here: the last round of one of ours. */
  unvalidatedSearchBudget: 32,
  /** The same of any other peer. A request that goes round a large ring is a new one each time, until its budget is used up. */
  searchBudget: 1_024,
  /** Learned peers that a node in simple mode sends to: nothing is acknowledged there, and so no address can be validated. */
  simpleModeDiscoveredPeers: 32,
  /** The largest id ever issued or accepted: ids are uint32 and a Status speaks of id + 1. */
  maxRumorId: 2 ** 32 - 2,
  /** That a packet of another node still goes on from here, unless `hopLimit` is higher. Forged routes may lead round a loop. */
  hops: 255,
  /** Ids of private messages remembered, to tell copies that the network made; about 40 bytes each. The oldest goes first. */
  privateMessageIds: 4_096,
  /** Nodes without a rumor to which the way back is remembered; about 100 bytes each. The oldest goes first. */
  returnRoutes: 4_096,
  /** Searches of a node that go on or are remembered for replies that come late. */
  searches: 64,
  /** Matches that one search keeps, and results that one request is answered with; about 300 bytes each. */
  searchMatches: 4_096,
  /** Keywords of a search of others that are looked for, each in the name of every file: the first ones. */
  searchKeywords: 64,
  /** UTF-8 bytes of the keywords of one search. */
  searchKeywordBytes: 8_192,
  /** Search requests of others that are remembered, to tell repetitions; about 50 bytes each. */
  recentSearchRequests: 4_096,
  /** Entries of a chunk map that is taken in: 256 chunks of 8 KiB, or 512 parts of 2 MiB of a file of 1 GiB, and room to spare. */
  chunkMapEntries: 4_096,
  /** Chunk numbers remembered of what searches found, and of what one found: 8 MB. A match counts as 64 more. */
  searchResultChunks: 1_048_576,
  /** Neighbors whose requests are counted, to limit the answers. */
  rateLimitedPeers: 256,
  /** Request ids remembered to answer a repeated SendMessage; the oldest goes first. */
  requestIds: 4_096,
  /** UTF-16 units of a request id: a UUID is 36; the remembered ones take under a megabyte. */
  requestIdLength: 128,
  /** Messages of one page of ListMessages, and about its bytes: gRPC clients refuse messages over 4 MiB. */
  pageMessages: 1_000,
  pageBytes: 1_048_576,
  /** Messages of one response of a watch that catches up, and about its bytes: some 16 such responses wait in the stream. */
  batchMessages: 128,
  batchBytes: 32_768,
  /** Events that wait for a slow WatchEvents, and about the bytes that they keep; more are counted as missed. */
  queuedEvents: 1_024,
  queuedEventBytes: 1_048_576,
  /** Connections to the API that are open at a time: a process may often have only 1,024 files open. */
  apiConnections: 256,
  /** Calls of one connection that go on at a time; a client keeps further ones back. */
  callsPerConnection: 4_096,
  /** Bytes of a file. Its hash tree and its place in searches are made for so much. */
  fileBytes: 1_073_741_824,
  /** Files of a node that others can find; about 300 bytes each, and a bit for each chunk of an unfinished one. */
  sharedFiles: 65_536,
  /** Downloads that run at a time: about 100 KiB each. */
  concurrentDownloads: 64,
  /** Blocks that one request asks for: 1,100 bytes fit every link. */
  blocksPerRequest: 32,
  /** Blocks that one answer brings: an eighth does not fit a datagram. */
  blocksPerReply: 7,
  /** Blocks that are being read from the store for others; further requests are dropped. */
  pendingBlockReads: 1_024,
  /** Entries of the log that stay readable; older ones are OUT_OF_RANGE and are no longer sent to peers that lack them. */
  logEntries: 1_048_576,
  /** About the bytes of their texts, of which the oldest go likewise. Less where the process has less than 2 GiB: `memoryLimits`. */
  logBytes: 268_435_456,
} as const;

/** Bytes of an IPv4 and a UDP header. */
export const HEADER_BYTES = 28;
