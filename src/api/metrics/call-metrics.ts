// Collects Prometheus metrics about API calls.

import { Status } from 'nice-grpc-common';
import type { MetricRegistry, Sample } from '../../node/metrics/metric-registry.js';
import type { CallObserver, RpcMethodInfo } from '../rpc-method.js';

/** Histogram bucket bounds, in seconds. They range from sub-millisecond sends to long downloads. */
const DURATION_BUCKETS_SECONDS = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 60];

const METHOD_LABELS = ['grpc_type', 'grpc_service', 'grpc_method'];
const CODE_LABELS = [...METHOD_LABELS, 'grpc_code'];

/**
 * Prometheus metrics for API calls, by method and status. The names and labels follow the conventions of other gRPC
 * servers, so that existing dashboards work.
 */
export class CallMetrics implements CallObserver {
  private readonly countStarted;
  private readonly countHandled;
  private readonly observeDuration;

  constructor(metrics: MetricRegistry) {
    const describe = (name: string, help: string, labelNames: readonly string[]) => ({
      name: `grpc_server_${name}`,
      help,
      labelNames,
    });
    this.countStarted = metrics.manualCounter(
      describe('started_total', 'Total number of RPCs started on the server.', METHOD_LABELS),
    );
    this.countHandled = metrics.manualCounter(
      describe('handled_total', 'Total number of RPCs completed on the server, by status code.', CODE_LABELS),
    );
    const duration = describe(
      'handling_seconds',
      'Duration of RPCs, in seconds. For a streaming RPC, this is the lifetime of the stream.',
      METHOD_LABELS,
    );
    this.observeDuration = metrics.durationHistogram({ ...duration, buckets: DURATION_BUCKETS_SECONDS });
  }

  /** Initializes a method's counters to zero. Otherwise, Prometheus's `rate()` would miss the first call. */
  add(method: RpcMethodInfo): void {
    const labels = labelsOf(method);
    this.countStarted(labels, 0);
    this.countHandled({ ...labels, grpc_code: Status[Status.OK] }, 0);
  }

  begin(method: RpcMethodInfo): (status: Status) => void {
    const labels = labelsOf(method);
    const startedAt = performance.now();
    this.countStarted(labels);
    return (status) => {
      this.countHandled({ ...labels, grpc_code: Status[status] });
      this.observeDuration((performance.now() - startedAt) / 1_000, labels);
    };
  }
}

function labelsOf({ path, requestStream, responseStream }: RpcMethodInfo): NonNullable<Sample['labels']> {
  const [, service = '', method = ''] = path.split('/');
  const type = requestStream
    ? responseStream
      ? 'bidi_stream'
      : 'client_stream'
    : responseStream
      ? 'server_stream'
      : 'unary';
  return { grpc_type: type, grpc_service: service, grpc_method: method };
}
