/** Keeps the record of a migration from Compose up to date as the application is deployed and taken down. */

import { SkepError } from '../../base/core/errors.ts';
import type { Revision } from '../../model/application-record.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { isHandedBack, type Migration, type ServiceImages } from '../../model/migration.ts';
import { secretText } from '../../model/secret-use.ts';
import type { Volume } from '../../model/volume.ts';
import { volumeText } from '../../model/volume-use.ts';
import { keyOf } from '../../store/core/keys.ts';
import { secretOf } from '../../store/core/secrets.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumesIn } from '../../store/core/volumes.ts';
import { ownLrp } from '../records/applications.ts';
import { put } from '../write.ts';

export const migrationKey = (name: string): string => keyOf('migration', { name });

type WithImages = Pick<DesiredLrp, 'image' | 'imageDigest' | 'sidecars'>;

const imagesOf = (name: string, lrp: WithImages): ServiceImages =>
  [{ ...lrp, name }, ...(lrp.sidecars ?? [])].map((one) => ({
    service: one.name,
    image: one.image,
    digest: one.imageDigest,
  }));

/** The image that each service runs, or last ran if it has been taken down. */
function latestImages(state: ClusterState, { name, lastImages = [] }: Migration): ServiceImages {
  const running = (state.applications.get(name)?.value.services ?? []).flatMap((service) => {
    const lrp = ownLrp(state, name, service.guid);
    return lrp ? imagesOf(service.name, lrp) : [];
  });
  return [...new Map([...lastImages, ...running].map((one) => [one.service, one])).values()];
}

export function refuseHandedBack(migration: Migration | undefined): void {
  if (migration === undefined || !isHandedBack(migration)) return;

  const { name, host, handBack } = migration;
  throw new SkepError('InvalidStateTransition', `${name} was handed back to Docker Compose on ${host}`, {
    hint:
      handBack?.phase === 'done'
        ? 'to migrate it again: skep up --take-over'
        : `to finish the hand-back: skep app hand-back ${name}`,
  });
}

export function refuseOutdated(volumes: readonly Volume[], outdatedCopies: readonly string[] = []): void {
  const names = volumes.filter(({ data }) => outdatedCopies.includes(data)).map(volumeText);
  if (names.length === 0) return;
  throw new SkepError(
    'InvalidStateTransition',
    `the data in ${names.join(', ')} is from before the hand-back to Docker Compose`,
    {
      hint: `to migrate the current data, delete the outdated copy first: skep volume rm ${names.join(' ')}`,
    },
  );
}

/** Rejects a deployment while Compose has newer data than the application's volumes. */
export function requireCurrentData(state: ClusterState, name: string): void {
  const migration = state.migrations.get(name)?.value;
  refuseHandedBack(migration);
  if (migration?.outdatedCopies) refuseOutdated(volumesIn(state, name), migration.outdatedCopies);
}

/** The first deployment sets the baseline for `changesSince`. Any deployment cancels a hand-back that is copying. */
export function putsForDeployment(
  migration: Migration | undefined,
  target: Revision,
  isPulled: boolean,
  now: number,
) {
  refuseHandedBack(migration);
  if (migration === undefined) return [];

  const deployed = migration.deployed ?? {
    at: now,
    images: target.services.flatMap(({ name, lrp }) =>
      imagesOf(name, { ...lrp, imageDigest: target.digests[lrp.guid] }),
    ),
    keptImages: !isPulled,
    secrets: target.secrets.map(({ kind, name, version }) => ({ kind, name, version })),
  };
  return [
    put(migrationKey(migration.name), {
      ...migration,
      deployed,
      outdatedCopies: undefined,
      handBack: undefined,
    }),
  ];
}

export const putsForShutdown = (state: ClusterState, migration: Migration | undefined) =>
  migration
    ? [put(migrationKey(migration.name), { ...migration, lastImages: latestImages(state, migration) })]
    : [];

/** Describes the images and secrets that differ from those of the original containers. Includes no values. */
export function changesSince(state: ClusterState, migration: Migration): string[] {
  const { deployed } = migration;
  if (deployed === undefined) return [];

  const images = latestImages(state, migration).flatMap(({ service, image, digest }) => {
    const before = deployed.images.find((one) => one.service === service);
    if (before === undefined) return [];
    if (before.digest === undefined ? before.image === image : before.digest === digest) return [];
    return `${service} uses ${before.image === image ? `another version of ${image}` : `${image} instead of ${before.image}`}`;
  });

  const secrets = deployed.secrets.flatMap((secret) => {
    const latest = secretOf(state, secret)?.versions[0];
    return latest?.number === secret.version || latest?.from === secret.version
      ? []
      : `${secretText(secret)} has changed`;
  });
  return [
    ...(deployed.keptImages ? [] : ['the migration may have updated the images']),
    ...images,
    ...secrets,
  ];
}
