/**
 * Founds a cluster by running the pure state machine of bootstrap.ts with real connections and a real data directory.
 * Calls `founded` once, when the genesis record (cluster id and first voters) is durable.
 */
import type { PeerLinks } from '../../transport/index.ts';
import type { Genesis, PeerHello } from '../../wire/messages/peer-protocol.ts';
import { bootstrapStep, NOT_STARTED } from './bootstrap.ts';
import type { Bootstrap, BootstrapAction, BootstrapInput, BootstrapSelf } from './bootstrap.ts';

export interface FoundingEffects {
  /** Writes the genesis record to the data directory. Rejects if the record could not be made durable. */
  store(genesis: Genesis): Promise<void>;
  founded(genesis: Genesis): void;
  /** Called if the genesis record could not be written to disk. */
  failed(error: unknown): void;
}

interface FoundingParts {
  readonly self: BootstrapSelf;
  readonly links: Pick<PeerLinks, 'send' | 'flush' | 'setGenesis'>;
  readonly drawn: string;
  readonly effects: FoundingEffects;
}

export class Founding {
  readonly #self: BootstrapSelf;
  readonly #links: Pick<PeerLinks, 'send' | 'flush' | 'setGenesis'>;
  readonly #effects: FoundingEffects;
  /** The random cluster id that is used if this node founds the cluster. */
  readonly #drawn: string;
  #state: Bootstrap = NOT_STARTED;

  constructor({ self, links, drawn, effects }: FoundingParts) {
    this.#self = self;
    this.#links = links;
    this.#drawn = drawn;
    this.#effects = effects;
  }

  /** A status message that says what this node is waiting for before it can serve. */
  get waitingFor(): string {
    if (this.#state.phase !== 'fresh') return 'opening the log';
    const { linked } = this.#state;
    const missing = this.#self.voters.filter((id) => id !== this.#self.nodeId && !linked.has(id));
    if (missing.length === 0) return 'waiting for the cluster to be founded';
    return `waiting for ${missing.join(', ')}: a new cluster starts once all its nodes are connected`;
  }

  /** True while this node has neither created nor received a genesis record (cluster id and first voters). */
  get isFresh(): boolean {
    return this.#state.phase === 'fresh';
  }

  start(stored: Genesis | null): void {
    this.#step({ type: 'start', stored });
  }

  linkUp(hello: PeerHello): void {
    this.#step({ type: 'linkUp', hello });
  }

  linkDown(peer: string): void {
    this.#step({ type: 'linkDown', peer });
  }

  genesis(from: string, genesis: Genesis): void {
    this.#step({ type: 'genesis', from, genesis });
  }

  #step(input: BootstrapInput): void {
    const { state, actions } = bootstrapStep(this.#self, this.#state, input, this.#drawn);
    this.#state = state;
    for (const action of actions) this.#do(action);
    this.#links.flush();
  }

  #do(action: BootstrapAction): void {
    switch (action.type) {
      case 'announce':
        this.#links.setGenesis(action.genesis);
        break;
      case 'store':
        this.#effects.store(action.genesis).then(
          () => this.#step({ type: 'stored' }),
          (error: unknown) => this.#effects.failed(error),
        );
        break;
      case 'send':
        this.#links.send(action.peer, { type: 'genesis', genesis: action.genesis });
        break;
      case 'founded':
        this.#effects.founded(action.genesis);
        break;
      case 'reject':
        // Nothing to do if a peer's genesis record (cluster id and first voters) was rejected. If the record does not
        // list this node, the node gets into the cluster by sending join requests (place-search.ts).
        break;
    }
  }
}
