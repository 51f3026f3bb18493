/**
 * Simulates machines, disks and connections around the real `bootstrapStep` and the real `checkHello`. Every
 * possible fault is a separate step: a crash before or after a write, a wipe, a connection that is closed on
 * one side only, and delayed messages. Hello, ping and replacement are handled in the same order as in
 * transport/peers/peer-link.ts.
 */

import type {
  BootstrapAction,
  BootstrapInput,
} from '../../../../../src/server/cluster/bootstrap/bootstrap.ts';
import { bootstrapStep, NOT_STARTED } from '../../../../../src/server/cluster/bootstrap/bootstrap.ts';
import type { PeerIdentity } from '../../../../../src/transport/peers/handshake.ts';
import { checkHello, createHello } from '../../../../../src/transport/peers/handshake.ts';
import type { Genesis, PeerHello } from '../../../../../src/wire/messages/peer-protocol.ts';
import type { End, Place, Process, Step } from './bootstrap-world-parts.ts';
import { worldKey } from './bootstrap-world-parts.ts';

export class World {
  readonly places = new Map<string, Place>();
  readonly rejections: string[] = [];
  /** Every record that was ever durable on any disk. */
  readonly durable: Genesis[] = [];
  readonly #voters: readonly string[];
  #ends: End[] = [];
  #drawn = 0;

