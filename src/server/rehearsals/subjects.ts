/** What a rehearsal runs, before renaming: either a requested deployment or the running services. */

import { SkepError } from '../../base/core/errors.ts';
import { type ApplicationService, withNeeded } from '../../model/application.ts';
import { defaultDomain } from '../../model/defaults.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import type { DataSource } from '../../model/rehearsal.ts';
import type { Volume } from '../../model/volume.ts';
import type { Backup } from '../../model/volume-backup.ts';
import { volumeText } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { usersOf } from '../../store/core/volumes.ts';
import { askedFor } from '../applications/kept.ts';
import { prepareFor } from '../applications/prepare-for.ts';
import type { ComparedSecret } from '../applications/secrets.ts';
import type { ApiContext, Call, HandlerInput } from '../context.ts';
import type { PlannedUpgrade } from '../mounts/postgres-version.ts';
import { readRevision } from '../records/applications.ts';

export type ApplyRequest = HandlerInput<'planApplication'>['body'];

export interface Subject {
  readonly application: string;
  readonly services: readonly ApplicationService[];
  /** Image digests by LRP. */
  readonly digests: Readonly<Record<string, string | undefined>>;
  /** One-shot services that have completed, and that the change would not run again. */
  readonly completed: ReadonlySet<string>;
  readonly secrets: readonly ComparedSecret[];
  /** Includes any driver-backed volumes that the change would create. */
  readonly state: ClusterState;
  /** The volume whose backup is being tested. */
  readonly drilled?: Volume;
  /** For a failover drill: the host that would take over, by volume ID. */
  readonly standbyHosts?: ReadonlyMap<string, CellId>;
  /** For a restored copy: its name, and the backups or restore points by volume ID. No live data is copied. */
  readonly restored?: {
    readonly name: string;
    readonly backups: ReadonlyMap<string, Backup | undefined>;
    readonly points?: ReadonlyMap<string, NonNullable<DataSource['point']> & Pick<DataSource, 'bytes'>>;
  };
  /** PostgreSQL upgrades, by service GUID. */
  readonly upgrades?: ReadonlyMap<string, PlannedUpgrade>;
  readonly notes: readonly string[];
}

export function hasCompleted({ actual }: ClusterState, guid: ProcessGuid): boolean {
  const records = [...(actual.get(guid)?.values() ?? [])];
  return records.length > 0 && records.every(({ ordinary }) => ordinary?.value.state === 'COMPLETED');
}

/** Returns the application as `skep up` would deploy it, and throws the same errors. */
export async function requestedSubject(
  context: ApiContext,
  name: string,
  request: ApplyRequest,
  call: Call,
): Promise<Subject> {
  const { state, target, services, secrets, volumes, upgrades } = await prepareFor(
    context,
    name,
    request,
    call,
  );
  const adopted = volumes.find(({ action }) => action === 'adopt');
  if (adopted !== undefined)
    throw new SkepError(
      'InvalidStateTransition',
      `volume ${adopted.name} has not been adopted from Docker yet, and rehearsals can copy only Skep volumes`,
      { hint: 'deploy the application unchanged first, then rehearse the change' },
    );
  const unchanged = services.filter(({ action, guid }) => action === 'keep' && hasCompleted(state, guid));
  return {
    application: name,
    services: target.services,
    digests: target.digests,
    completed: new Set(unchanged.map((one) => one.name)),
    secrets,
    state,
    upgrades,
    notes: volumes.flatMap((one) =>
      one.action === 'fill' || one.action === 'refill'
        ? `volume ${one.name} is not populated from ${one.folder}`
        : [],
    ),
  };
}

/** Returns a domain's running LRPs, with their dependency order if they belong to an application. */
export async function runningSubject(
  context: ApiContext,
  domain: string,
  signal: AbortSignal,
): Promise<Subject> {
  const { state } = context.replica;
  const application = state.applications.get(domain)?.value;
  const revision =
    application && (await readRevision(context, application, application.history[0].number, signal));
  const lrps = [...state.desired.values()].flatMap(({ value }) =>
    value.domain === domain && value.removedAt === undefined ? [value] : [],
  );
  const services = lrps.map((lrp): ApplicationService => {
    const applied = revision?.services.find((one) => one.lrp.guid === lrp.guid);
    const plain = { name: lrp.guid, update: {}, dependsOn: [], dialled: [] };
    return { ...(applied ?? plain), lrp: askedFor(lrp, applied?.lrp ?? lrp) };
  });
  return {
    application: domain,
    services,
    digests: Object.fromEntries(lrps.map(({ guid, imageDigest }) => [guid, imageDigest])),
    completed: new Set(services.flatMap(({ name, lrp }) => (hasCompleted(state, lrp.guid) ? name : []))),
    secrets: [],
    state,
    notes: [],
  };
}

/** Narrows the subject to these LRPs and everything they depend on or connect to. */
function narrowed(subject: Subject, guids: readonly string[]): Subject {
  const linked = subject.services.map((service) => {
    const dials = subject.services.filter(({ dialled }) => dialled.some(({ by }) => by === service.name));
    const more = dials.map(({ name }) => ({ service: name, condition: 'started' as const }));
    return { ...service, dependsOn: [...service.dependsOn, ...more] };
  });
  const names = linked.flatMap(({ name, lrp }) => (guids.includes(lrp.guid) ? name : []));
  const needed = new Set(withNeeded(linked, names).map(({ name }) => name));
  return { ...subject, services: subject.services.filter(({ name }) => needed.has(name)) };
}

/**
 * Returns the LRP's application with that LRP's image replaced. A standalone LRP is rehearsed without its unrelated
 * neighbours.
 */
export async function newImageSubject(
  context: ApiContext,
  { guid, domain }: DesiredLrp,
  { image, digest }: { readonly image: string; readonly digest: string },
  signal: AbortSignal,
): Promise<Subject> {
  const all = await runningSubject(context, domain, signal);
  const subject = domain === defaultDomain ? narrowed(all, [guid]) : all;
  return {
    ...subject,
    services: subject.services.map((one) =>
      one.lrp.guid === guid ? { ...one, lrp: { ...one.lrp, image } } : one,
    ),
    digests: { ...subject.digests, [guid]: digest },
  };
}

/**
 * Returns the services that mount a volume. Stopped ones are started too, since they would also use the restored data.
 */
export async function drillSubject(
  context: ApiContext,
  volume: Volume,
  signal: AbortSignal,
): Promise<Subject> {
  const text = volumeText(volume);
  if (volume.backup?.last === undefined)
    throw new SkepError('ResourceNotFound', `volume ${text} has no backup`, {
      hint: `create a backup first: skep volume ${volume.backup ? `backup ${text}` : `backup-config ${text} --to TARGET`}`,
    });
  const all = await runningSubject(context, volume.domain, signal);
  const guids = usersOf(all.state, volume).flatMap(({ kind, guid }) => (kind === 'lrp' ? guid : []));
  const { services, ...subject } = narrowed(all, guids);
  const started = services.map((one) =>
    one.lrp.instances === 0 ? { ...one, lrp: { ...one.lrp, instances: 1 } } : one,
  );
  return { ...subject, services: started, drilled: volume };
}
