/** Turns a restore into a staging copy: a separate application that stays isolated from everything else. */

import { SkepError } from '../../../base/core/errors.ts';
import { randomName } from '../../../base/core/rng.ts';
import { someOf } from '../../../base/core/text.ts';
import type { ApplicationSpec } from '../../../model/application.ts';
import { type Application, revisionSchema, type Staging } from '../../../model/application-record.ts';
import type { ProcessGuid } from '../../../model/ids.ts';
import { mapUses, pathOf, type SecretId, secretText } from '../../../model/secret-use.ts';
import { volumeMounts } from '../../../model/volume-use.ts';
import { encode } from '../../../store/core/codec.ts';
import { applicationKey, revisionKey } from '../../../store/core/keys.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { siteRoutes } from '../../applications/core/staging.ts';
import type { RestoreItem } from '../../backups/volumes/restore.ts';
import { volumeOrNew } from '../../backups/volumes/restore-job.ts';
import type { ApiContext, Call, HandlerInput } from '../../context.ts';
import { decodeRecord, put, write } from '../../write.ts';
import type { RestoredDefinition } from './saved-application.ts';

type RouteRequest = HandlerInput<'planAppRestore'>['body']['route'];

/** Gives the services and the application's own secrets the copy's name. Containers see the same paths as before. */
export function renameDefinition(definition: RestoredDefinition, name: string): RestoredDefinition {
  const { spec, digests, completed } = definition;
  const rename = <T extends string>(text: T) => `${name}${text.slice(spec.name.length)}` as T;
  const own = new Set(spec.secrets.filter(({ base64 }) => base64 !== undefined).map(secretText));
  const isOwn = (id: SecretId) => own.has(secretText(id));

  const services = spec.services.map((service) => ({
    ...service,
    lrp: mapUses({ ...service.lrp, guid: rename(service.lrp.guid), domain: name }, (use, kind) => {
      if (!isOwn({ kind, name: use.name })) return use;
      const isFile = (use.env ?? use.ref) === undefined;
      return { ...use, name: rename(use.name), ...(isFile && { path: pathOf({ ...use, kind }) }) };
    }),
  }));
  const routes = spec.routes.map((route) => ({
    ...route,
    targets: route.targets.map((target) => ({ ...target, guid: rename(target.guid) })),
  }));
  const secrets = spec.secrets.map((secret) =>
    isOwn(secret) ? { ...secret, name: rename(secret.name) } : { ...secret, external: true },
  );
  return {
    ...definition,
    spec: { ...spec, name, services, routes, secrets },
    digests: Object.fromEntries(Object.entries(digests).map(([guid, digest]) => [rename(guid), digest])),
    completed: completed.map((run) => ({ ...run, guid: rename(run.guid) })),
    paused: [],
    pausedSchedules: undefined,
  };
}

/** Sends the data to the copy's volumes. A service that runs on every host gets the data of one of them. */
export function redirectItems(
  context: ApiContext,
  { name: domain, services }: ApplicationSpec,
  items: readonly RestoreItem[],
): RestoreItem[] {
  const perHost = services.flatMap(({ lrp }) =>
    lrp.everyCell ? volumeMounts(lrp).map(({ volume }) => volume) : [],
  );
  const nameOf = ({ into }: RestoreItem): string => {
    const base = perHost.find((volume) => into.name.startsWith(`${volume}.`));
    return base === undefined ? into.name : `${base}.0`;
  };
  return [...new Map(items.map((item) => [nameOf(item), item]))].map(([name, item]) => ({
    ...item,
    into: { ...volumeOrNew(context, { domain, name }), noBackup: true },
  }));
}

const webPorts = [80, 8080, 8000, 3000];

