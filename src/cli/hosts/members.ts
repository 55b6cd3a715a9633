/** Accesses a cluster as root on one of its hosts, which works even when only SSH is reachable. */
import { createPrivateKey, type KeyObject } from 'node:crypto';
import { z } from 'zod';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { readJson } from '../../base/core/read-json.ts';
import { splitPort } from '../../model/address.ts';
import type { Cli } from '../session/cli.ts';
import { openLocal, openRemote, type Remote } from '../ssh/ssh.ts';
import { type ClusterStatus, clusterStatusSchema, doorOf, type Facts, parseFacts } from './core/facts.ts';
import { factsScript, readKeyScript, skepScript, writeKeyScript } from './core/scripts.ts';
import { patiently } from './install.ts';
import { loginsOf } from './logins.ts';
import { pinOf } from './release-bytes.ts';

const apiDeadlineMs = 5_000;
/** A pseudo-destination for the local machine. */
export const thisMachine = '(this machine)';

export interface Visited {
  readonly destination: string;
  readonly remote: Remote;
  readonly facts: Facts;
}

export interface Visits {
  /** Logs in and gathers facts, once per destination. */
  visit(destination: string): Promise<Visited>;
  /** Refreshes the host's facts. */
  revisit(host: Visited): Promise<Visited>;
}

export async function withVisits<T>(cli: Cli, work: (visits: Visits) => Promise<T>): Promise<T> {
  const seen = new Map<string, Promise<Visited>>();
  const remotes: Remote[] = [];
  const look = async (destination: string, remote: Remote): Promise<Visited> => ({
    destination,
    remote,
    facts: parseFacts(await remote.must(factsScript)),
  });
  const keep = (destination: string, visited: Promise<Visited>): Promise<Visited> => {
    seen.set(destination, visited);
    return visited;
  };
  async function open(destination: string): Promise<Visited> {
    const remote = await (destination === thisMachine ? openLocal(cli) : openRemote(cli, destination));
    remotes.push(remote);
    return await look(destination, remote);
  }
  try {
    return await work({
      visit: (destination) => seen.get(destination) ?? keep(destination, open(destination)),
      revisit: ({ destination, remote }) => keep(destination, look(destination, remote)),
    });
  } finally {
    for (const remote of remotes) remote.close();
  }
}

/**
 * Returns SSH destinations for the cluster's servers: those saved by `skep host add`, or else `user` at each server's
 * address.
 */
export async function serverLogins(cli: Cli, clusterId: string, user: string): Promise<string[]> {
  const logins = loginsOf(cli.io, clusterId);
  const at = (door: string): string => `${user}${splitPort(door)?.host ?? door}`;
  const here = 'socketPath' in cli.address ? [thisMachine] : [];
  try {
    const { servers } = await cli.client.call(
      'status',
      {},
      { signal: cli.signal, deadlineMs: apiDeadlineMs },
    );
    const well = servers.toSorted((a, b) => Number(a.health === 'unknown') - Number(b.health === 'unknown'));
    return [...here, ...well.map((server) => logins.get(server.server) ?? at(doorOf(server)))];
  } catch {
    // Behind a jump host the API may be out of reach. The first hosts of a cluster are its likeliest servers.
    cli.signal.throwIfAborted();
    return [...here, ...[...logins.values()].slice(0, 3), ...(cli.context?.context.servers.map(at) ?? [])];
  }
}

export interface Search<T> {
  readonly clusterId: string;
  readonly destinations: readonly string[];
  /** The error message prefix if every host fails. */
  readonly none: string;
  readonly hint: string;
  /** Throws if this host cannot provide the result. */
  ask(host: Visited): Promise<T>;
}

/** Tries the cluster's hosts in order and returns the first result. */
export async function fromAny<T>(cli: Cli, visits: Visits, search: Search<T>): Promise<T> {
  const reasons: string[] = [];
  for (const destination of new Set(search.destinations)) {
    try {
      const host = await visits.visit(destination);
      if (host.facts.cluster !== search.clusterId) throw new Error('the host is not in this cluster');
      return await search.ask(host);
    } catch (error) {
      cli.signal.throwIfAborted();
      reasons.push(`\n    ${destination}: ${messageOf(error).split('\n')[0]}`);
    }
  }
  throw new SkepError('Unavailable', `${search.none}:${reasons.join('')}`, { hint: search.hint });
}

/** Serializes queries per server, because a strict sshd allows only two sessions per connection. */
const lastQuestions = new WeakMap<Remote, Promise<string>>();

export async function askJson<T>(remote: Remote, schema: z.ZodType<T>, ...words: string[]): Promise<T> {
  const ask = (): Promise<string> => remote.must(skepScript(...words, '-o', 'json'));
  const question = lastQuestions.get(remote)?.then(ask, ask) ?? ask();
  lastQuestions.set(remote, question);
  const answer = readJson(schema, await question);
  if (answer !== undefined) return answer;
  throw new SkepError('Internal', `cannot parse the output of 'skep ${words.join(' ')}'`);
}

export const statusOf = (server: Remote): Promise<ClusterStatus> =>
  askJson(server, clusterStatusSchema, 'status');

const cellsSchema = z.array(
  z.object({ presence: z.object({ cellId: z.string() }).optional(), cellId: z.string().optional() }),
);

/** Returns the names of the online and offline cells. */
export async function cellsOf(server: Remote): Promise<{ present: string[]; away: string[] }> {
  const rows = await askJson(server, cellsSchema, 'cells');
  return {
    present: rows.flatMap(({ presence }) => presence?.cellId ?? []),
    away: rows.flatMap(({ cellId }) => cellId ?? []),
  };
}

const tokenSchema = z.object({ token: z.string(), record: z.object({ id: z.string() }) });

/** A token for one host. It is revoked when the installation fails. */
export async function withToken<T>(
  cli: Cli,
  server: Remote,
  role: 'server' | 'cell',
  work: (token: string) => Promise<T>,
): Promise<T> {
  const { token, record } = await patiently(
    cli,
    () => undefined,
    () => askJson(server, tokenSchema, 'token', 'create', '--role', role, '--ttl', '2h'),
  );
  try {
    return await work(token);
  } catch (error) {
    // After a dropped connection, install.sh is still running and needs the token.
    if (error instanceof SkepError && error.code === 'Internal')
      await server.run(skepScript('token', 'revoke', record.id)).catch(() => undefined);
    throw error;
  }
}

/** Returns the host's private signing key, or undefined if it is missing or unreadable. */
export async function readKey({ remote }: Visited): Promise<KeyObject | undefined> {
  const text = await remote.must(readKeyScript);
  try {
    return createPrivateKey(text);
  } catch {
    return undefined;
  }
}

/** Returns the host's private signing key if it matches the pinned public key. */
export async function pinnedKeyOn(host: Visited): Promise<KeyObject | undefined> {
  const key = host.facts.hasKey ? await readKey(host) : undefined;
  return key !== undefined && pinOf(key) === host.facts.pinned ? key : undefined;
}

export async function writeKey(remote: Remote, key: KeyObject): Promise<void> {
  await remote.must(writeKeyScript, { input: key.export({ type: 'pkcs8', format: 'pem' }).toString() });
}
