/**
 * Bootstraps a cluster by running the pure state machine of bootstrap.ts with real connections and a real
 * data directory. Calls `bootstrapped` once, when the genesis record (cluster id and first voters) is
 * durable.
 */
import type { Clock, Millis } from '../../../base/clock.ts';
import type { PeerLinks } from '../../../transport/index.ts';
import type {
  ClusterInitMessage,
  ClusterInitRejection,
  Genesis,
  PeerHello,
  PeerMessageOf,
} from '../../../wire/messages/peer-protocol.ts';
import type { BootstrapAction, BootstrapInput, BootstrapLocalNode, BootstrapState } from './bootstrap.ts';
import { bootstrapStep, disconnectedVoters, findExistingClusterMember, NOT_STARTED } from './bootstrap.ts';

/** Why an attempt of `init` has not bootstrapped a cluster. `isFinal` is false if waiting may help. */
export interface InitFailureReason {
  readonly isFinal: boolean;
  readonly message: string;
}

const EMPTY_NODE_ADVICE =
  'this node has no data. For a new cluster, run quorate init once. ' +
  'After data loss, do not run init: the node rejoins automatically once it connects to its peers';

export interface BootstrapEffects {
  /** Returns why the connection to a peer has failed; null if the peer has not responded at all. */
  linkFailureOf(peer: string): string | null;
  /** Writes the genesis record to the data directory. Rejects if the record could not be made durable. */
  store(genesis: Genesis): Promise<void>;
  bootstrapped(genesis: Genesis): void;
  /** Called if the genesis record could not be written to disk. */
  failed(error: unknown): void;
}

interface BootstrapRunnerParts {
  readonly self: BootstrapLocalNode;
  readonly links: Pick<PeerLinks, 'send' | 'flush' | 'setGenesis'>;
  readonly newClusterId: string;
  readonly clock: Pick<Clock, 'now'>;
  readonly effects: BootstrapEffects;
}

export class BootstrapRunner {
  readonly #self: BootstrapLocalNode;
  readonly #links: Pick<PeerLinks, 'send' | 'flush' | 'setGenesis'>;
  readonly #effects: BootstrapEffects;
  /** The random cluster id that is used if this node bootstraps the cluster. */
  readonly #newClusterId: string;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #startedAt: Millis;
  #state: BootstrapState = NOT_STARTED;
  /** The latest objection to the running `init`. */
  #obstacle: InitFailureReason | null = null;
  #hasSentAgreement = false;

  constructor({ self, links, newClusterId, clock, effects }: BootstrapRunnerParts) {
    this.#clock = clock;
    this.#startedAt = clock.now();
    this.#self = self;
    this.#links = links;
    this.#newClusterId = newClusterId;
    this.#effects = effects;
  }

  /** A status message that says what this node is waiting for before it can serve. */
  get waitingFor(): string {
    if (this.#state.phase !== 'fresh') return 'opening the log';
    const member = findExistingClusterMember(this.#state);
    if (member !== null) {
      return `this node has no data and is requesting to join ${member}'s existing cluster; do not run quorate init`;
    }
    const missing = disconnectedVoters(this.#self, this.#state);
    return missing.length === 0
      ? EMPTY_NODE_ADVICE
      : `${EMPTY_NODE_ADVICE}. Not connected: ${missing.join(', ')}`;
  }

  /** True while this node is empty and has heard of no cluster. */
  get awaitsInit(): boolean {
    return this.#state.phase === 'fresh' && findExistingClusterMember(this.#state) === null;
  }

  get #uptimeMs(): Millis {
    return this.#clock.now() - this.#startedAt;
  }

  /** True while this node has neither created nor received a genesis record (cluster id and first voters). */
  get isFresh(): boolean {
    return this.#state.phase === 'fresh';
  }

  /**
   * True once this process has asked another node to create the genesis record. That request cannot be
   * canceled.
   */
  get hasSentAgreement(): boolean {
    return this.#hasSentAgreement;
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

  receive(from: string, message: ClusterInitMessage | PeerMessageOf<'genesis'>): void {
    if (message.type === 'genesis') this.#step({ type: 'genesis', from, genesis: message.genesis });
    else this.#step({ type: 'initMessage', from, message, uptimeMs: this.#uptimeMs });
  }

  /**
   * Records that `member` belongs to an existing cluster, or did. This process then objects to every `init`.
   */
  recordExistingCluster(member: string): void {
    this.#step({ type: 'clusterExists', member });
  }

  /**
   * Makes one attempt to bootstrap a cluster. Returns the latest objection, which may be one to an earlier
   * attempt.
   */
  attemptInit(minUptimeMs: Millis, firstRules: string | null = null): InitFailureReason | null {
    this.#step({ type: 'init', minUptimeMs, firstRules, uptimeMs: this.#uptimeMs });
    return this.isFresh ? this.#obstacle : null;
  }

  abandonInit(): void {
    this.#obstacle = null;
    this.#step({ type: 'initAbandoned' });
  }

  #step(input: BootstrapInput): void {
    const { state, actions } = bootstrapStep(this.#self, this.#state, input, this.#newClusterId);
    this.#state = state;
    for (const action of actions) this.#execute(action);
    this.#links.flush();
  }

  #explainObjection(by: string, { reason, nodes }: ClusterInitRejection): InitFailureReason {
    const named = nodes.join(', ');
    switch (reason) {
      case 'cluster': {
        const fact =
          named === by
            ? `${by} is a current or former member of an existing cluster`
            : `${by} was contacted by ${named}, which belongs to an existing cluster`;
        return { isFinal: true, message: fact };
      }
      case 'unlinked': {
        const failures = nodes.flatMap((id) =>
          by === this.#self.nodeId ? (this.#effects.linkFailureOf(id) ?? []) : [],
        );
        return { isFinal: false, message: [`${by} is not connected to ${named}`, ...failures].join('; ') };
      }
      case 'young':
        return {
          isFinal: false,
          message: `${by} started too recently to rule out an existing cluster`,
        };
    }
  }

  #execute(action: BootstrapAction): void {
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
      case 'sendInit':
        // From now on the cluster may be bootstrapped, so an earlier objection must not be reported as the
        // result.
        if (action.message.type === 'initAgreed') {
          this.#obstacle = null;
          this.#hasSentAgreement = true;
        }
        this.#links.send(action.peer, action.message);
        break;
      case 'objected':
        this.#obstacle = this.#explainObjection(action.by, action.objection);
        break;
      case 'bootstrapped':
        this.#effects.bootstrapped(action.genesis);
        break;
      case 'reject':
        // Nothing to do if a peer's genesis record (cluster id and first voters) was rejected. If the record
        // does not list this node, the node gets into the cluster by sending join requests
        // (join-scheduler.ts).
        break;
    }
  }
}
