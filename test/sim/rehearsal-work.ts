/** The `lab` application, its rehearsals, and the checks that run after them. */
import { routes } from '../../src/api/endpoints.ts';
import type { Rehearsal } from '../../src/model/rehearsal.ts';
import type { Volume } from '../../src/model/volume.ts';
import type { ApiContext, Call } from '../../src/server/context.ts';
import { operations } from '../../src/server/http/operations.ts';
import { root, volumeKey } from '../../src/store/core/keys.ts';
import type { Cluster } from './cluster.ts';

const params = { name: 'lab' };

/** The simulated hosts have no router, so its services have no network. */
function labOf(password: string, migration?: string) {
  const service = (name: string, lrp: object) => ({
    guid: `lab_${name}`,
    domain: 'lab',
    image: 'web',
    networkMode: 'none',
    memoryMb: 64,
    diskMb: 100,
    stopGraceMs: 1_000,
    ...lrp,
  });
  const mounts = ['data', 'log'].map((volume) => ({ kind: 'volume', volume, path: `/${volume}` }));
  const migrate = {
    name: 'migrate',
    lrp: service('migrate', { image: migration, completes: 'must' }),
    dependsOn: [{ service: 'db', condition: 'healthy' }],
  };
  return {
    ...params,
    services: [
      { name: 'db', lrp: service('db', { mounts, secrets: [{ name: 'lab_password' }] }) },
      ...(migration === undefined ? [] : [migrate]),
    ],
    secrets: [{ kind: 'secret', name: 'lab_password', base64: btoa(password) }],
  };
}

export async function bringUpLab(context: ApiContext, call: Call): Promise<void> {
  const request = routes.planApplication.body.parse({ spec: labOf('real') });
  const { basis } = await operations.planApplication(context, { params, body: request }, call);
  await operations.applyApplication(context, { params, body: { ...request, basis, message: '' } }, call);
}

/** @param migration the migration's image */
export const rehearseLab = (migration: string, keepMs?: number) => (context: ApiContext, call: Call) => {
  const body = routes.startRehearsal.body.parse({ spec: labOf('new', migration), keepMs });
  return operations.startRehearsal(context, { params, body }, call);
};

export const rehearsalsIn = ({ store }: Cluster): Rehearsal[] =>
  store.list(`${root}rehearsal/`).map(({ value }) => JSON.parse(value) as Rehearsal);

export function labVolume({ store, hosts }: Cluster, name: string) {
  const record = store.get(volumeKey({ domain: 'lab', name }));
  const volume = record && (JSON.parse(record.value) as Volume);
  const set = hosts.find(({ cellId }) => cellId === volume?.home)?.disk?.folders.sets.get(volume?.data ?? '');
  return { volume, set };
}

/** Finds leftovers of a rehearsal copy, and any damage to the real application. */
export function rehearsalProblems(cluster: Cluster): string[] {
  const { store, hosts, checker } = cluster;
  const isOfCopy = (text: string): boolean => text.includes('-rehearsal-');
  const keys = store.list(root).map(({ key }) => key.slice(root.length));
  const lost = ['data', 'log'].filter((name) => {
    const { volume, set } = labVolume(cluster, name);
    return (
      volume !== undefined && volume.isNew !== true && (volume.epoch !== 1 || set?.label.isComplete !== true)
    );
  });
  const db = [...checker.desired.values()].find(({ guid }) => guid === 'lab_db');
  return [
    ...rehearsalsIn(cluster).flatMap(({ name, phase }) => (phase === 'over' ? [] : `${name} is ${phase}`)),
    ...keys.flatMap((key) => (isOfCopy(key) && !key.startsWith('rehearsal/') ? `${key} is left` : [])),
    ...hosts.flatMap(({ name, disk, engine }) => [
      ...[...(disk?.folders.sets.values() ?? [])].flatMap(({ label }) =>
        isOfCopy(label.domain) ? `${name} still has data of ${label.domain}` : [],
      ),
      ...engine.running().flatMap(({ id, isPaused }) => (isPaused ? `${id} on ${name} is paused` : [])),
    ]),
    ...lost.map((name) => `lab/${name} has lost its data`),
    ...((db?.generation ?? 1) === 1 && db?.removedAt === undefined ? [] : ['lab_db was changed']),
  ];
}
