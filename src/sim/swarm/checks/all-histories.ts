/** The checks that hold however many histories a cluster has. They apply from the start to the end of every run. */
import type { Restored } from '../../../server/backups/restored-directories.ts';
import { type BeginningFacts, Beginnings } from '../../laws/histories/beginnings.ts';
import { ClientViews } from '../../laws/histories/client-views.ts';
import { KeepsItsHistory } from '../../laws/histories/keeps-its-history.ts';
import { SamePast } from '../../laws/histories/same-past.ts';
import type { Law, Observation } from '../../laws/model/law.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';

export class AllHistories {
  readonly beginnings: Beginnings;
  readonly pasts: KeepsItsHistory;
  readonly views = new ClientViews();
  readonly #laws: readonly Law[];

  constructor(nodes: readonly SimulatedNode[], facts: BeginningFacts) {
    this.beginnings = new Beginnings(facts);
    this.pasts = new KeepsItsHistory((name) => {
      const machine = nodes.find(({ id }) => id === name)?.running?.core?.machine;
      return `${machine?.revision} ${machine?.clusterTimeMs}`;
    });
    this.#laws = [this.beginnings, new SamePast(), this.pasts];
  }

  /** @throws LawBroken */
  observe(observation: Observation, nowMs: number): void {
    for (const law of this.#laws) if (law.hears.includes(observation.type)) law.observe(observation, nowMs);
  }

  /** Reports that `hosts` get the directories of a restored cluster. */
  restored({ genesis, start }: Restored, hosts: readonly SimulatedNode[]): void {
    this.beginnings.restored(genesis.clusterId);
    this.views.restored(start.revision);
    for (const { id } of hosts) this.pasts.lostItsData(id);
  }
}
