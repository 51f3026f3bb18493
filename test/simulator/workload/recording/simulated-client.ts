/**
 * Runs the real SDK on a simulated client machine, with simulated sockets and timers. The machine itself
 * never fails, but its connections do.
 */
import type { Cancel } from '../../../../src/base/clock.ts';
import type { RandomStream } from '../../../../src/base/seeded-random.ts';
import { EngineDriver } from '../../../../src/client/requests/driver.ts';
import type { ClientSocket, Platform, SocketEvents } from '../../../../src/client/requests/platform.ts';
import type { ClientPrincipal } from '../../../../src/kv/contract/principal.ts';
import { isBytes } from '../../../../src/wire/bytes/is-bytes.ts';
import { addressPrincipal } from '../../../../src/wire/names/client-address.ts';
import { parseEndpoint } from '../../../../src/wire/names/endpoints.ts';
import type { Kernel } from '../../kernel/kernel.ts';
import type { HostProcess } from '../../network/host-process.ts';
import type { Network } from '../../network/network.ts';
import type { SimulatedSocket } from '../../network/simulated-socket.ts';

export interface ClientContext {
  readonly kernel: Kernel;
  readonly network: Network;
}

/** The SDK only dials, so a load balancer can take the place of the network. */
interface DriverContext {
  readonly kernel: Kernel;
  readonly network: Pick<Network, 'dial'>;
}

export interface SimulatedClientSettings {
  readonly seeds: readonly string[];
  readonly discover: boolean;
  readonly sessions: boolean;
  readonly sessionTtlMs: number;
  /** The id of the only cluster that the client accepts. @default the first that answers */
  readonly cluster?: string;
}

export type ClientMachineOptions = Required<Pick<HostProcess, 'followsStream' | 'principal' | 'admit'>>;

export class ClientHost implements HostProcess {
  readonly host: string;
  readonly followsStream: boolean;
  readonly principal: () => ClientPrincipal;
  readonly admit: HostProcess['admit'];
  readonly #kernel: Kernel;

  constructor(
    host: string,
    kernel: Kernel,
    {
      followsStream = false,
      principal = () => addressPrincipal(host),
      admit,
    }: Partial<ClientMachineOptions> = {},
  ) {
    this.host = host;
    this.followsStream = followsStream;
    this.principal = principal;
    this.admit = admit;
    this.#kernel = kernel;
  }

  get isAlive(): boolean {
    return true;
  }

  /** Returns the time of the machine's monotonic clock. */
  now(): number {
    return this.#kernel.now();
  }

  /** Returns the machine's time of day. */
  wallNow(): number {
    return this.#kernel.now();
  }

  schedule(delayMs: number, task: () => void): Cancel {
    return this.#kernel.schedule(delayMs, () => this.run(task));
  }

  /**
   * Runs a task at once. Any SDK task may settle a promise, so the simulation kernel must then run promise
   * callbacks.
   */
  run(task: () => void): void {
    this.#kernel.expectMicrotasks();
    try {
      task();
    } catch (error) {
      this.#kernel.fail(error);
    }
  }
}

export function simulatedDriver(
  machine: ClientHost,
  world: DriverContext,
  random: RandomStream,
  { seeds, discover, sessions, sessionTtlMs, cluster }: SimulatedClientSettings,
): EngineDriver {
  return new EngineDriver(simulatedPlatform(machine, world, random), {
    seeds,
    retry: true,
    discover,
    sessions,
    sessionTtlMs,
    clusterId: cluster ?? null,
    clientName: machine.host,
  });
}

function simulatedPlatform(
  machine: ClientHost,
  { kernel, network }: DriverContext,
  random: RandomStream,
): Platform {
  return {
    now: () => machine.now(),
    wallNow: () => machine.wallNow(),
    random: () => random.uint32() / 2 ** 32,
    label: () => machine.host,
    schedule: (delayMs, run) => machine.schedule(delayMs, run),
    endOfTurn: (run) => void kernel.schedule(0, () => machine.run(run)),
    openSocket: (url, _subprotocol, events) =>
      clientSocket(network.dial(machine, parseEndpoint(url.replace('ws://', ''))), events),
  };
}

function clientSocket(socket: SimulatedSocket, events: SocketEvents): ClientSocket {
  let reason = 'the connection was closed';
  socket.on('open', () => events.opened());
  socket.on('message', (data) => {
    if (isBytes(data)) events.frame(data);
  });
  socket.on('error', (error) => {
    reason = error.message;
  });
  socket.on('close', () => events.closed(reason));
  return {
    send: (frame) => socket.send(frame),
    close: () => socket.close(),
  };
}
