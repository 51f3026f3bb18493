/**
 * All figures that a workload can return, with the names for the report.
 * @typedef {keyof typeof FIGURES} FigureName
 * @typedef {Partial<Record<FigureName, number>>} Figures
 */
export const FIGURES = {
  opsPerSecond: 'ops/s',
  earlyPerSecond: 'ops/s in the first seconds',
  p50Ms: 'p50 ms',
  p99Ms: 'p99 ms',
  jobsPerSecond: 'jobs/s',
  putsPerSecond: 'puts/s of the same clients',
  jobsPerPut: 'jobs as a share of the puts',
  requestsPerJob: 'requests for each job',
  eventsPerSecond: 'events/s',
  delayP50Ms: 'events, p50 ms after the put began',
  delayP99Ms: 'events, p99 ms',
  deliveredPercent: 'delivered in the window %',
  serverCpuUs: 'servers, µs CPU/op',
  clientCpuUs: 'client, µs CPU/op',
  killMs: 'after kill -9: ms to the first acknowledged put',
  stopMs: 'after SIGTERM: ms without any acknowledged put',
  healthyP50Ms: 'healthy, p50 ms',
  recoverySeconds: 's until p50 is within twice the healthy value',
  finalP50Ms: 'after 15 s, p50 ms',
  finalP90Ms: 'after 15 s, p90 ms',
  caughtUpMs: 'ms from start to the last key',
  duringCatchUpPercent: 'during a catch-up, % of the usual rate',
  duringBackupPercent: 'during a backup, % of the usual rate',
  loadSeconds: 'loading by etcd’s API, s',
  restartSeconds: 'restart after a kill, s',
  saveSeconds: 'snapshot save, s',
  restoreSeconds: 'restore and first start, s',
  restoreCommandSeconds: 'restore alone, s',
  loadCpuSeconds: 'loading, s CPU of the node',
  backupMib: 'backup, MiB',
  firstPerSecond: 'first tenth, puts/s',
  lastPerSecond: 'last tenth, puts/s',
  declinePercent: 'decline %',
  restartMs: 'restart of a follower, ms',
  diskMib: 'disk, MiB a node',
  peakPerSecond: 'peak, puts/s',
  offeredPerSecond: 'offered, puts/s',
  goodPerSecond: 'answered in time, puts/s',
  goodputPercent: 'answered in time, % of peak',
  perCpuPercent: 'the same for each second of the nodes’ CPU, % of peak',
  elections: 'elections meanwhile',
  recoveryMs: 'ms to the first acknowledged put afterwards',
  afterPercent: 'afterwards, % of peak',
  idleCpuMs: 'all nodes, ms CPU each second',
  rssMib: 'RSS of the largest node, MiB',
  startCpuMs: 'all nodes, ms CPU until they were ready',
  gibPerDay: 'GiB that each node writes in a day',
  timesEmpty: 'CPU, as a multiple of an empty Node.js program’s',
  commandCpuMs: 'the command, ms CPU',
  emptyCpuMs: 'the empty program, ms CPU',
  failed: 'failed',
  leaderRssMib: 'leader, peak RSS MiB',
  followerRssMib: 'follower, peak RSS MiB',
  othersPercent: 'CPU used by others %',
};

/** In the order of the report's columns. */
export const FIGURE_NAMES = Object.keys(FIGURES).filter(isFigureName);

/** @param {string} name @returns {name is FigureName} */
function isFigureName(name) {
  return name in FIGURES;
}

/** The compared figures for which less is better, and what each measures. @type {Partial<Record<FigureName, string>>} */
export const COSTS = {
  killMs: 'time',
  finalP50Ms: 'time',
  caughtUpMs: 'time',
  loadSeconds: 'time',
  restartSeconds: 'time',
  saveSeconds: 'time',
  restoreSeconds: 'time',
  idleCpuMs: 'CPU time',
  timesEmpty: 'CPU time',
  rssMib: 'memory',
  gibPerDay: 'bytes',
  requestsPerJob: 'requests',
};
