/** Resolves names against a cluster. Uses only basic read endpoints, so it works with every server release. */
import {
  meaningOf,
  type Named,
  type NameKind,
  type NameQuestion,
  nameKinds,
  partsOfName,
} from '../api/names.ts';
import { ignoreNotFound } from '../base/core/errors.ts';
import type { ProcessGuid } from '../model/ids.ts';
import type { CallLimits, Client } from './client.ts';
import { allPages } from './pages.ts';

type Caller = Pick<Client, 'call'>;
type List = (client: Caller, limits: CallLimits) => Promise<Omit<Named, 'kind'>[]>;

const guidsOf = (all: readonly { readonly guid: string }[]): string[] => [
  ...new Set(all.map(({ guid }) => guid)),
];

const lists: Readonly<Record<NameKind, List>> = {
  async lrp(client, limits) {
    const rows = await allPages((after) => client.call('listLrps', { query: { after } }, limits));
    return rows.map(({ desired }) => ({ name: desired.guid }));
  },
  async task(client, limits) {
    const rows = await allPages((after) => client.call('listTasks', { query: { after } }, limits));
    return rows.map(({ guid }) => ({ name: guid }));
  },
  async schedule(client, limits) {
    const { rows } = await client.call('listSchedules', {}, limits);
    return rows.map(({ name }) => ({ name }));
  },
  host: (client, limits) =>
    allPages(async (after) => {
      const { rows, lost = [], next } = await client.call('listCells', { query: { after } }, limits);
      const away = lost.map(({ cellId }) => ({ name: cellId, isAway: true }));
      return { rows: [...rows.map(({ presence }) => ({ name: presence.cellId })), ...away], next };
    }),
  async app(client, limits) {
    const { rows } = await client.call('listApplications', {}, limits);
    return rows.map(({ name }) => ({ name }));
  },
  async volume(client, limits) {
    const { rows } = await client.call('listVolumes', { query: {} }, limits);
    return rows.map(({ text, users }) => ({
      name: text,
      lrps: guidsOf(users.filter(({ kind }) => kind === 'lrp')),
    }));
  },
  async route(client, limits) {
    const { rows } = await client.call('listRoutes', { query: {} }, limits);
    return rows.map(({ name, targets }) => ({ name, lrps: guidsOf(targets) }));
  },
};

export async function listNames(
  client: Caller,
  kinds: readonly NameKind[],
  limits: CallLimits,
): Promise<Named[]> {
  const ofKind = async (kind: NameKind): Promise<Named[]> =>
    (await lists[kind](client, limits)).map((one) => ({ kind, ...one }));
  return (await Promise.all(kinds.map(ofKind))).flat();
}

/** Throws like `meaningOf`. A full LRP name is resolved with one small request. */
export async function resolveName(
  client: Caller,
  typed: string,
  question: NameQuestion,
  limits: CallLimits,
): Promise<Named> {
  const { kind, lrp } = partsOfName(typed);
  const kinds = (question.kinds ?? nameKinds).filter((one) => one === (kind ?? one));
  const isLrp =
    kinds[0] === 'lrp' &&
    /^[\w-]{1,128}$/.test(lrp) &&
    (await client.call('getLrp', { params: { guid: lrp as ProcessGuid } }, limits).catch(ignoreNotFound));
  return meaningOf(
    typed,
    isLrp ? [{ kind: 'lrp', name: lrp }] : await listNames(client, kinds, limits),
    question,
  );
}
