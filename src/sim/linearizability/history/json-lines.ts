/**
 * Reads and writes a history of client operations as JSON Lines, one operation on each line. The fields are those of
 * history.ts; a field that has a default in operation-codecs.ts may be omitted. See docs/internals/simulator.md.
 */
import { READ_LEVELS } from '../../../wire/messages/read-level.ts';
import { isError } from '../../../wire/thrown.ts';
import { MalformedHistory } from './validate.ts';
import type { RecordedReadResponse, ClientOperation, History, RecordedOutcome } from './history.ts';
import { endMs, number, oneOf, record, text, union, JsonShapeError, withDefault } from './json-shape.ts';
import type { JsonShape } from './json-shape.ts';
import {
  operationShape,
  queryShape,
  responseShape,
  resultShape,
  optionalNumberShape,
} from './operation-codecs.ts';

const level = withDefault(oneOf(...READ_LEVELS), 'linearizable');
const response = record<RecordedReadResponse>({ revision: optionalNumberShape, level, result: resultShape });
const interval = { client: text, callId: number, callMs: number, returnMs: endMs };

const operations = union<'type', ClientOperation>('type', {
  write: { ...interval, operation: operationShape, outcome: outcomeShape(responseShape) },
  read: {
    ...interval,
    query: queryShape,
    level,
    minRevision: withDefault(number, 0),
    outcome: outcomeShape(response),
  },
});

function outcomeShape<Output>(output: JsonShape<Output>): JsonShape<RecordedOutcome<Output>> {
  return union<'type', RecordedOutcome<Output>>('type', { ok: { output }, failed: {}, unknown: {} });
}

/** Returns the operation as one line of JSON, without a line feed. */
export function writeLine(operation: ClientOperation): string {
  return JSON.stringify(operations.encode(operation));
}

/** Parses a history, skipping empty lines. Throws MalformedHistory with the line number and the bad field's path. */
export function readLines(lines: string): History {
  const history: ClientOperation[] = [];
  for (const [at, line] of lines.split('\n').entries()) {
    if (line.trim() !== '') history.push(readLine(line, at + 1));
  }
  return history;
}

function readLine(line: string, lineNumber: number): ClientOperation {
  try {
    return operations.decode(JSON.parse(line), '');
  } catch (error) {
    if (!(error instanceof JsonShapeError || (isError(error) && error.name === 'SyntaxError'))) throw error;
    throw new MalformedHistory(`line ${lineNumber}: ${error.message}`, { cause: error });
  }
}
