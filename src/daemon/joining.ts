/**
 * The joining host's side of the protocol: requests certificates with a join token, and renews them later.
 * api/auth/joining.ts describes the protocol and defines what is sent and saved.
 */

import { readFileSync } from 'node:fs';
import type { IssuedHost } from '../api/auth/auth-shapes.ts';
import {
  type JoiningKeys,
  joinedHost,
  joinRequest,
  parseToken,
  type TokenText,
} from '../api/auth/joining.ts';
import { caName } from '../base/certificates.ts';
import { backoffMs } from '../base/core/backoff.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import { fetchCa } from '../base/node/pinned-ca.ts';
import { wsDial } from '../base/node/ws-socket.ts';
import { x509Maker } from '../base/node/x509-maker.ts';
import { decodeText } from '../base/read-text.ts';
import { createClient } from '../client/client.ts';
import type { BaseContext } from './context.ts';
import { type HostCertificates, hostAddresses } from './host-certificates.ts';
import { joinedMesh, meshJoinRequest, outerApis } from './mesh/enter.ts';
import { type HostPki, PkiDirectory } from './pki-files.ts';
import { refuseOldCluster } from './version-gate.ts';

/** Tries the servers in turn until one responds. Throws only non-retryable errors. */
export async function joinCluster(
  context: BaseContext,
  folder: PkiDirectory,
  signal: AbortSignal,
): Promise<HostPki> {
  const { config, clock, log, rng } = context;
  const token = readToken(config.tokenFile);
  // Save the keys first. If the response is lost, retrying with the same keys does not use up the token.
  const keys = folder.readJoining() ?? (await newKeys(config.name));
  folder.writeJoining(keys);
  for (let tries = 1; ; tries++) {
    const address = config.join[(tries - 1) % config.join.length] ?? '';
    try {
      const host = await askToJoin(context, address, token, keys, signal);
      folder.writeHost(host);
      folder.forget('joining.json');
      log.info('agent.joined', { server: address, clusterId: host.clusterId });
      return host;
    } catch (error) {
      signal.throwIfAborted();
      if (error instanceof SkepError && !error.retryable) throw error;
      const waitMs = backoffMs({ firstMs: 200, maxMs: 5_000 }, tries, rng);
      log.warn('agent.join_waits', { server: address, reason: messageOf(error), waitMs });
      await clock.sleep(waitMs, signal);
    }
  }
}

/**
 * Gets server certificates for a host that joined as a cell. Its existing key proves its identity, so it keeps its
 * name. Tries the servers in turn and throws the last error.
 */
export async function joinAsServer(
  context: BaseContext,
  host: HostPki,
  { token, servers }: { readonly token: string; readonly servers: readonly string[] },
  signal: AbortSignal,
): Promise<HostPki> {
  const store = await x509Maker.request(context.config.name);
  const keys = { key: host.cluster.key, storeKey: store.key };
  const asServer = { ...context, config: { ...context.config, server: true } };
  let last: unknown = new SkepError(
    'Unavailable',
    'the request to promote this host to a server lists no servers to contact',
  );
  for (const address of servers) {
    try {
      return await askToJoin(asServer, address, parseToken(token), keys, signal);
    } catch (error) {
      signal.throwIfAborted();
      if (error instanceof SkepError && !error.retryable) throw error;
      last = error;
    }
  }
  throw last;
}

async function newKeys(name: string): Promise<JoiningKeys> {
  const [cluster, store] = [await x509Maker.request(name), await x509Maker.request(name)];
  return { key: cluster.key, storeKey: store.key };
}

