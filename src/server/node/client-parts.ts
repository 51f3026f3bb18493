/** Connects the parts of a node that all clients share. They outlast each `NodeCore`. */
import { clientFrameBytesMax } from '../../wire/defaults.ts';
import { ClientMemory } from '../clients/client-memory.ts';
import { ClientPort } from '../clients/client-port.ts';
import { FrameIntake } from '../clients/frame-intake.ts';
import { untakenBytesMax } from '../config/memory.ts';
import type { NodeLimits } from '../config/settings.ts';
import type { NodeHost } from '../contract/host.ts';
import type { LoopEvent } from '../contract/loop-io.ts';
import { Scheduler } from '../scheduling/scheduler.ts';

export interface ClientParts {
  readonly memory: ClientMemory;
  readonly scheduler: Scheduler;
  readonly intake: FrameIntake;
  readonly port: ClientPort;
}

export function clientParts(
  limits: NodeLimits,
  { clock, coreTuning }: NodeHost,
  post: (event: LoopEvent) => void,
): ClientParts {
  const weights = limits.callerWeights;
  const hasRoomAgain = (): void => post({ type: 'answersTaken' });
  const memory = new ClientMemory({ bytesMax: untakenBytesMax(limits), clock, hasRoomAgain, weights });
  const scheduler = new Scheduler({
    clock,
    weights,
    hasMemoryFor: (principal) => memory.hasRoomFor(principal),
    budgets: coreTuning?.budgets,
  });
  const { io } = scheduler;
  const intake = new FrameIntake({ frameBytesMax: clientFrameBytesMax(limits.requestBytesMax) }, io);
  const port = new ClientPort({ post, limits, arrived: (caller) => io.arrived(caller), clock, memory });
  return { memory, scheduler, intake, port };
}
