/** Sets, lists and removes secrets and files. secrets/updater.ts rolls out new versions. */

import type { RouteOutput } from '../../api/endpoints.ts';
import { refusePastLimit } from '../../api/status/cluster-limits.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Secret, SecretVersion } from '../../model/secret.ts';
import { personalVersion } from '../../model/secret-origin.ts';
import { type SecretId, secretMaxBytes, secretText, secretVersionsKept } from '../../model/secret-use.ts';
import { keptForPoints } from '../../rules/restore-points.ts';
import { secretKey, secretValueKey } from '../../store/core/keys.ts';
import { firstVersion, type Need, needsOf, secretOf } from '../../store/core/secrets.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { secretInUseError } from '../../wording/secrets/secret-text.ts';
import { type ApiContext, type Call, currentState, type Handler, type HandlerInput } from '../context.ts';
import { mayHavePoints } from '../records/applications.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';
import { noteOrigin } from './origin.ts';
import { noSuchSecret } from './pin.ts';
import { putValue, readValue } from './values.ts';
import { secretView } from './view.ts';

const listSecrets: Handler<'listSecrets'> = async (context, { query: { kind } }, call) => {
  const state = await currentState(context, call.signal);
  const needs = needsOf(state);
  const rows = [...state.secrets.values()]
    .filter(({ value }) => kind === undefined || value.kind === kind)
    .map(({ key, value }) => secretView(state, value, needs.get(key)))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  return { revision: state.revision, rows };
};

function existing(state: ClusterState, id: SecretId): Secret {
  const secret = secretOf(state, id);
  if (secret === undefined) throw noSuchSecret(state, id);
  return secret;
}

const needsOfOne = (state: ClusterState, id: SecretId): readonly Need[] =>
  needsOf(state).get(secretKey(id)) ?? [];

const getSecret: Handler<'getSecret'> = async (context, { params, query }, call) => {
  const state = await currentState(context, call.signal);
  const secret = existing(state, { ...params, ...query });
  return secretView(state, secret, needsOfOne(state, secret));
};

const readFile: Handler<'readFile'> = async (context, { params, query }, { signal }) => {
  const file = existing(await currentState(context, signal), { ...params, kind: 'file' });
  const { version = file.versions[0].number } = query;
  return { version, base64: (await readValue(context, file, version, signal)).toString('base64') };
};

const setSecret: Handler<'setSecret'> = async (context, { params, query, body }, call) => {
  const id = { ...query, ...params };
  const skips: Storing['skips'] = (needs, number) =>
    needs.flatMap(({ guid, lrp }) =>
      lrp ? [{ guid, why: `version ${number} was stored with --no-update` }] : [],
    );
  const how = { from: body.from, skips: body.update ? undefined : skips, origin: 'person' } as const;
  const stored = await storeSecret(context, call, id, () => givenValue(context, id, body, call), how);
  if (!stored.isNew) await noteOrigin(context, call, id, { number: stored.version, origin: 'person' });
  return stored;
};

export function refuseMoreSecrets({ secrets }: ClusterState, kind: SecretId['kind'], added: number): void {
  refusePastLimit(kind, [...secrets.values()].filter(({ value }) => value.kind === kind).length, added);
}

interface Storing extends Pick<SecretVersion, 'origin'> {
  /** The earlier version that has this value. */
  readonly from: number | undefined;
  /** The LRPs that do not get the new version automatically. */
  readonly skips:
    | ((needs: readonly Need[], number: number) => NonNullable<SecretVersion['skips']>)
    | undefined;
}

