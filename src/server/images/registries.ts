/** Saves, lists and deletes registry credentials and settings. */
import { X509Certificate } from 'node:crypto';
import { changedRegistry, registryText } from '../../api/images/registry-change.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { CellId } from '../../model/ids.ts';
import { hostOfPlace, type Registry, registrySchema, type Source } from '../../model/registry.ts';
import { loginKey, registryKey, registryPrefix } from '../../store/core/keys.ts';
import { askCell } from '../ask-cell.ts';
import { listRecords, putJson, read } from '../auth/records.ts';
import { type ApiContext, type Call, type Handler } from '../context.ts';
import { type Decision, putEvent, readBeforeWrite, write } from '../write.ts';
import { askable } from './images.ts';

/** Test from more than one cell, since one may be unable to reach the registry. */
const testCells = 2;
/** Longer than the cell's own timeout, so the cell can report the reason. */
const testDeadlineMs = 12_000;

const listRegistries: Handler<'listRegistries'> = async (context, _input, call) => ({
  rows: await listRecords(context, registryPrefix, registrySchema, call.signal),
});

const setRegistry: Handler<'setRegistry'> = async (context, { params: { host }, body }, call) => {
  const { signal } = call;
  const whole = hostOfPlace(host);
  const { login } = body;
  const change = { ...body, ca: typeof body.ca === 'string' ? certificatesOf(body.ca) : body.ca };
  const keys = [registryKey(host)];
  const before = await readBeforeWrite(context, registryKey(host), signal);
  const stamp = { host, at: context.clock.now(), by: call.actor };
  const old = read(registrySchema, before);
  const above = whole === host ? undefined : await readBeforeWrite(context, registryKey(whole), signal);
  const registry = changedRegistry(old, change, stamp, read(registrySchema, above));
  const replaced = old?.username === registry.username ? undefined : old?.username;
  const { ca, plainHttp } = registry;
  const isTested = body.test && Boolean(login ?? (body.ca || body.plainHttp));
  const testedBy = isTested ? await test(context, { host: whole, login, ca, plainHttp }, signal) : undefined;
  const sealed = login === undefined ? [] : [await sealedPut(context, host, login.password, signal)];
  const { revision } = await write(context, call, keys, ([record]) => {
    if (record?.revision !== before?.revision) {
      const message = `${host} was modified concurrently: nothing was saved`;
      throw new SkepError('ResourceConflict', message, {
        hint: 'review the current settings: skep registry ls',
      });
    }
    const stored = storing(context, call, registry, login === undefined ? 'changed settings' : 'logged in');
    return { ...stored, puts: [...sealed, ...(stored.puts ?? [])] };
  });
  return { revision, registry, testedBy, replaced };
};

const logoutRegistry: Handler<'logoutRegistry'> = async (context, { params: { host } }, call) => {
  const { revision, result } = await write(context, call, [registryKey(host)], ([record]) => {
    const before = read(registrySchema, record);
    if (before?.username === undefined) {
      const hint = "list the configured registries with 'skep registry ls'";
      throw new SkepError('ResourceNotFound', `not logged in to ${host}`, { hint });
    }
    // A path's settings exist only for its credentials, so clear them too.
    const settings = hostOfPlace(host) === host ? before : { ...before, ca: undefined, plainHttp: false };
    const next = { ...settings, username: undefined, at: context.clock.now(), by: call.actor };
    return storing(context, call, next, 'logged out');
  });
  return { revision, registry: result };
};

/** Deletes the record if the registry has neither credentials nor settings. */
function storing(context: ApiContext, call: Call, registry: Registry, deed: string): Decision<Registry> {
  const { host, username } = registry;
  const text = registryText(registry);
  const fallback =
    hostOfPlace(host) === host ? 'their own settings' : `the settings for ${hostOfPlace(host)}`;
  const message = `${deed}; hosts use ${text || fallback}`;
  const line = putEvent(context, call, { type: 'registry.changed', subject: host, message });
  const password = username === undefined ? [loginKey(host)] : [];
  if (text === '') return { puts: [line], deletes: [registryKey(host), ...password], result: registry };
  return { puts: [putJson(registryKey(host), registry), line], deletes: password, result: registry };
}

async function sealedPut({ vault }: ApiContext, host: string, password: string, signal: AbortSignal) {
  const key = loginKey(host);
  return { key, value: await vault.seal(key, new TextEncoder().encode(password), { signal }) };
}

/** Extracts only the certificates, because viewers can read them and PEM files often include a private key. */
function certificatesOf(pem: string): string {
  const blocks = pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [''];
  try {
    return blocks.map((block) => new X509Certificate(block).toString()).join('');
  } catch (cause) {
    const hint = 'a PEM file starts with -----BEGIN CERTIFICATE-----';
    throw new SkepError('InvalidRequest', 'the CA is not a valid PEM certificate', {
      field: 'ca',
      hint,
      cause,
    });
  }
}

/** Tests the login from a cell, since cells do the pulling. Returns the cell that succeeded. */
async function test(context: ApiContext, source: Source, signal: AbortSignal): Promise<CellId> {
  let reason = `no host is available to test ${source.host}`;
  for (const cellId of askable(context, context.replica.state).slice(0, testCells)) {
    try {
      await askCell(context, cellId, 'login', { source }, signal, testDeadlineMs);
      return cellId;
    } catch (error) {
      signal.throwIfAborted();
      // Do not retry a wrong password, which could lock the account.
      if (error instanceof SkepError && error.code === 'InvalidRequest')
        throw new SkepError('InvalidRequest', `nothing was saved: ${error.message}`);
      reason = `host ${cellId}: ${messageOf(error)}`;
    }
  }
  throw new SkepError('Unavailable', `nothing was saved: ${reason}`, {
    hint: 'to save the registry settings without testing them, add --no-test',
  });
}

export const registryHandlers = { listRegistries, setRegistry, logoutRegistry };
