/** Pure functions that turn a rehearsal's subject into the services, volumes and secrets of its copy. */

import { type ApplicationService, inDependencyOrder } from '../../model/application.ts';
import { lrpNameOf } from '../../model/application-names.ts';
import type { Revision } from '../../model/application-record.ts';
import type { DesiredLrpSpec } from '../../model/desired-lrp.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { directoriesAt } from '../../model/image-data.ts';
import type { RehearsedService } from '../../model/rehearsal.ts';
import { mapUses, pathOf, type SecretId } from '../../model/secret-use.ts';
import { serviceNames } from '../../model/service.ts';
import type { Volume } from '../../model/volume.ts';
import { volumesOf } from '../../model/volume-use.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import { copyOf, instancesOf, otherNames } from '../applications/core/copy-of.ts';
import { hasCompleted, type Subject } from './subjects.ts';

export interface Draft {
  readonly revision: Revision;
  readonly services: readonly RehearsedService[];
  /** Maps each volume name in the copy to its real volume, or to undefined if there is no data to copy. */
  readonly volumes: ReadonlyMap<string, Volume | undefined>;
  readonly secrets: readonly (SecretId & { readonly value: Buffer })[];
  readonly notes: readonly string[];
}

/** @param name the domain of the copy */
export function draftOf(subject: Subject, name: string): Draft {
  const notes = [...subject.notes];
  const secrets = new Map<string, Draft['secrets'][number]>();
  const volumes = new Map<string, Volume | undefined>();
  const taken = new Set(subject.services.flatMap(({ lrp }) => serviceNames(lrp)));
  const digests: Revision['digests'] = {};
  const pairs = inDependencyOrder(withoutCompleted(subject)).map((real) => {
    const lacks = new Set<string>();
    const copy = copyOf(real.lrp, {
      guid: lrpNameOf(name, real.name.slice(0, 63)) as ProcessGuid,
      domain: name,
      instances: instancesOf(real.lrp),
      aliases: otherNames(real.lrp, real.lrp.domain).filter((one) => !taken.has(one) && taken.add(one)),
      hasDriver: (volume) =>
        volumeOf(subject.state, { domain: subject.application, name: volume })?.driver !== undefined,
      lacks: (what) => void lacks.add(what),
    });
    for (const path of foldersOutside(subject, real.lrp)) lacks.add(`its anonymous volume data in ${path}`);
    if (real.schedules !== undefined) lacks.add('its schedules');
    if (lacks.size > 0) notes.push(`${real.name} runs without ${[...lacks].join(', and without ')}`);
    const lrp = asOneShot(subject, real, withOwnSecrets(subject, copy, secrets));
    for (const [own, source] of volumesFor(subject, real.lrp, lrp)) volumes.set(own, source);
    const digest = subject.digests[real.lrp.guid];
    if (digest !== undefined) digests[lrp.guid] = digest;
    const { timeoutMs } = real.update;
    const service = { name: real.name.slice(0, 63), lrp, dependsOn: real.dependsOn, dialled: [] };
    return { of: real.lrp.guid, service: { ...service, update: { timeoutMs } } };
  });
  const { drilled } = subject;
  if (drilled && ![...volumes.values()].some((one) => one?.id === drilled.id)) {
    volumes.set(drilled.name, drilled);
    notes.push('no running service uses the volume, so the restore drill only verifies the restored files');
  }
  const left = subject.services.flatMap((one) => (subject.completed.has(one.name) ? one.name : []));
  if (left.length > 0)
    notes.push(`these services have already completed and will not run again: ${left.join(', ')}`);
  const none = { volumes: [], routes: [], secrets: [], middlewares: {}, externalNetworks: [] };
  return {
    revision: { v: 1, number: 1, name, services: pairs.map(({ service }) => service), digests, ...none },
    services: pairs.map(({ of, service: { name: own, lrp } }) => ({
      name: own,
      guid: lrp.guid,
      of,
      image: lrp.image,
      goal: goalOf(lrp),
      state: 'waiting',
    })),
    volumes,
    secrets: [...secrets.values()],
    notes,
  };
}

const goalOf = ({
  completes,
  healthcheck,
  checks,
  readinessChecks,
}: DesiredLrpSpec): RehearsedService['goal'] =>
  completes === 'must'
    ? 'completed'
    : healthcheck?.test !== undefined || checks.length + readinessChecks.length > 0
      ? 'healthy'
      : 'running';

/** Omits services that will not run. Their dependants inherit their dependencies. */
function withoutCompleted({ services, completed }: Subject): ApplicationService[] {
  const runs = ({ name, lrp }: ApplicationService) => !completed.has(name) && instancesOf(lrp) > 0;
  const needs = new Map<string, ApplicationService['dependsOn']>();
  for (const { name, dependsOn } of inDependencyOrder(services)) {
    const all = dependsOn.flatMap((on) =>
      services.some((one) => one.name === on.service && runs(one)) ? on : (needs.get(on.service) ?? []),
    );
    needs.set(name, [...new Map(all.map((on) => [`${on.service} ${on.condition}`, on])).values()]);
  }
  return services.filter(runs).map((one) => ({ ...one, dependsOn: needs.get(one.name) ?? [] }));
}

/** A service that has completed before must complete again. Otherwise it would pass as soon as it started. */
function asOneShot(subject: Subject, real: ApplicationService, copy: DesiredLrpSpec): DesiredLrpSpec {
  const isAwaited = subject.services.some(({ dependsOn }) =>
    dependsOn.some(({ service, condition }) => service === real.name && condition === 'completed'),
  );
  if (copy.completes !== 'may' || !(isAwaited || hasCompleted(subject.state, real.lrp.guid))) return copy;
  const { noRestart, restart = noRestart ? undefined : {}, ...rest } = copy;
  return { ...rest, completes: 'must', restart };
}

/** Stores changed secret values under the copy's own names, mounted at the original paths. */
function withOwnSecrets(
  { secrets }: Subject,
  copy: DesiredLrpSpec,
  own: Map<string, Draft['secrets'][number]>,
): DesiredLrpSpec {
  return mapUses(copy, ({ signal: _signal, ...use }, kind) => {
    const place = secrets.findIndex((one) => one.kind === kind && one.name === use.name);
    const { change, version } = secrets[place] ?? {};
    if (change === undefined || (use.version ?? version) !== version) return use;
    const name = `${copy.domain}_${place}`;
    own.set(name, { kind, name, value: change.value });
    const path = (use.env ?? use.ref) === undefined ? pathOf({ ...use, kind }) : undefined;
    return { ...use, name, path, version: undefined };
  });
}

function foldersOutside({ state }: Subject, { guid }: DesiredLrpSpec): string[] {
  const instance = state.actual.get(guid)?.values().next().value?.ordinary?.value;
  return (['container', 'joining'] as const).flatMap((place) => directoriesAt(instance ?? {}, place));
}

/** The copy of a per-host LRP gets one cell's volumes. */
function volumesFor(
  { state, application: domain, drilled, restored }: Subject,
  real: DesiredLrpSpec,
  copy: DesiredLrpSpec,
) {
  const cellId = drilled?.home ?? state.desired.get(real.guid)?.value.cells?.find((one) => one !== null);
  return Array.from({ length: copy.instances }, (_, index) => index).flatMap((index) =>
    volumesOf(copy, { index }).map(({ name, mount }) => {
      const source = volumeOf(state, { domain, name: real.everyCell ? `${mount.volume}.${cellId}` : name });
      return [
        name,
        source?.isNew === true || restored?.backups.has(source?.id ?? '') === false ? undefined : source,
      ] as const;
    }),
  );
}
