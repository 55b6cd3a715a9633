/** The application `shop`: three databases with different kinds of storage, a migration and an optional cache. */
import type { ApplicationInput } from '../../../src/model/application.ts';
import type { Images } from '../images.ts';

/** `db` has a volume, `vpn` a sidecar with a volume, and `files` a bind mount. */
export const databases = ['db', 'vpn', 'files'] as const;
export type Database = (typeof databases)[number];

/** The settings that the operator edits. */
export interface ShopFile {
  failover?: ApplicationInput['failover'];
  /** The name of the volume, or of the directory in `/srv`. */
  readonly places: Record<Database, string>;
  readonly versions: Record<Database | 'migrate', number>;
  pull?: 'always';
  /** The version of `cache`, which stores its data in an image `VOLUME`. Omit to leave the service out. */
  cache?: number;
}

export const firstFile = (): ShopFile => ({
  places: { db: 'data', vpn: 'side', files: 'files' },
  versions: { db: 1, vpn: 1, files: 1, migrate: 1 },
});

const versionsMax = 64;

/** A single-instance service can only be updated to an image that is in a registry. */
const pinned = (version: number) => ({ digest: `sha256:${`${version}`.padStart(64, 'a')}` });

export function shopImages(): Images {
  const images: Images = { tunnel: pinned(0) };
  for (let version = 1; version <= versionsMax; version++) {
    images[`db:${version}`] = pinned(version);
    images[`cache:${version}`] = { ...pinned(version), volumes: ['/data'] };
    images[`migrate:${version}`] = { exits: { afterMs: 1_000, code: 0 } };
  }
  return images;
}

const size = { memoryMb: 32, diskMb: 10, stopGraceMs: 0 };

/** The simulated hosts have no router, so no service has a network. */
export const service = (name: string, lrp: object) => ({
  name,
  lrp: {
    guid: `shop_${name}`,
    domain: 'shop',
    image: 'tunnel',
    networkMode: 'none' as const,
    ...size,
    ...lrp,
  },
  update: { steadyMs: 500, watchMs: 500, timeoutMs: 50_000, stopFirst: true, noOverlap: true },
});

export function specOf({ places, versions, pull, cache, failover }: ShopFile): ApplicationInput {
  const path = '/data';
  const database = (name: Database, mount: object = { kind: 'volume', volume: places[name] }) => ({
    image: `db:${versions[name]}`,
    ...(pull && { pull }),
    mounts: [{ ...mount, path }],
  });
  const secrets = [{ name: 'shop_password' }];
  return {
    name: 'shop',
    failover,
    services: [
      service('db', { ...database('db'), secrets }),
      service('vpn', { sidecars: [{ name: 'db', ...size, ...database('vpn') }] }),
      service('files', {
        ...database('files', { kind: 'host', source: `/srv/${places.files}` }),
        placement: { sticky: true, constraints: ['node.id == c1'] },
      }),
      ...(cache === undefined ? [] : [service('cache', { image: `cache:${cache}`, secrets })]),
      {
        ...service('migrate', { image: `migrate:${versions.migrate}`, completes: 'must', secrets }),
        dependsOn: [{ service: 'db', condition: 'healthy' }],
      },
    ],
    secrets: [{ kind: 'secret', name: 'shop_password', external: true }],
  };
}
