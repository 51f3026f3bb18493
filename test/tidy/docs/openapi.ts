import { type JsonSchema, toJsonSchema } from '@valibot/to-json-schema';
import type * as v from 'valibot';

import { errorSchema } from '../../../src/admin/failures.ts';
import { type Route, routeGroupOf } from '../../../src/admin/route.ts';
import { ROUTES } from '../../../src/admin/routes.ts';
import { ADMIN_REQUEST_HEADER } from '../../../src/wire/http/headers.ts';

const PLACEHOLDER = /[A-Z]+$/u;
const ADMIN_HEADER = {
  name: ADMIN_REQUEST_HEADER,
  in: 'header',
  required: true,
  schema: { type: 'string', default: '1' },
};

/** Generates docs/reference/openapi.json. */
export function openApiText(): string {
  const paths: Record<string, object> = {};
  for (const [name, route] of Object.entries(ROUTES)) {
    const path = route.path.replace(PLACEHOLDER, (word) => `{${word.toLowerCase()}}`);
    paths[path] = { ...paths[path], [route.method.toLowerCase()]: operationOf(name, route) };
  }
  const document = {
    openapi: '3.1.0',
    info: { title: 'Quorate', version: '1', description: 'The HTTP API of a node. http.md explains it.' },
    servers: [{ url: 'http://127.0.0.1:7400' }],
    security: [{}, { certificate: [] }, { token: [] }, { password: [] }],
    paths,
    components: {
      securitySchemes: {
        certificate: { type: 'mutualTLS' },
        token: { type: 'http', scheme: 'bearer' },
        password: { type: 'http', scheme: 'basic' },
      },
      responses: { error: { description: 'An error; see errors.md.', content: contentOf(errorSchema) } },
    },
  };
  return `${JSON.stringify(document, null, 2)}\n`;
}

function operationOf(operationId: string, route: Route): object {
  const group = routeGroupOf(route);
  const content = contentOf(route.response);
  const inPath = (route.path.match(PLACEHOLDER) ?? []).map((word) => ({
    name: word.toLowerCase(),
    in: 'path',
    required: true,
    schema: { type: 'string' },
  }));
  return {
    operationId,
    tags: [group],
    summary: route.about,
    description: `Permission: ${route.permission}.`,
    ...(route.permission === 'none' ? { security: [] } : {}),
    parameters: [...inPath, ...queryParametersOf(route), ...(group === 'Administer' ? [ADMIN_HEADER] : [])],
    ...(route.body === undefined ? {} : { requestBody: { content: contentOf(route.body) } }),
    responses: {
      200: { description: 'Success.', content },
      ...(group === 'Health' ? { 503: { description: 'The check has failed.', content } } : {}),
      default: { $ref: '#/components/responses/error' },
    },
  };
}

interface Parameter {
  readonly name: string;
  readonly in: string;
  readonly required: boolean;
  readonly description: string | undefined;
  readonly schema: JsonSchema;
}

export function queryParametersOf({ params }: Route): readonly Parameter[] {
  return Object.entries(params).map(([name, param]) => {
    const { description, ...schema } = jsonSchemaOf(param);
    return { name, in: 'query', required: param.type !== 'optional', description, schema };
  });
}

function contentOf(body: Route['response']): object {
  return typeof body === 'string' ? { [body]: {} } : { 'application/json': { schema: jsonSchemaOf(body) } };
}

function jsonSchemaOf(schema: v.GenericSchema): JsonSchema {
  const { $schema: _dialect, ...json } = toJsonSchema(schema, {
    target: 'draft-2020-12',
    // The table uses `custom` only for names, such as error codes.
    overrideSchema: ({ valibotSchema }) => (valibotSchema.type === 'custom' ? { type: 'string' } : undefined),
  });
  return json;
}
