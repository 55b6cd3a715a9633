/**
 * The service `shop_db`, with its data in a given kind of storage. The mount path is `/precious`, and the source's name
 * contains "precious" too.
 */
import type { DataPlace } from '../../../src/model/data-places.ts';
import { type DesiredLrp, definitionOf } from '../../../src/model/desired-lrp.ts';
import type { CellId } from '../../../src/model/ids.ts';
import type { Mount } from '../../../src/model/mount.ts';
import { ApplicationWorld, buildService, buildShop } from '../applications/application-world.ts';

/** `bound`: a volume with `o=bind`. */
export type PlaceKind = DataPlace['kind'] | 'bound';
export type Container = 'main' | 'sidecar';

const path = '/precious';
const mountsOf: Record<PlaceKind, Mount[]> = {
  volume: [{ kind: 'volume', volume: 'precious', path }],
  host: [{ kind: 'host', source: '/srv/precious', path }],
  bound: [{ kind: 'volume', volume: 'precious', path }],
  image: [],
};
export const placeKinds = Object.keys(mountsOf) as PlaceKind[];

const cellFacts = {
  hostMounts: { writable: ['/srv'], readOnly: [], sockets: [], own: [], allowDockerSocket: false },
  volumeDisk: { folder: '/v', freeMb: 9_000, canSnapshot: false },
};
const bind = { name: 'local', options: { type: 'none', o: 'bind', device: '/srv/precious' } };

export interface Variant {
  readonly lrp?: Parameters<typeof buildService>[1];
  /** Replaces the default mount. */
  readonly mounts?: Mount[];
}

function specOf(kind: PlaceKind, container: Container, { lrp, mounts = mountsOf[kind] }: Variant) {
  const mounting = (all: readonly Mount[]) => (all.length === 0 ? {} : { mounts: [...all] });
  const service = buildService('db', {
    secrets: [{ name: 'shop_key' }],
    sidecars: [{ name: 'side', image: 'side:1', ...mounting(container === 'sidecar' ? mounts : []) }],
    ...lrp,
    ...mounting([...(lrp?.mounts ?? []), ...(container === 'main' ? mounts : [])]),
  });
  return buildShop([service], {
    secrets: [{ kind: 'secret', name: 'shop_key', external: true }],
    volumes: kind === 'bound' ? [{ name: 'precious', driver: bind }] : [],
  });
}

export async function placedData(kind: PlaceKind, container: Container, first: Variant = {}) {
  const world = await ApplicationWorld.begin();
  const sidecar = container === 'sidecar' ? 'side' : undefined;
  for (const cellId of ['a', 'b']) await world.setCell(cellId, true, cellFacts);
  if (kind === 'image') world.imageFolders = [{ sidecar, path, place: 'container' }];
  world.registry.set('db:1', { digest: `sha256:${'a'.repeat(64)}` });
  await world.call('setSecret', { params: { name: 'shop_key' }, body: { base64: btoa('one') } });
  await world.up(specOf(kind, container, first));
  const cellId = world.instance('db')?.cellId as CellId;
  const lrp = world.lrp('db') as DesiredLrp;

  /** Simulates the cell retaining `VOLUME` data after the container exits. */
  async function keepImageData(): Promise<void> {
    await world.until(() => world.instance('db') === undefined);
    if (kind !== 'image') return;
    const heir = { guid: lrp.guid, index: 0, sidecar, definition: definitionOf(lrp) };
    world.keptData.push({
      id: 'f'.repeat(64),
      of: 'db/0',
      path,
      folder: '/k',
      leftAt: 0,
      until: 1,
      cellId,
      heir,
    });
    await world.setCell(cellId, true, { ...cellFacts, keptData: { count: 1, newest: `db/0 in ${path}` } });
  }

  return {
    world,
    cellId,
    spec: (variant: Variant = {}) =>
      specOf(kind, container, { ...variant, lrp: { ...first.lrp, ...variant.lrp } }),
    async stop() {
      await world.call('updateLrp', { params: { guid: lrp.guid }, body: { instances: 0 } });
      await keepImageData();
    },
    async down() {
      await world.call('removeApplication', { params: { name: 'shop' } });
      await world.ended();
      await keepImageData();
    },
  };
}
export type PlacedData = Awaited<ReturnType<typeof placedData>>;
