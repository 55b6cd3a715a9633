/**
 * Handlers for CA rotation. An admin starts it, and any server can advance it. Each step is one conditional
 * transaction, so no step runs twice.
 */
import { validityFrom } from '../../base/certificates.ts';
import { SkepError } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import {
  type CaSet,
  caSetSchema,
  lifeMs,
  type Trust,
  tokenSchema,
  trustConfirmationSchema,
  trustSchema,
} from '../../model/auth.ts';
import type { StoredRecord } from '../../store/bbs.ts';
import { caSetKey, tokenPrefix, trustConfirmationPrefix, trustKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { type ApiContext, type Call, currentState, type Handler } from '../context.ts';
import { put, putEvent, write } from '../write.ts';
import {
  abortRotation,
  beginReissue,
  beginRetire,
  beginRotation,
  endRotation,
  lacking,
  left,
  nextStep,
  type TrustHost,
  type TrustStep,
} from './core/rotation.ts';
import { byOf, makerOf } from './issue.ts';
import { allCertificates, listRecords, putJson, read, readCaSet, tokenKey } from './records.ts';
import { userCertificatesOf } from './revoke.ts';

const stepKeys = [caSetKey, trustKey];

/** The two records that a step depends on. */
function decided([authorities, trust]: readonly (StoredRecord | undefined)[]): {
  readonly authorities: CaSet;
  readonly trust: Trust | undefined;
} {
  const found = read(caSetSchema, authorities);
  if (found !== undefined) return { authorities: found, trust: read(trustSchema, trust) };
  throw new SkepError('ResourceNotFound', 'no CAs found in the cluster state', {
    hint: 'this cluster runs without TLS',
  });
}

const stepPuts = ({ authorities, trust }: TrustStep) => [
  putJson(caSetKey, authorities),
  put(trustKey, trust),
];

/** The participating hosts: all servers, live cells, and hosts that have confirmed an epoch. */
export async function trustHosts(
  { bbs }: Pick<ApiContext, 'bbs'>,
  state: ClusterState,
  signal: AbortSignal,
): Promise<TrustHost[]> {
  const confirmed = await listRecords({ bbs }, trustConfirmationPrefix, trustConfirmationSchema, signal);
  const epochs = new Map(confirmed.map(({ name, epoch }) => [name, epoch]));
  const names = new Set<string>([...state.servers.keys(), ...state.cells.keys(), ...epochs.keys()]);
  return [...names].sort().map((name) => ({
    name,
    isServer: state.servers.has(name),
    isAlive: (state.cells as ReadonlyMap<string, unknown>).has(name),
    epoch: epochs.get(name) ?? 0,
  }));
}

const startRotation: Handler<'startRotation'> = async (context, _input, call) => {
  const maker = makerOf(context);
  const now = context.clock.now();
  const validity = validityFrom(now, lifeMs.authority);
  const { clusterId } = context;
  const mark = new Date(now).toISOString().slice(0, 16);
  const fresh = {
    cluster: await maker.authority(`Skep cluster ${clusterId} ${mark}`, validity),
    store: await maker.authority(`Skep store ${clusterId} ${mark}`, validity),
  };
  const { revision } = await write(context, call, stepKeys, (records) => {
    const { authorities, trust } = decided(records);
    const step = beginRotation(authorities, trust, fresh, { by: byOf(call), now });
    const message = 'created new CAs; distributing them to all hosts alongside the old ones';
    return { puts: [...stepPuts(step), line(context, call, message)], result: undefined };
  });
  return { revision };
};

const abortRotationHandler: Handler<'abortRotation'> = async (context, _input, call) => {
  makerOf(context);
  const { revision } = await write(context, call, stepKeys, (records) => {
    const { authorities, trust } = decided(records);
    const step = abortRotation(authorities, trust, context.clock.now());
    const message =
      step.trust.phase === 'retire'
        ? 'CA rotation cancelled before the new CAs issued any certificates'
        : 'cancelling the CA rotation: reissuing certificates from the old CAs';
    return { puts: [...stepPuts(step), line(context, call, message)], result: undefined };
  });
  return { revision };
};

const finishRotation: Handler<'finishRotation'> = async (context, { body: { force } }, call) => {
  const state = await currentState(context, call.signal);
  const hosts = await trustHosts(context, state, call.signal);
  const pin = pinOf(context, (await readCaSet(context, call.signal)).cluster.certificate);
  const tokens = (await listRecords(context, tokenPrefix, tokenSchema, call.signal)).filter(
    (token) => token.pin !== pin,
  );
  const { revision } = await write(context, call, stepKeys, (records) => {
    const { authorities, trust } = decided(records);
    const step = trust && beginRetire(authorities, trust, context.clock.now());
    if (trust === undefined || step === undefined) throw notYet(trust);
    const waiting = lacking(hosts, trust.epoch);
    if (waiting.length > 0 && !force) throw stillUsed(waiting.map(({ name }) => name));
    const forced = waiting.length === 0 ? '' : `, although ${namesOf(waiting)} still used them`;
    const message = `the ${trust.isBack ? 'new' : 'old'} CAs are no longer valid${forced}; join tokens deleted: ${tokens.length}`;
    return {
      puts: [...stepPuts(step), line(context, call, message)],
      deletes: tokens.map(({ id }) => tokenKey(id)),
      result: undefined,
    };
  });
  return { revision, tokens: tokens.map(({ id }) => id) };
};

const getRotation: Handler<'getRotation'> = async (context, _input, call) => {
  makerOf(context);
  const state = await currentState(context, call.signal);
  const { records } = await context.bbs.read(stepKeys, { signal: call.signal });
  const { authorities, trust } = decided(records);
  const hosts = await trustHosts(context, state, call.signal);
  const epoch = trust?.epoch ?? 0;
  const pin = pinOf(context, authorities.cluster.certificate);
  const users = trust?.phase === 'reissue' ? await usersOfOther(context, pin, call.signal) : [];
  const tokens = await listRecords(context, tokenPrefix, tokenSchema, call.signal);
  const isOpen = trust !== undefined && trust.phase !== 'steady';
  return {
    phase: trust?.phase ?? 'steady',
    isBack: trust?.isBack ?? false,
    epoch,
    ...(trust === undefined ? {} : { startedAt: trust.startedAt, startedBy: trust.startedBy, at: trust.at }),
    authority: pin,
    next: nextStep(trust, hosts),
    waitsFor: isOpen ? lacking(hosts, epoch).map(({ name }) => name) : [],
    away: isOpen ? left(hosts, epoch).map(({ name }) => name) : [],
    users,
    tokens: isOpen ? tokens.filter((token) => token.pin !== pin).map(({ id }) => id) : [],
  };
};

/** Users whose newest certificate is from the other CA. They have not used their context since the rotation started. */
async function usersOfOther(context: ApiContext, pin: string, signal: AbortSignal): Promise<string[]> {
  const now = context.clock.now();
  const { revoked } = await currentState(context, signal);
  const newest = new Map<string, string | undefined>();
  const certificates = userCertificatesOf(await allCertificates(context, signal));
  for (const one of certificates.toSorted((a, b) => a.issuedAt - b.issuedAt)) {
    if (one.notAfter > now && !revoked.has(one.serial)) newest.set(one.name, one.authority);
  }
  return [...newest].flatMap(([name, authority]) => (authority === pin ? [] : [name])).sort();
}

/** Takes the next step if enough hosts have confirmed. Returns whether it wrote something. */
export async function advanceRotation(
  context: Pick<ApiContext, 'bbs' | 'clock' | 'rng'>,
  state: ClusterState,
  server: string,
  signal: AbortSignal,
): Promise<boolean> {
  const hosts = await trustHosts(context, state, signal);
  const { records } = await context.bbs.read(stepKeys, { signal });
  const { authorities, trust } = decided(records);
  const step = nextStep(trust, hosts);
  if (trust === undefined || (step !== 'reissue' && step !== 'end')) return false;
  const now = context.clock.now();
  const next = step === 'reissue' ? beginReissue(authorities, trust, now) : undefined;
  const ended = step === 'end' ? endRotation(trust, now) : undefined;
  const puts = next !== undefined ? stepPuts(next) : ended !== undefined ? [put(trustKey, ended)] : [];
  if (puts.length === 0) return false;
  const message =
    next !== undefined
      ? 'all hosts trust the new CAs, which now issue all certificates'
      : 'CA rotation complete: the servers no longer trust the old CAs';
  const compare = stepKeys.map((key, place) => ({ key, revision: records[place]?.revision ?? 0 }));
  const actor = { actor: `server ${server}`, signal };
  const told = line(context, actor, message);
  const [outcome] = await context.bbs.commit([{ compare, puts: [...puts, told] }], { signal });
  return outcome?.committed === true;
}

const confirmTrust: Handler<'confirmTrust'> = async (context, { body: { epoch } }, call) => {
  const { caller } = call;
  if (caller?.how !== 'certificate') {
    throw new SkepError('Unauthenticated', 'confirming trusted CAs requires a host certificate');
  }
  const name = caller.name;
  const confirmation = { v: 1, name, epoch, at: context.clock.now() };
  const key = `${trustConfirmationPrefix}${name}`;
  const { revision } = await write(context, call, [key], () => ({
    puts: [putJson(key, confirmation)],
    result: undefined,
  }));
  return { revision };
};

/** The hash that tokens and certificates use to name a CA. */
export const pinOf = (context: ApiContext, certificate: string): string =>
  Buffer.from(makerOf(context).certificateHash(certificate)).toString('hex');

const namesOf = (hosts: readonly TrustHost[]): string => hosts.map(({ name }) => name).join(', ');

const line = (context: Pick<ApiContext, 'clock' | 'rng'>, call: Call, message: string) =>
  putEvent(context, call, { type: 'auth.rotation', subject: 'authorities', message });

function notYet(trust: Trust | undefined): SkepError {
  const why =
    trust === undefined || trust.phase === 'steady'
      ? 'no CA rotation is in progress'
      : trust.phase === 'spread'
        ? 'not every host trusts the new CAs yet'
        : 'the old CAs are already invalid';
  return new SkepError('ResourceConflict', why, {
    hint: "check the current phase with 'skep cert rotate-ca status'",
  });
}

function stillUsed(names: readonly string[]): SkepError {
  return new SkepError('ResourceConflict', `the CAs being removed are still used by ${someOf(names, 10)}`, {
    hint: "wait for those hosts to renew their certificates (see 'skep cert rotate-ca status'). If you use --anyway, they lose access and must rejoin with a token",
  });
}

export const rotationHandlers = {
  startRotation,
  abortRotation: abortRotationHandler,
  finishRotation,
  getRotation,
  confirmTrust,
};