/** For an application without routes in its file: the target of a route added later, or a well-known HTTP port. */
function guessTarget({ edge }: ClusterState, { name, services }: ApplicationSpec): Staging['target'] {
  const serviceOf = (guid: ProcessGuid) => services.find(({ lrp }) => lrp.guid === guid)?.name;
  const live = [...edge.routes.values()].flatMap(({ value }) =>
    value.targets.some(({ guid }) => serviceOf(guid)) ? value : [],
  );
  for (const { guid, port } of siteRoutes(live)[0]?.targets ?? []) {
    const service = serviceOf(guid);
    if (service !== undefined) return { service, port };
  }

  const published = services.flatMap(({ name: service, lrp }) =>
    [...(lrp.service?.publish ?? []), ...lrp.fixedPorts].flatMap(({ containerPort: port }) =>
      webPorts.includes(port) ? { service, port } : [],
    ),
  );
  if (published.length === 1) return published[0];
  throw new SkepError(
    'InvalidRequest',
    `${name} has no HTTP route, so Skep cannot tell which service to serve`,
    {
      hint: 'name the service and its port: --route HOST=SERVICE:PORT',
    },
  );
}

/** A copy that was never deployed, or is being removed, gets a new password. */
export const keepsPassword = (copy: Application | undefined): boolean =>
  copy !== undefined && copy.apply.kind !== 'down';

/** @param spec the original's */
export function stagingSettings(
  state: ClusterState,
  spec: ApplicationSpec,
  name: string,
  route: RouteRequest,
): Staging {
  const copy = state.applications.get(name)?.value;
  const host = route?.host ?? copy?.staging?.host;
  const hash = keepsPassword(copy) ? copy?.staging?.hash : route?.hash;
  if (host === undefined || hash === undefined)
    throw new SkepError('InvalidRequest', `${name} is a staging copy without a route`, {
      hint: 'add --route HOST',
    });

  const isForeign = (guid: ProcessGuid) => state.desired.get(guid)?.value.domain !== name;
  const isServed = [...state.edge.routes.values()].some(
    ({ value }) => value.host === host && value.targets.some(({ guid }) => isForeign(guid)),
  );
  if (isServed || spec.routes.some((own) => own.host === host))
    throw new SkepError('ResourceExists', `the hostname ${host} is already in use`, {
      hint: 'give the copy a hostname of its own',
    });

  const names = spec.services.map((service) => service.name);
  if (route?.target && !names.includes(route.target.service))
    throw new SkepError('InvalidRequest', `${spec.name} has no service ${route.target.service}`, {
      hint: `its services are ${someOf(names, 10)}`,
    });
  const known = route?.target ?? copy?.staging?.target;
  const target = known ?? (siteRoutes(spec.routes).length > 0 ? undefined : guessTarget(state, spec));
  return { of: spec.name, host, hash, target };
}

/** Stores the settings before any data arrives, so that nothing can be deployed on it without isolation. */
export async function saveStaging(
  context: ApiContext,
  call: Call,
  name: string,
  staging: Staging,
): Promise<void> {
  const [key, at, by] = [applicationKey(name), context.clock.now(), call.actor];

  await write(context, call, [key], ([record]) => {
    const stored = decodeRecord('application', record);
    if (stored?.staging?.of === staging.of)
      return { puts: [put(key, { ...stored, staging })], result: undefined };
    if (record !== undefined)
      throw new SkepError('ResourceExists', `the name ${name} is already in use`, {
        hint: 'choose another name',
      });

    const message = `created as a copy of ${staging.of}`;
    const application: Application = {
      v: 1,
      name,
      services: [],
      routes: [],
      secrets: [],
      history: [{ number: 1, at, by, message, changes: [], outcome: 'overtaken' }],
      filled: {},
      middlewares: [],
      apply: { id: randomName(context.rng), kind: 'down', at, by, steps: [], endedAt: at },
      staging,
    };
    const revision = revisionSchema.parse({ v: 1, name, number: 1, services: [], secrets: [], digests: {} });
    return {
      puts: [put(key, application), { key: revisionKey(name, 1), value: encode('revision', revision) }],
      result: undefined,
    };
  });
}