async function askToJoin(
  { config, clock, version }: BaseContext,
  address: string,
  token: TokenText,
  keys: JoiningKeys,
  signal: AbortSignal,
): Promise<HostPki> {
  const { name, server } = config;
  const ca = await fetchCa(address, token.pin, signal);
  const serverName = caName(token.pin);
  const tls = { current: () => ({ ca, serverName }) };
  const client = createClient({ servers: [address], tls, dial: wsDial, clock });
  await refuseOldCluster(client, version, signal);

  const request = await x509Maker.requestFor(name, keys.key);
  const storeRequest = server ? await x509Maker.requestFor(name, keys.storeKey) : undefined;
  const role = server ? 'server' : 'cell';
  const body = joinRequest(token, { role, name, addresses: hostAddresses(config), request }, storeRequest);
  const mesh = await meshJoinRequest(config);
  const answer = await client.call('join', { body: { ...body, ...(mesh && { mesh }) } }, { signal });
  // Save the mesh address before the certificates, since a host with certificates never joins again. A promoted cell
  // already has one.
  if (mesh !== undefined && new PkiDirectory(config.dataDir).readHost() === undefined)
    joinedMesh(config, answer.mesh);
  return joinedHost(answer, keys);
}

const tokenFileMaxChars = 4_096;

/** Throws `InvalidConfig`. Errors never include the token. */
function readToken(file: string | undefined): TokenText {
  const hint =
    "run 'skep token add --role cell' on a server, or use `--role server` to join as a server. Save the token to a file (mode 0600) and use --token-file FILE, or pipe it to --token-file -";
  if (file === undefined) {
    throw new SkepError(
      'InvalidConfig',
      'a join token is required because this host has no certificate yet',
      {
        field: 'tokenFile',
        hint,
      },
    );
  }
  let text: string;
  try {
    text = decodeText(readFileSync(file === '-' ? 0 : file), file);
  } catch (error) {
    throw new SkepError('InvalidConfig', `cannot read the join token: ${messageOf(error)}`, {
      field: 'tokenFile',
      hint,
      cause: error,
    });
  }
  return parseToken(text.slice(0, tokenFileMaxChars));
}

/** Renews a cell's certificate. Any server signs a new key for a cell that presents its current certificate. */
export async function renewFromServers(
  { config, clock }: BaseContext,
  certificates: HostCertificates,
  servers: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const { key, request } = await x509Maker.request(config.name);
  const client = createClient({ servers, tls: certificates, dial: wsDial, clock });
  const body = { addresses: hostAddresses(config), request };
  const answer = await client.call('renewCertificate', { body }, { signal });
  keep(certificates, answer, key);
}

function keep(certificates: HostCertificates, { ca, certificate, trust }: IssuedHost, key: string): void {
  const { shown: _shown, ...host } = certificates.host;
  certificates.replace({
    ...host,
    cluster: { ca, certificate, key },
    ...(trust === undefined ? {} : { trust }),
  });
}

const returnDeadlineMs = 10_000;

/**
 * Replaces an expired certificate with a cell certificate. Tries each server in turn, also outside the mesh tunnel,
 * because the peer list may be stale. Throws the most informative error.
 */
export async function returnToCluster(
  { config, clock, log }: BaseContext,
  certificates: HostCertificates,
  servers: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const { key } = certificates.host.cluster;
  const body = { addresses: hostAddresses(config), request: await x509Maker.requestFor(config.name, key) };
  const errors: unknown[] = [];
  for (const address of new Set([...servers, ...outerApis(config)])) {
    try {
      const client = createClient({ servers: [address], tls: certificates, dial: wsDial, clock });
      keep(
        certificates,
        await client.call('returnHost', { body }, { signal, deadlineMs: returnDeadlineMs }),
        key,
      );
      return log.info('agent.returned', { server: address });
    } catch (error) {
      signal.throwIfAborted();
      errors.push(error);
    }
  }
  const refusal = errors.find((one) => one instanceof SkepError && one.code !== 'Unavailable');
  throw (
    refusal ?? errors[0] ?? new SkepError('Unavailable', 'this host does not know the address of any server')
  );
}

/** Reports the trust epoch of this cell's certificate. A CA rotation waits for this confirmation. */
export async function confirmToServers(
  { clock }: Pick<BaseContext, 'clock'>,
  certificates: HostCertificates,
  servers: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const client = createClient({ servers, tls: certificates, dial: wsDial, clock });
  const epoch = certificates.trust;
  await client.call('confirmTrust', { body: { epoch } }, { signal });
  certificates.confirmed(epoch);
}
