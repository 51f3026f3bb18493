/** Connects the parts of a node that all clients share. They outlast each `NodeRuntime`. */
import { maxClientFrameBytes } from '../../wire/defaults.ts';
import { maxUnsentBytes } from '../config/memory-limits.ts';
import type { NodeLimits } from '../config/settings.ts';
import type { LoopEvent } from '../contract/loop-types.ts';
import { createDecisionLogger, type Logger } from '../host/logger.ts';
import type { NodeHost } from '../host/node-host.ts';
import { ClientMemory } from '../loop/clients/client-memory.ts';
import { ClientPort } from '../loop/clients/client-port.ts';
import { FrameReceiver } from '../protocols/websocket/frame-receiver.ts';
import { Scheduler } from '../scheduling/scheduler.ts';

export interface ClientServices {
  readonly memory: ClientMemory;
  readonly scheduler: Scheduler;
  readonly intake: FrameReceiver;
  readonly port: ClientPort;
}

export function createClientServices(
  limits: NodeLimits,
  { clock, runtimeTuning, tap }: NodeHost,
  log: Logger,
  post: (event: LoopEvent) => void,
): ClientServices {
  const weights = limits.principalWeights;
  const onMemoryFreed = (): void => post({ type: 'responseMemoryFreed' });
  const memory = new ClientMemory({ maxBytes: maxUnsentBytes(limits), clock, onMemoryFreed, weights });
  const scheduler = new Scheduler({
    clock,
    weights,
    hasMemoryFor: (principal) => memory.hasBudgetFor(principal),
    budgets: runtimeTuning?.budgets,
  });
  const { io } = scheduler;
  const intake = new FrameReceiver({ maxFrameBytes: maxClientFrameBytes(limits.maxRequestBytes) }, io);
  const port = new ClientPort({
    post,
    limits,
    recordArrival: (principal) => io.recordArrival(principal),
    clock,
    memory,
    trace: createDecisionLogger('trace', log),
    tap,
  });
  return { memory, scheduler, intake, port };
}
