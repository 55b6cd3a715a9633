/**
 * The second half of `skep host add`: installs all hosts in parallel. The first server must be ready before the others
 * join.
 */
import { generateKeyPairSync, type KeyObject } from 'node:crypto';
import { SkepError } from '../../base/core/errors.ts';
import type { Cli } from '../session/cli.ts';
import { SshError } from '../ssh/core/ssh-words.ts';
import type { Remote } from '../ssh/ssh.ts';
import { freeName } from './absent.ts';
import { type Arch, doorOf, votes } from './core/facts.ts';
import { getsRelease, type HostPlan, installWords, isNew, type Refusal } from './core/plan.ts';
import type { Peer } from './core/ports.ts';
import { closeFirewalls, openFirewalls } from './firewalls.ts';
import { install, patiently, upload } from './install.ts';
import { cellsOf, readKey, statusOf, type Visited, type Visits, withToken, writeKey } from './members.ts';
import { hostProgress, type Tell } from './progress.ts';
import { installerOf, makeRelease, type Program, type Release } from './release.ts';
import { forHosts, type Survey } from './survey.ts';

const arriveDeadlineMs = 120_000;
const pollMs = 1_000;

export interface Outcome {
  /** A server of the cluster, or undefined if bootstrapping failed. */
  readonly server: Remote | undefined;
  readonly failures: readonly Refusal[];
  /** Notes from install.sh for the user. */
  readonly notes: readonly string[];
}

interface Door {
  readonly server: Remote;
  readonly join: string;
}

export const allowsReboot = (program: Program | undefined): boolean =>
  program !== undefined && installerOf(program).includes('--allow-reboot');

/** @param onFounded runs before any other host joins a new cluster */
export async function setUp(
  cli: Cli,
  visits: Visits,
  survey: Survey,
  onFounded?: (founder: Remote, tell: Tell) => Promise<void>,
): Promise<Outcome> {
  const { plan, cluster, program } = survey;
  await openFirewalls(cli, visits, survey);
  const founder = plan.hosts.find(({ action }) => action === 'found');
  const key =
    founder === undefined ? cluster?.key : await ensureReleaseKey(await visits.visit(founder.destination));
  const releases = await releasesOf(cli, survey, key);
  const names = plan.hosts.map(({ name }) => name);
  const progress = hostProgress(cli, names);
  const door = Promise.withResolvers<Door | undefined>();
  if (cluster !== undefined) door.resolve({ server: cluster.server.remote, join: cluster.join });
  const notes: string[] = [];
  /** Server installations that have started. The plan lists servers before cells. */
  const newServers: Promise<void>[] = [];

  async function bring(host: HostPlan, remote: Remote, tell: Tell): Promise<string[]> {
    const release = getsRelease(host) ? releases.get(host.facts.arch) : undefined;
    if (release === undefined) {
      const words = host.action === 'reconnect' && cluster !== undefined ? ['--join', cluster.join] : [];
      return host.action === 'keep' ? [] : await install(cli, remote, { release, words }, tell);
    }
    await upload(cli, remote, release, tell);
    const words = (join?: string): string[] => [
      ...installWords(host, plan, join),
      ...(isNew(host) && allowsReboot(program) ? ['--allow-reboot'] : []),
    ];
    if (host === founder) {
      const said = await install(cli, remote, { release, words: words() }, tell);
      await onFounded?.(remote, tell);
      const [own] = (await patiently(cli, tell, () => statusOf(remote))).servers;
      door.resolve(own && { server: remote, join: doorOf(own) });
      return said;
    }
    if (founder !== undefined) tell(`waiting for ${founder.name}`);
    const { server, join } = (await door.promise) ?? notFounded();
    if (host.role !== 'both' && newServers.length > 0) {
      // A cluster still short of servers would promote this cell and end up with too many.
      tell('waiting for the servers');
      await Promise.all(newServers);
    }
    await freeName(server, host);
    return await withToken(cli, server, host.role === 'both' ? 'server' : 'cell', (token) =>
      install(cli, remote, { release, words: words(join), token }, tell),
    );
  }

  const failures = await forHosts(cli, plan.hosts, async (host) => {
    const tell = progress(host.name);
    const ended = Promise.withResolvers<void>();
    if (host.role === 'both' && isNew(host)) newServers.push(ended.promise);
    try {
      const { remote, facts } = await visits.visit(host.destination);
      notes.push(...(await bring(host, remote, tell)).map((note) => `${host.name}: ${note}`));
      if (key !== undefined && host.keepsKey && host !== founder && (isNew(host) || !facts.hasKey))
        await patiently(cli, tell, () => writeKey(remote, key));
      await awaitArrival(cli, (await door.promise) ?? notFounded(), host, tell);
      tell('in the cluster');
    } catch (error) {
      if (host === founder) door.resolve(undefined);
      tell(cli.signal.aborted ? 'interrupted' : 'failed');
      throw error;
    } finally {
      ended.resolve();
    }
  });
  await closeFirewalls(cli, visits, survey, undoneOf(survey, failures));
  return { server: (await door.promise)?.server, failures, notes };
}

