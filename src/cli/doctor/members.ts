/** Finds members that are missing or not working, and reports what that means for the quorum. */
import { forksIn } from '../cluster/health.ts';
import { NO_ANSWER } from '../cluster/status.ts';
import type { Finding } from './causes.ts';
import { DATA, onMachine, reachLine, renewLine, startLine } from './commands.ts';
import { duration } from './figures.ts';
import type { Absent, ClusterFacts, Present } from './cluster-facts.ts';
import { isRejoining, takesPart } from './cluster-facts.ts';
import { threshold } from './thresholds.ts';

export function quorum(patient: ClusterFacts): readonly Finding[] {
  const { present, absent, size, leader } = patient;
  const needed = Math.floor(size / 2) + 1;
  const lacking = [...present.filter((node) => !takesPart(node)), ...absent.filter((node) => !node.isLinked)];
  const nodes = lacking.map(({ id }) => id);
  const part = size - lacking.length;
  const shares = `${part} of ${size} nodes are available, and ${needed} are needed`;
  const command = remedyFor(patient, nodes[0]);
  if (part < needed) {
    const empty = present.filter(({ facts }) => facts.clusterId === null).map(({ id }) => id);
    const lost =
      size - empty.length < needed
        ? `. ${empty.join(', ')} have no data: start them with their former directories, or follow docs/operations.md#lose-a-majority`
        : '';
    const what = `no majority, so there are no writes: ${shares}${lost}`;
    return [{ cause: 'no-quorum', nodes, what, command }];
  }
  if (leader === null) {
    const what = `there is no leader, although ${part} of ${size} nodes are available: their logs show which nodes are connected`;
    return [{ cause: 'no-leader', nodes: [], what, command: 'quorate status' }];
  }
  if (size === 1) {
    const what = 'a cluster of 1 tolerates no failure; one of 3 tolerates one';
    return [{ cause: 'one-node', nodes: [], what, command: 'quorate member --help' }];
  }
  if (size === 2) {
    const what =
      'a cluster of 2 stops when one node fails, and if a disk is lost it has to be restored by hand: add a third node';
    return [{ cause: 'two-nodes', nodes: [], what, command: 'quorate member --help' }];
  }
  if (part > needed) return [];
  return [
    { cause: 'quorum-at-risk', nodes, what: `if one more node fails, the cluster stops: ${shares}`, command },
  ];
}

/** Returns the command that is recommended to fix node `id`, or `quorate status` if no problem was found with it. */
function remedyFor(patient: ClusterFacts, id: string | undefined): string {
  const own = [...missing(patient), ...unfit(patient)].find(({ nodes }) => nodes[0] === id);
  return own?.command ?? 'quorate status';
}

export function missing(patient: ClusterFacts): readonly Finding[] {
  return patient.absent.map((node) => absence(patient, node));
}

function absence(patient: ClusterFacts, { id, client, error, isLinked }: Absent): Finding {
  const nodes = [id];
  const at = client === '' ? '' : ` at ${client}`;
  if (error.includes('CERT_HAS_EXPIRED')) {
    const what = `the certificate of ${id} has expired: clients and nodes refuse it`;
    return { cause: 'certificate-ended', nodes, what, command: renewLine(patient) };
  }
  if (isLinked) {
    const what = `${id} does not answer this command${at} (${error}), but the other nodes are connected to it`;
    const hasTls = patient.present.some(({ facts }) => facts.certificateValidMs !== null);
    const command = client === '' ? 'quorate status' : `curl -v http${hasTls ? 's' : ''}://${client}/livez`;
    return { cause: 'node-out-of-reach', nodes, what, command };
  }
  if (error === NO_ANSWER) {
    const what = `${id} does not answer${at}: its process is paused or hangs, or its machine is down`;
    // The suggested SIGCONT is safe: it resumes a paused process and has no effect on a running one.
    return { cause: 'node-silent', nodes, what, command: onMachine(id, `pkill -CONT -f -- '--id ${id} '`) };
  }
  const why = client === '' ? 'no node is connected to it' : `no process answers at ${client} (${error})`;
  return {
    cause: 'node-gone',
    nodes,
    what: `${id} is not reachable: ${why}`,
    command: startLine(patient, id),
  };
}