  /** `places` maps the name of each machine to the id of its node. */
  constructor(voters: readonly string[], places: Readonly<Record<string, string>>) {
    this.#voters = voters;
    for (const [name, id] of Object.entries(places)) {
      this.places.set(name, { name, id, disk: { incarnation: this.#draw(), genesis: null }, process: null });
    }
  }

  place(name: string): Place {
    const found = this.places.get(name);
    if (found === undefined) throw new Error(`no place ${name}`);
    return found;
  }

  /** Copies a disk to a second machine with the same node id. */
  clone(from: string, to: string): void {
    const { id, disk } = this.place(from);
    this.places.set(to, { name: to, id, disk: { ...disk }, process: null });
  }

  /** Returns all possible next events. */
  possible(): Step[] {
    const steps: Step[] = [];
    for (const place of this.places.values()) {
      const { name, id, process } = place;
      if (process === null) {
        steps.push({ type: 'start', place: name });
        if (!this.#lastWordsOf(place)) steps.push({ type: 'wipe', place: name });
        continue;
      }
      steps.push({ type: 'crash', place: name });
      if (process.storing !== null) {
        steps.push({ type: 'stored', place: name }, { type: 'crashWhileStoring', place: name });
      }
      for (const to of this.places.values()) {
        if (id < to.id && to.process !== null && !process.slots.has(to.id)) {
          steps.push({ type: 'dial', place: name, to: to.name });
        }
      }
    }
    this.#ends.forEach((end, index) => {
      if (end.phase === 'ended') return;
      if (end.inbox.length > 0) steps.push({ type: 'deliver', end: index });
      if (end.other === null) steps.push({ type: 'notice', end: index });
    });
    // `init` comes last, so that `settle` first delivers what is on its way. Where it would do nothing, it is
    // left out.
    for (const { name, process } of this.places.values()) {
      const state = process?.state;
      const isIdle = state?.phase === 'fresh' && state.awaited.length === 0 && state.knownMember === null;
      if (isIdle && state.linked.size === this.#voters.length - 1) steps.push({ type: 'init', place: name });
    }
    return steps;
  }

  take(step: Step): void {
    switch (step.type) {
      case 'start':
        this.#start(this.place(step.place));
        break;
      case 'crash':
        this.#crash(this.place(step.place));
        break;
      case 'crashWhileStoring':
        this.#write(this.place(step.place));
        this.#crash(this.place(step.place));
        break;
      case 'stored':
        this.#write(this.place(step.place));
        this.#feed(this.place(step.place), { type: 'stored' });
        break;
      case 'wipe':
        Object.assign(this.place(step.place).disk, { incarnation: this.#draw(), genesis: null });
        break;
      case 'init':
        this.#feed(this.place(step.place), { type: 'init', minUptimeMs: 0, uptimeMs: 0 });
        break;
      case 'greet':
        this.#feed(this.place(step.place), { type: 'clusterExists', member: 'stranger' });
        break;
      case 'dial':
        this.#dial(this.place(step.place), this.place(step.to));
        break;
      case 'deliver':
        this.#deliver(this.#end(step.end));
        break;
      case 'notice':
        this.#close(this.#end(step.end));
        break;
    }
    this.#ends = this.#ends.filter((end) => end.phase !== 'ended');
  }

  /** Runs without further faults until there is nothing left to do. */
  settle(): void {
    for (let step = 0; step < 2_000; step += 1) {
      const next = this.possible().find(
        ({ type }) => type !== 'crash' && type !== 'crashWhileStoring' && type !== 'wipe',
      );
      if (next === undefined) return;
      this.take(next);
    }
    // Rejected peers reconnect forever.
  }

  /** Returns equal keys for two states in which the same events are possible. */
  key(): string {
    return worldKey([...this.places.values()], this.#ends);
  }

  /**
   * Whether a dead member's last messages have not been read yet. Operators do not wipe a disk and start on
   * it again within the time that a message spends in a socket. If they did, and also wiped the initial
   * member, a late genesis could block its receiver. The initial member's own last messages may be late,
   * because its next link ends the one with these messages.
   */
  #lastWordsOf({ name, id }: Place): boolean {
    if (id === this.#voters[0]) return false;
    return this.#ends.some((end) => end.from === name && end.other === null && end.inbox.length > 0);
  }

  #draw(): string {
    this.#drawn += 1;
    return String(this.#drawn).padStart(32, '0');
  }

  #end(index: number): End {
    const end = this.#ends[index];
    if (end === undefined) throw new Error(`no end ${index}`);
    return end;
  }

  #self({ id, disk }: Place): PeerIdentity {
    return {
      zone: null,
      minLevel: 3,
      maxLevel: 3,
      clusterName: 'same',
      nodeId: id,
      incarnation: disk.incarnation,
      processId: '0'.repeat(32),
      voters: this.#voters,
      client: '',
      settings: {},
    };
  }

  #start(place: Place): void {
    const slots = new Map<string, End>();
    place.process = { state: NOT_STARTED, announced: null, storing: null, drawn: this.#draw(), slots };
    this.#feed(place, { type: 'start', stored: place.disk.genesis });
  }

  #crash(place: Place): void {
    place.process = null;
    // The other ends detect this later, after or instead of the messages in transit.
    for (const end of this.#ends) {
      if (end.place !== place.name || end.phase === 'ended') continue;
      if (end.other !== null) end.other.other = null;
      end.phase = 'ended';
    }
  }

  #write(place: Place): void {
    const genesis = place.process?.storing ?? null;
    if (genesis === null || place.process === null) throw new Error('nothing to write');
    if (place.disk.genesis !== null) throw new Error(`${place.name} stores a second genesis`);
    place.disk.genesis = genesis;
    place.process.storing = null;
    this.durable.push(genesis);
  }

  #feed(place: Place, input: BootstrapInput): void {
    const { process, disk, id } = place;
    if (process === null) throw new Error(`${place.name} is down`);
    const self = { nodeId: id, incarnation: disk.incarnation, clusterName: 'same', voters: this.#voters };
    const { state, actions } = bootstrapStep(self, process.state, input, process.drawn);
    process.state = state;
    for (const action of actions) this.#act(place, process, action);
  }

  #act(place: Place, process: Process, action: BootstrapAction): void {
    switch (action.type) {
      case 'announce':
        process.announced = action.genesis;
        for (const end of process.slots.values()) this.#judgeAgain(place, end);
        break;
      case 'store':
        if (process.storing !== null) throw new Error('two writes in flight');
        process.storing = action.genesis;
        break;
      case 'send': {
        const end = process.slots.get(action.peer);
        if (end?.phase === 'up') end.other?.inbox.push({ type: 'genesis', genesis: action.genesis });
        break;
      }
      case 'sendInit': {
        const end = process.slots.get(action.peer);
        if (end?.phase === 'up') end.other?.inbox.push(action.message);
        break;
      }
      case 'objected':
        break;
      case 'bootstrapped':
        if (place.disk.genesis?.clusterId !== action.genesis.clusterId) {
          throw new Error('votes before it is durable');
        }
        break;
      case 'reject':
        this.rejections.push(action.code);
        break;
    }
  }

  #dial(place: Place, to: Place): void {
    const near: End = {
      place: place.name,
      from: to.name,
      dialed: to.id,
      inbox: [],
      phase: 'greeting',
      hello: null,
      other: null,
    };
    const far: End = {
      place: to.name,
      from: place.name,
      dialed: null,
      inbox: [],
      phase: 'greeting',
      hello: null,
      other: near,
    };
    near.other = far;
    this.#ends.push(near, far);
    place.process?.slots.set(to.id, near);
    far.inbox.push(this.#hello(place, to.id));
  }

  #hello(place: Place, expects: string): PeerHello {
    return createHello({ self: this.#self(place), genesis: place.process?.announced ?? null }, expects);
  }

  #judge(place: Place, end: End, hello: PeerHello): boolean {
    const genesis = place.process?.announced ?? null;
    const verdict = checkHello({ self: this.#self(place), genesis, dialed: end.dialed }, hello);
    if (verdict.accept) return true;
    this.rejections.push(verdict.code);
    end.other?.inbox.push({ type: 'reject', code: verdict.code, message: '' });
    this.#close(end);
    return false;
  }

  #judgeAgain(place: Place, end: End): void {
    if (end.hello !== null && end.phase !== 'ended') this.#judge(place, end, end.hello);
  }

  #close(end: End): void {
    if (end.phase === 'ended') return;
    const wasUp = end.phase === 'up';
    end.phase = 'ended';
    if (end.other !== null) end.other.other = null;
    const place = this.place(end.place);
    const peer = end.dialed ?? end.hello?.nodeId ?? '';
    if (place.process?.slots.get(peer) === end) place.process.slots.delete(peer);
    if (wasUp) this.#feed(place, { type: 'linkDown', peer });
  }

  #deliver(end: End): void {
    const message = end.inbox.shift();
    const place = this.place(end.place);
    if (message === undefined || place.process === null) throw new Error('nothing to deliver');
    if (message.type === 'reject') return this.#close(end);
    if (message.type === 'hello') return this.#greeted(place, end, message);
    if (end.phase === 'confirming') this.#up(place, end);
    if (
      end.hello !== null &&
      (message.type === 'initPoll' || message.type === 'initResponse' || message.type === 'initAgreed')
    ) {
      this.#feed(place, { type: 'initMessage', from: end.hello.nodeId, message, uptimeMs: 0 });
    }
    if (message.type === 'genesis' && end.hello !== null) {
      this.#feed(place, { type: 'genesis', from: end.hello.nodeId, genesis: message.genesis });
    }
  }

  #greeted(place: Place, end: End, hello: PeerHello): void {
    if (!this.#judge(place, end, hello)) return;
    end.hello = hello;
    if (end.dialed !== null) {
      end.other?.inbox.push({ type: 'ping' });
      return this.#up(place, end);
    }
    end.phase = 'confirming';
    const old = place.process?.slots.get(hello.nodeId);
    place.process?.slots.set(hello.nodeId, end);
    if (old !== undefined) this.#close(old);
    end.other?.inbox.push(this.#hello(place, hello.nodeId));
  }

  #up(place: Place, end: End): void {
    end.phase = 'up';
    if (end.hello !== null) this.#feed(place, { type: 'linkUp', hello: end.hello });
  }
}
