/**
 * Reads the unquoted values of YAML. Spring and Helm follow YAML 1.1, and most other programs YAML 1.2.
 *
 *   written                     value of a key   item of a list   field of a stored object
 *   true, 1.10                  as written       as written       as written
 *   False, 0x1F, .5             false, 31, 0.5   the same         the same
 *   no, on, y, 007, +49         as written       a string         rejected
 *   Null, NULL                  rejected         null             null
 *   1_000, 0o17, 12:30, .inf    rejected         rejected         rejected
 */
import { type Place, PlacedScalar } from './tree.ts';

const NULL = /^(?:null|~|)$/u;
const JSON_LITERAL = /^(?:true|false|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?)$/u;
const BOOLEAN = /^(?:True|TRUE|False|FALSE)$/u;
const YAML_1_1_BOOLEAN = /^(?:[yYnN]|[yY]es|YES|[nN]o|NO|[oO]n|ON|[oO]ff|OFF)$/u;
const DECIMAL = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?$/u;
const HEXADECIMAL = /^0x[\da-fA-F]+$/u;
const OTHER_BASE = /^[+-]?(?:0x[\da-f]+|0o[0-7]+|0b[01]+|[1-9]\d*(?::[0-5]?\d){1,8}(?:\.\d*)?)$/iu;
const NOT_FINITE = /^(?:[+-]?\.(?:inf|Inf|INF)|\.(?:nan|NaN|NAN))$/u;

/** Throws the error for the line of the value. */
type Reject = (problem: string, hint: string) => never;

/** Returns the node for an unquoted value. `reject` is called only if the value is stored. */
export function readPlainScalar(source: string, reject: Reject): unknown {
  if (NULL.test(source)) return null;
  if (JSON_LITERAL.test(source)) return JSON.rawJSON(source);
  if (BOOLEAN.test(source)) return JSON.rawJSON(source.toLowerCase());
  if (HEXADECIMAL.test(source) && Number.isSafeInteger(Number(source))) {
    return JSON.rawJSON(`${Number(source)}`);
  }

  const rejectedAs = (places: readonly Place[], problem: string, spelling: string, node: unknown = source) =>
    new PlacedScalar((place) =>
      places.includes(place) ? reject(problem, `write ${spelling}, or put the value in quotes`) : node,
    );
  if (source === 'Null' || source === 'NULL') {
    return rejectedAs(
      ['value'],
      'only null in lowercase, ~ or an empty value leaves out a key',
      'null',
      null,
    );
  }
  if (YAML_1_1_BOOLEAN.test(source)) {
    return rejectedAs(
      ['field'],
      'programs disagree on whether the value is a boolean or text',
      'true or false',
    );
  }
  if (DECIMAL.test(source)) {
    if (!/^(?:\+|-?0\d)/u.test(source)) {
      return JSON.rawJSON(source.replace(/(?<!\d)\./u, '0.').replace(/\.(?!\d)/u, '.0'));
    }
    const problem = 'programs disagree on a number with a leading 0 or +, which JSON does not allow';
    return rejectedAs(['field'], problem, 'a plain decimal number');
  }
  if (NOT_FINITE.test(source)) {
    return rejectedAs(['value', 'item', 'field'], 'the number is not finite', 'a plain decimal number');
  }
  const digits = /^[\d+.-]/u.test(source) ? source.replaceAll('_', '') : '';
  if (DECIMAL.test(digits) || OTHER_BASE.test(digits)) {
    const problem = 'programs disagree on whether the value is a number or text';
    return rejectedAs(['value', 'item', 'field'], problem, 'a plain decimal number');
  }
  return source;
}
