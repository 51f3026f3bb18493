/**
 * Finds node certificates that have expired or soon will. Without a valid certificate, a node cannot serve or start.
 */
import type { Finding } from './causes.ts';
import { renewLine } from './commands.ts';
import { duration } from './figures.ts';
import type { ClusterFacts, Present } from './cluster-facts.ts';
import { threshold } from './thresholds.ts';

export function certificates(patient: ClusterFacts): readonly Finding[] {
  const dated = patient.present.flatMap((node) => {
    const { certificateValidMs: validMs } = node.facts;
    return validMs === null ? [] : [{ ...node, validMs }];
  });
  const ended = dated.filter(({ validMs }) => validMs <= 0);
  const ending = dated.filter(({ validMs }) => validMs > 0 && validMs < threshold('certificateMs'));
  const soonestMs = Math.min(...ending.map(({ validMs }) => validMs));
  const command = renewLine(patient);
  return [
    ...about('certificate-ended', ended, 'has expired: clients and nodes refuse it', command),
    ...about('certificate-ends', ending, `expires in ${duration(soonestMs)}`, command),
  ];
}

function about(
  cause: Finding['cause'],
  found: readonly Present[],
  how: string,
  command: string,
): readonly Finding[] {
  if (found.length === 0) return [];
  const nodes = found.map(({ id }) => id);
  return [{ cause, nodes, what: `the certificate of ${nodes.join(', ')} ${how}`, command }];
}
