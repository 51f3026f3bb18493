/** `grpc.health.v1.Health/Check`, which load balancers and Kubernetes use. */
import type { CallContext } from '../contract/call-context.ts';
import { EtcdError, GRPC } from '../contract/etcd-errors.ts';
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
