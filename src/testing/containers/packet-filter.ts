/**
 * Determines which packets a host receives, with rules of nftables in its network namespace. Each peer has
 * its own set of rules:
 *
 *   condition   rule for packets from the peer
 *   pass        counted as passed
 *   drop        counted as stopped and dropped
 *   lose 30     a random 30 % are counted as slowed and dropped, and TCP retransmits them; the others pass
 *   throttle    packets beyond the rate are counted as slowed and dropped, and TCP slows down; the others pass
 *
 * Counters are separate objects that are created once. They keep their values when the rules are replaced,
 * but newer kernels reset them if they are added again. All rules are replaced in one transaction, so no
 * packet passes in between.
 */
import { CLIENT_PORT } from './node-command.ts';
import type { Pod } from './pod.ts';

export type LinkCondition =
  | { readonly kind: 'pass' }
  | { readonly kind: 'drop' }
  | { readonly kind: 'lose'; readonly percent: number }
  | { readonly kind: 'throttle'; readonly bytesPerSecond: number };

export const PASS: LinkCondition = { kind: 'pass' };
export const DROP: LinkCondition = { kind: 'drop' };

/** What is dropped between a node and its clients. */
export type ClientPacketLoss = 'nothing' | 'responses' | 'everything';

/** A container of the application, by its addresses in the cluster's network. */
export type ClientAddresses = Pick<Pod, 'address' | 'mac'>;

export interface TrafficCounters {
  readonly passedBytes: number;
  readonly stoppedBytes: number;
  readonly slowedBytes: number;
}

export const ZERO_COUNTERS: TrafficCounters = { passedBytes: 0, stoppedBytes: 0, slowedBytes: 0 };

interface HeardFrom {
  readonly peer: string;
  readonly mac: string;
  readonly condition: LinkCondition;
}

const TABLE = 'inet quorate';
/** The name under which responses to clients are counted. */
export const RESPONSES_COUNTER_NAME = 'responses';
/**
 * The burst that a throttled link allows, in addition to the one second that the kernel always allows: a few
 * full frames.
 */
export const BURST_BYTES = 16_384;

export class PacketFilter {
  readonly #pod: Pod;

  constructor(pod: Pod) {
    this.#pod = pod;
  }

  /** Call this once, before the first fault. */
  async open(peers: readonly string[]): Promise<void> {
    await this.#pod.run('nft', ['-f', '-'], tableOf(peers));
  }

  /** Replaces all rules at once. No packet passes between this host and the `blocked` clients. */
  async hear(
    from: readonly HeardFrom[],
    clientLoss: ClientPacketLoss,
    blocked: readonly ClientAddresses[],
  ): Promise<void> {
    await this.#pod.run('nft', ['-f', '-'], rulesOf(from, clientLoss, blocked));
  }

  /** Returns the counters by the name of the peer. */
  async counted(): Promise<ReadonlyMap<string, TrafficCounters>> {
    const text = await this.#pod.run('nft', ['--json', 'list', 'counters', 'table', ...TABLE.split(' ')]);
    const bytes = new Map(countersIn(text).map(({ name, bytes: counted }) => [name, counted]));
    const names = [...bytes.keys()].filter((name) => name.startsWith('passed_'));
    return new Map(
      names.map((name) => {
        const peer = name.slice('passed_'.length);
        const of = (what: string): number => bytes.get(`${what}_${peer}`) ?? 0;
        return [peer, { passedBytes: of('passed'), stoppedBytes: of('stopped'), slowedBytes: of('slowed') }];
      }),
    );
  }

  /** Closes the host's ends of its connections with a peer. Returns their number. */
  async reset(address: string): Promise<number> {
    const said = await this.#pod.run('ss', ['--kill', '--no-header', '--tcp', 'dst', address]);
    return said.split('\n').filter((line) => line.trim() !== '').length;
  }
}

/** Returns the rules as nft reads them. */
function tableOf(peers: readonly string[]): string {
  const counters = [...peers, RESPONSES_COUNTER_NAME].flatMap((peer) => [
    `add counter ${TABLE} passed_${peer}`,
    `add counter ${TABLE} stopped_${peer}`,
    `add counter ${TABLE} slowed_${peer}`,
  ]);
  return lines([
    `add table ${TABLE}`,
    ...counters,
    `add chain ${TABLE} hears { type filter hook input priority 0; }`,
    `add chain ${TABLE} answers { type filter hook output priority 0; }`,
  ]);
}

function rulesOf(
  from: readonly HeardFrom[],
  clientLoss: ClientPacketLoss,
  blocked: readonly ClientAddresses[],
): string {
  return lines([
    `flush chain ${TABLE} hears`,
    `flush chain ${TABLE} answers`,
    ...from.flatMap(rulesFor),
    ...clientRules(clientLoss),
    ...blocked.flatMap(({ address, mac }) => [
      `add rule ${TABLE} hears ether saddr ${mac} drop`,
      `add rule ${TABLE} answers ip daddr ${address} drop`,
    ]),
  ]);
}

/** Leaves the loopback interface open, through which the control port reaches the node. */
function clientRules(loss: ClientPacketLoss): readonly string[] {
  const requests = `add rule ${TABLE} hears iif != lo tcp dport ${CLIENT_PORT} drop`;
  const responses = `add rule ${TABLE} answers oif != lo tcp sport ${CLIENT_PORT} counter name stopped_${RESPONSES_COUNTER_NAME} drop`;
  return { nothing: [], responses: [responses], everything: [requests, responses] }[loss];
}

function lines(commands: readonly string[]): string {
  return `${commands.join('\n')}\n`;
}

function rulesFor({ peer, mac, condition }: HeardFrom): readonly string[] {
  const each = `add rule ${TABLE} hears ether saddr ${mac}`;
  const stop = `counter name stopped_${peer} drop`;
  const slow = `counter name slowed_${peer} drop`;
  const pass = `${each} counter name passed_${peer}`;
  switch (condition.kind) {
    case 'pass':
      return [pass];
    case 'drop':
      return [`${each} ${stop}`];
    case 'lose':
      return [`${each} numgen random mod 100 < ${condition.percent} ${slow}`, pass];
    case 'throttle': {
      const rate = `limit rate over ${condition.bytesPerSecond} bytes/second burst ${BURST_BYTES} bytes`;
      return [`${each} ${rate} ${slow}`, pass];
    }
  }
}

interface NamedCounter {
  readonly name: string;
  readonly bytes: number;
}

function countersIn(json: string): readonly NamedCounter[] {
  const parsed: unknown = JSON.parse(json);
  if (!hasList(parsed)) throw new Error(`unexpected nft output: ${json}`);
  return parsed.nftables.flatMap((each) => (isCounter(each) ? [each.counter] : []));
}

function hasList(value: unknown): value is { readonly nftables: readonly unknown[] } {
  return typeof value === 'object' && value !== null && 'nftables' in value && Array.isArray(value.nftables);
}

function isCounter(value: unknown): value is { readonly counter: NamedCounter } {
  if (typeof value !== 'object' || value === null || !('counter' in value)) return false;
  const { counter } = value;
  return typeof counter === 'object' && counter !== null && 'name' in counter && 'bytes' in counter;
}
