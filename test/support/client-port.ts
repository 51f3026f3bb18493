import { ClientPort } from '../../src/server/loop/clients/client-port.ts';
import { DEFAULT_LIMITS } from '../../src/wire/node-defaults.ts';
import { clientMemory } from './client-memory.ts';
import { stoppedClock } from './stopped-clock.ts';

/** The client port of a node whose event loop answers nothing by itself. */
export function clientPort(parts: Partial<ConstructorParameters<typeof ClientPort>[0]> = {}): ClientPort {
  return new ClientPort({
    post: () => {},
    limits: DEFAULT_LIMITS,
    clock: stoppedClock(),
    memory: clientMemory(),
    ...parts,
  });
}
