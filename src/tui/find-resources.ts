/** Resolves typed names to resources, using the same rules as the CLI. */

import type { Named } from '../api/names.ts';
import { SkepError } from '../base/core/errors.ts';
import type { Client } from '../client/client.ts';
import { resolveName } from '../client/names.ts';
import { volumeIdOf } from '../model/volume-use.ts';
import type { FindEffect } from './core/page.ts';
import {
  applicationResource,
  type Resource,
  resourceNamed,
  routeResource,
  scheduleResource,
  volumeResource,
} from './core/resource.ts';

export const findResources = (
  client: Client,
  { names, question }: FindEffect,
  signal: AbortSignal,
): Promise<Resource[]> =>
  Promise.all(
    names.map(
      async (name) => await load(client, await resolveName(client, name, question, { signal }), signal),
    ),
  );

async function load(client: Client, named: Named, signal: AbortSignal): Promise<Resource> {
  const { kind, name } = named;
  switch (kind) {
    case 'app':
      return applicationResource(await client.call('getApplication', { params: { name } }, { signal }));
    case 'volume':
      return volumeResource(await client.call('getVolume', { params: volumeIdOf(name) }, { signal }));
    case 'schedule':
      return scheduleResource(await client.call('getSchedule', { params: { name } }, { signal }));
    case 'route': {
      const { rows } = await client.call('listRoutes', { query: {} }, { signal });
      const route = rows.find((one) => one.name === name);
      if (route === undefined) throw new SkepError('ResourceNotFound', `route ${name} no longer exists`);
      return routeResource(route);
    }
    default:
      return resourceNamed(named);
  }
}
