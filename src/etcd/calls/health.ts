/** Implements the service `grpc.health.v1.Health`, which load balancers and Kubernetes use. */
import type { CallContext } from '../contract/call-context.ts';
import { EtcdError, etcdError, GRPC } from '../contract/etcd-errors.ts';
import type { MessageOf, PartialMessage } from '../protobuf/message.ts';
import type { HealthCheckRequest, HealthCheckResponse } from '../schema/auth.ts';

/**
 * Reports whether the node is serving. Accepts only the empty service name, which in gRPC means the whole
 * server.
 */
export async function checkHealth(
  { service }: MessageOf<typeof HealthCheckRequest>,
  { node }: CallContext,
): Promise<PartialMessage<MessageOf<typeof HealthCheckResponse>>> {
  if (service !== '') throw new EtcdError(GRPC.NOT_FOUND, 'unknown service');
  return { status: node.cluster().notReady === null ? 'SERVING' : 'NOT_SERVING' };
}

/**
 * Sends the status, and then each change of it. As gRPC specifies, the call stays open for an unknown service.
 * It fails when the node stops, so that it does not delay the shutdown.
 */
export async function watchHealth(
  { service }: MessageOf<typeof HealthCheckRequest>,
  send: (response: PartialMessage<MessageOf<typeof HealthCheckResponse>>) => Promise<void>,
  { node, link, signal }: CallContext,
): Promise<void> {
  let sent: string | null = null;
  for await (const isServing of node.followHealth(signal)) {
    // Thousands of calls can continue at the same moment.
    await link.turn();
    const status = service === '' ? (isServing ? 'SERVING' : 'NOT_SERVING') : 'SERVICE_UNKNOWN';
    if (status !== sent) await send({ status });
    sent = status;
  }
  throw etcdError('stopped');
}