/** Reports each learner at the level `note`, to show an operator why `quorate member add` has not finished yet. */
export function joining({ learners }: ClusterFacts): readonly Finding[] {
  return learners.map(({ id, error }) => {
    const [why, command] =
      error === null
        ? ['it is fetching the data', 'quorate member list']
        : [`it does not answer (${error}). To remove it:`, `quorate member remove ${id}`];
    return {
      cause: 'node-joining',
      nodes: [id],
      what: `${id} is a new member and not a voter yet: ${why}`,
      command,
    };
  });
}

export function unfit(patient: ClusterFacts): readonly Finding[] {
  return patient.present.flatMap((node) => [...unready(patient, node), ...behind(patient, node)]);
}

function unready(patient: ClusterFacts, { id, facts }: Present): readonly Finding[] {
  const { phase, waitingFor, uptimeMs } = facts;
  if (phase === 'stalled') {
    const what = `${id} stores and serves nothing: ${waitingFor}`;
    return [
      { cause: 'disk-stalled', nodes: [id], what, command: onMachine(id, 'dmesg | tail; iostat -x 1 3') },
    ];
  }
  if (phase === 'recovering' || isRejoining(facts)) {
    const why = phase === 'recovering' ? waitingFor : 'it has no vote yet, so keep the other nodes running';
    const what = `${id} is fetching its data from the others: ${why}`;
    return [{ cause: 'node-recovering', nodes: [id], what, command: 'quorate status' }];
  }
  if (phase !== 'starting' || uptimeMs < threshold('startingMs')) return [];
  const what = `${id} has been starting for ${duration(uptimeMs)}: ${waitingFor}`;
  const unheard = facts.members.find(({ linked }) => !linked);
  const command = unheard === undefined ? onMachine(id, `df -h ${DATA}`) : reachLine(patient, id, unheard.id);
  return [{ cause: 'node-starting', nodes: [id], what, command }];
}

function behind({ present }: ClusterFacts, { id, facts }: Present): readonly Finding[] {
  if (facts.phase !== 'serving') return [];
  const committed = Math.max(...present.map((each) => each.facts.commitIndex));
  const lag = committed - facts.appliedIndex;
  if (!facts.isBehind && lag < threshold('behindEntries')) return [];
  const how = facts.isBehind ? 'is fetching a snapshot' : `is ${lag} entries behind`;
  return [
    {
      cause: 'node-behind',
      nodes: [id],
      what: `${id} ${how}; it catches up by itself`,
      command: 'quorate top',
    },
  ];
}

export function forked({ present }: ClusterFacts): readonly Finding[] {
  return forksIn(present.map(({ facts }) => facts)).map(({ stopped, message }) => ({
    cause: 'history-forked',
    nodes: stopped === null ? [] : [stopped],
    what: message,
    command:
      stopped === null
        ? 'quorate status'
        : `${onMachine(stopped, `quorate snapshot save ${stopped}.snapshot --data ${DATA}`)}, after stopping it`,
  }));
}

export function wrongStates({ present }: ClusterFacts): readonly Finding[] {
  const undecided = present.flatMap(({ facts: { integrity } }): readonly Finding[] => {
    if (integrity.undecided === null) return [];
    // The nodes' states differ, and it is unknown which is correct. A running node refuses to back up a state that may
    // be wrong, so the recommended command reads the data directory of a stopped node.
    const command = `quorate snapshot save NODE.snapshot --data ${DATA}   # for each node, after stopping it; then decide which to restore`;
    return [{ cause: 'state-undecided', nodes: [], what: integrity.undecided, command }];
  });
  const contested = [...new Set(present.flatMap(({ facts }) => facts.contested))].map((id): Finding => {
    const what = `two processes run as ${id}, one of them with a copy of its data: stop one of them`;
    return {
      cause: 'node-contested',
      nodes: [id],
      what,
      command: `pgrep -af -- '--id ${id} '   # on each machine that may run it`,
    };
  });
  return [...undecided.slice(0, 1), ...contested];
}
