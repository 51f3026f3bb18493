/** Names of faults without spaces, for the command line: `slow-disk`. */
import { invalidArgumentError } from '../../../src/wire/errors.ts';
import { FAULT_KINDS, type FaultKind } from '../index.ts';

export function toCliFaultName(kind: string): string {
  return kind.replaceAll(' ', '-');
}

export function parseFaultKinds(names: readonly string[]): readonly FaultKind[] {
  return names.map((name) => {
    const kind = FAULT_KINDS.find((each) => toCliFaultName(each) === toCliFaultName(name));
    if (kind !== undefined) return kind;
    const hint = `--faults accepts ${FAULT_KINDS.map(toCliFaultName).join(', ')}`;
    throw invalidArgumentError(`unknown fault "${name}"`, hint);
  });
}
