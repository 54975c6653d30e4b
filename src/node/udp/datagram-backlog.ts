import { RECEIVE_BUFFER_BYTES, type ReceivedDatagram } from './udp-socket.js';

/**
 * Number of bytes that each queued datagram counts for in addition to its payload, as in the kernel's socket buffers.
 * Without this overhead, any number of empty datagrams could be queued.
 */
const DATAGRAM_OVERHEAD_BYTES = 512;

/**
 * Queues the datagrams for a paused node, up to the capacity of a socket's receive buffer. Further datagrams are
 * dropped.
 */
export class DatagramBacklog {
  private datagrams: ReceivedDatagram[] = [];
  private size = 0;

  constructor(private readonly capacity: number = RECEIVE_BUFFER_BYTES) {}

  put(datagram: ReceivedDatagram): void {
    const size = datagram.bytes.length + DATAGRAM_OVERHEAD_BYTES;
    if (this.size + size > this.capacity) return;
    this.size += size;
    this.datagrams.push(datagram);
  }

  /** Removes and returns all queued datagrams in arrival order. */
  take(): readonly ReceivedDatagram[] {
    const { datagrams } = this;
    this.datagrams = [];
    this.size = 0;
    return datagrams;
  }
}