/** New hosts whose installation failed. Excludes SSH errors, since install.sh may still be running. */
const undoneOf = ({ network }: Survey, failures: readonly Refusal[]): Peer[] =>
  network.peers.filter(
    ({ destination, facts }) =>
      facts.cluster === '' &&
      failures.some((one) => one.destination === destination && !(one.error instanceof SshError)),
  );

function notFounded(): never {
  throw new SkepError('Unavailable', 'skipped because installation failed on the first server');
}

/**
 * Stores the key on the first server before anything pins it. Reuses the key of an interrupted run, whose uploads match
 * only that key.
 */
async function ensureReleaseKey(founder: Visited): Promise<KeyObject> {
  const kept = await readKey(founder);
  if (kept?.asymmetricKeyType === 'ed25519' && founder.facts.pinned === '') return kept;
  const { privateKey } = generateKeyPairSync('ed25519');
  await writeKey(founder.remote, privateKey);
  return privateKey;
}

async function releasesOf(
  cli: Cli,
  { program, etcds }: Survey,
  key: KeyObject | undefined,
): Promise<ReadonlyMap<Arch | undefined, Release>> {
  const releases = new Map<Arch | undefined, Release>();
  if (program === undefined) return releases;
  for (const etcd of etcds) {
    cli.note(`Packaging Skep ${program.version} for linux-${etcd.arch}…`);
    releases.set(etcd.arch, await makeRelease(cli, program, { etcd, key }));
  }
  return releases;
}

/**
 * Waits until the cluster lists the host as a cell and, for a server, as a voter. install.sh checks only the local
 * agent.
 */
export async function awaitArrival(
  cli: Cli,
  { server }: Pick<Door, 'server'>,
  host: HostPlan,
  tell: Tell,
): Promise<void> {
  const { clock } = cli.io;
  const until = clock.monotonic() + arriveDeadlineMs;
  const lack = async (): Promise<string | undefined> => {
    const { servers } = await statusOf(server);
    const own = servers.find((one) => one.server === host.name);
    if (host.role === 'both' && !(own && votes(own))) return 'the server is not a voting member';
    // A member may be a server without a cell.
    if (own !== undefined && !isNew(host)) return undefined;
    return (await cellsOf(server)).present.includes(host.name)
      ? undefined
      : 'the host has not registered with the cluster';
  };
  for (;;) {
    const why = await patiently(cli, tell, lack).catch((error: unknown) => {
      if (error instanceof SkepError && error.code === 'Internal') return error.message;
      throw error;
    });
    if (why === undefined) return;
    if (clock.monotonic() > until) {
      throw new SkepError('Timeout', `Skep is installed, but ${why}`, {
        hint: "for details, run 'skep status' here and 'journalctl -u skep' on the host",
      });
    }
    tell('waiting for the host to register');
    await clock.sleep(pollMs, cli.signal);
  }
}