/** Stores a new version, unless the newest has this value. */
export async function storeSecret(
  context: ApiContext,
  call: Call,
  id: SecretId,
  valueOf: () => Promise<Buffer>,
  { from, skips, origin }: Storing,
): Promise<RouteOutput<'setSecret'>> {
  const key = secretKey(id);
  const { state } = context.replica;
  // Read through `write`, which fails fast without quorum. Nothing is written.
  const read = await write(context, call, [key], ([record]) => ({ result: decodeRecord('secret', record) }));
  const newest = read.result?.versions[0].number;
  if (newest === undefined) refuseMoreSecrets(state, id.kind, 1);
  const value = await valueOf();
  // A value whose key is lost cannot be compared, and setting it again is the fix.
  const old = newest && (await readValue(context, id, newest, call.signal).catch(() => undefined));
  if (old && old.equals(value)) return { revision: read.revision, version: newest, isNew: false };
  const number = newest === undefined ? firstVersion(state, id) : newest + 1;
  const stored = await putValue(context, id, number, value, call.signal);
  const { revision } = await write(context, call, [key], ([record]) => {
    const secret = decodeRecord('secret', record);
    const before: readonly SecretVersion[] = secret?.versions ?? [];
    if (before[0]?.number !== newest) throw setMeanwhile(id);
    const needs = needsOfOne(state, id);
    const version: SecretVersion = {
      number,
      at: context.clock.now(),
      by: call.actor,
      origin,
      ...(id.kind === 'file' && { bytes: value.length }),
      ...(from !== undefined && { from }),
      ...(skips && { skips: skips(needs, number) }),
    };
    const named = isInPoints(state, id) ? keptForPoints(before, version.at) : [];
    const surplus = before
      .slice(secretVersionsKept - 1)
      .filter((one) => !named.includes(one))
      .filter((one) => one !== personalVersion([version, ...before]))
      .filter((one) => !needs.some(({ versions }) => versions.includes(one.number)));
    const kept = before.filter((one) => !surplus.includes(one));
    const source = from === undefined ? '' : `, with the value of version ${from}`;
    return {
      puts: [
        put(key, { ...secret, v: 1, ...id, versions: [version, ...kept] }),
        stored,
        putEvent(context, call, {
          type: `${id.kind}.set`,
          subject: id.name,
          message: `set to version ${number}${source}`,
        }),
      ],
      deletes: surplus.map((one) => secretValueKey(id, one.number)),
      result: undefined,
    };
  });
  return { revision, version: number, isNew: true };
}

/** Whether a restore point may need an earlier value, because the secret belongs to its application. */
const isInPoints = (state: ClusterState, id: SecretId): boolean =>
  [...state.applications.values()].some(
    ({ value: { name, secrets } }) =>
      secrets.some((one) => secretKey(one) === secretKey(id)) && mayHavePoints(state, name),
  );

const setMeanwhile = (id: SecretId): SkepError =>
  new SkepError(
    'ResourceConflict',
    `${secretText(id)} was just changed by someone else, so your value was not saved`,
    {
      hint: `see who changed it: skep ${id.kind} history ${id.name}`,
    },
  );

async function givenValue(
  context: ApiContext,
  id: SecretId,
  { base64, from }: HandlerInput<'setSecret'>['body'],
  { signal }: Call,
): Promise<Buffer> {
  if (from !== undefined && base64 === undefined) return await readValue(context, id, from, signal);
  if (from !== undefined || base64 === undefined) {
    throw new SkepError('InvalidRequest', 'send either `base64` or `from`', { field: 'base64' });
  }
  const value = Buffer.from(base64, 'base64');
  if (value.length <= secretMaxBytes) return value;
  const message = `${secretText(id)} is ${value.length} bytes, which exceeds the limit of ${secretMaxBytes}`;
  throw new SkepError('TooLarge', message, { field: 'base64' });
}

export const removeSecret: Handler<'removeSecret'> = async (context, { params, query }, call) => {
  const id = { ...query, ...params };
  const state = await currentState(context, call.signal);
  const { revision } = await write(context, call, [secretKey(id)], ([record]) => {
    const secret = decodeRecord('secret', record);
    if (secret === undefined) throw noSuchSecret(state, id);
    const refusal = secretInUseError(secretView(state, secret, needsOfOne(state, id)));
    if (refusal !== undefined) throw refusal;
    const message = 'removed with all its versions';
    return {
      puts: [putEvent(context, call, { type: `${id.kind}.removed`, subject: id.name, message })],
      deletes: [secretKey(id), ...secret.versions.map(({ number }) => secretValueKey(id, number))],
      result: undefined,
    };
  });
  return { revision };
};

export const secretHandlers = { listSecrets, getSecret, readFile, setSecret, removeSecret };
