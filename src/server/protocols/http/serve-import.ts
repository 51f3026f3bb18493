/** `/v1/import`: one operation of an import (ops/imports.ts), in the encoding of the log. Only `quorate import` uses it. */
import type { ServerResponse } from 'node:http';
import { isImport } from '../../../ops/index.ts';
import { maxClientFrameBytes } from '../../../wire/defaults.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { decodeOperation } from '../../../wire/operations/operation-codec.ts';
import { readBody } from './bodies.ts';
import type { HttpNode } from '../../admin/http-node.ts';
import { checkParamNames, invalidArgumentError, timeoutOf } from './params.ts';
import type { HttpTarget } from './request-target.ts';
import { sendJson } from './responses.ts';

export async function serveImport(response: ServerResponse, url: HttpTarget, node: HttpNode): Promise<void> {
  checkParamNames('import', url);
  const body = await readBody(response.req, node, maxClientFrameBytes(node.limits.maxRequestBytes));
  const decoded = decodeOperation(body, node.limits);
  if (!decoded.ok) throw new QuorateError(decoded.code, decoded.message);
  if (!isImport(decoded.value))
    throw invalidArgumentError(`${decoded.value.type} is not a step of an import`);
  const written = await node.client(response).write({ operation: decoded.value, timeoutMs: timeoutOf(url) });
  sendJson(response, 200, written.response);
}
