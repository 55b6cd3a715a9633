/**
 * The fuzzer's targets: every endpoint, derived from the server's own route tables so that new routes are covered
 * automatically.
 */

import { z } from 'zod';
import { cellLinkPath, cellLinkQuerySchema, cellStreamPath } from '../../src/api/cells/cell-protocol.ts';
import { type RouteName, routes, streamQuerySchema, watchQuerySchema } from '../../src/api/endpoints.ts';
import { cellImagePath, copyQuerySchema, pushQuerySchema } from '../../src/api/images/image-copies.ts';
import { logQuerySchema } from '../../src/api/logs/log-search.ts';
import { backupPath, metricsPath, openApiPath, socketPaths } from '../../src/api/paths.ts';
import { exportQuerySchema, importQuerySchema } from '../../src/api/volumes/backup-routes.ts';
import { downloadQuerySchema } from '../../src/api/volumes/restore-points.ts';
import type { Right } from '../../src/model/identity.ts';
import { eventStreamQuerySchema } from '../../src/server/http/watch.ts';

export interface Target {
  readonly name: string;
  readonly method: string;
  /** The path, with `:name` placeholders for parameters. */
  readonly path: string;
  readonly right: Right;
  /** Whether the request is a WebSocket upgrade. */
  readonly isSocket: boolean;
  readonly params?: z.ZodType | undefined;
  readonly query?: z.ZodType | undefined;
  readonly body?: z.ZodType | undefined;
}

type Parts = Pick<Target, 'params' | 'query' | 'body'>;

const socketQueries: Readonly<Record<keyof typeof socketPaths, z.ZodType>> = {
  watch: watchQuerySchema,
  events: eventStreamQuerySchema,
  streams: streamQuerySchema,
  logs: logQuerySchema,
  view: z.strictObject({}),
  push: pushQuerySchema,
  volumeExport: exportQuerySchema,
  volumeImport: importQuerySchema,
  volumeDownload: downloadQuerySchema,
};
const socketRights: Readonly<Record<string, Right>> = {
  push: 'change',
  volumeExport: 'console',
  volumeImport: 'change',
  volumeDownload: 'console',
};

const socket = (name: string, path: string, right: Right, query: z.ZodType, params?: z.ZodType): Target => ({
  name,
  method: 'GET',
  path,
  right,
  isSocket: true,
  query,
  params,
});

const plain = (name: string, path: string, right: Right): Target => ({
  name,
  method: 'GET',
  path,
  right,
  isSocket: false,
});

export function allTargets(): readonly Target[] {
  const listed = (Object.keys(routes) as RouteName[]).map((name): Target => {
    const { method, path } = routes[name];
    const { params, query, body } = routes[name] as Parts;
    return { name, method, path, right: routes[name].right, isSocket: false, params, query, body };
  });
  const sockets = (Object.keys(socketPaths) as (keyof typeof socketPaths)[]).map((name) =>
    socket(`socket:${name}`, socketPaths[name], socketRights[name] ?? 'read', socketQueries[name]),
  );
  return [
    ...listed,
    ...sockets,
    socket('socket:cell', cellLinkPath, 'cell', cellLinkQuerySchema),
    socket('socket:stream', `${cellStreamPath}:id`, 'cell', z.object({}), z.object({ id: z.string() })),
    socket('socket:image', cellImagePath, 'cell', copyQuerySchema),
    plain('backup', backupPath, 'admin'),
    plain('openapi', openApiPath, 'read'),
    plain('metrics', metricsPath, 'read'),
  ];
}
