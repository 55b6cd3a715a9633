/** Serves `GET /v1/openapi.json`. The file is read on each request, so it uses no memory otherwise. */
import { readFile } from 'node:fs/promises';
import type { FastifyInstance } from 'fastify';
import { type Limit, openApiPath } from '../../api/paths.ts';
import type { Right } from '../../model/identity.ts';

/** The build copies the file beside the program. */
const directory = import.meta.url.endsWith('.ts') ? '../../../docs/reference' : './reference';

export function serveOpenApi(app: FastifyInstance): void {
  const config: { right: Right; limit: Limit } = { right: 'read', limit: 'caller' };
  app.get(openApiPath, { config }, async (_request, reply) => {
    const bytes = await readFile(new URL(`${directory}/openapi.json`, import.meta.url));
    return reply.type('application/json; charset=utf-8').send(bytes);
  });
}
