/** `grpc.health.v1.Health/Check`, which load balancers and Kubernetes use. */
import type { Call } from '../contract/call.ts';
import { EtcdError, GRPC } from '../contract/status.ts';
import type { Draft, MessageOf } from '../protobuf/message.ts';
import type { HealthCheckRequest, HealthCheckResponse } from '../schema/auth.ts';

/** Reports whether the node is serving. Accepts only the empty service name, which in gRPC means the whole server. */
export async function checkHealth(
  { service }: MessageOf<typeof HealthCheckRequest>,
  { node }: Call,
): Promise<Draft<MessageOf<typeof HealthCheckResponse>>> {
  if (service !== '') throw new EtcdError(GRPC.NOT_FOUND, 'unknown service');
  return { status: node.cluster().notReady === null ? 'SERVING' : 'NOT_SERVING' };
}
