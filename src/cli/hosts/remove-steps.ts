/** The cluster-side steps of `skep host rm`. Each skips work that is already done. */
import type { RemovalPlan } from '../../api/hosts/upkeep-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { CellId } from '../../model/ids.ts';
import { oldStateDeletionMs } from '../../model/quorum.ts';
import { deadAfterMs, dueRestarts, silentBefore } from '../server/restarts.ts';
import type { Cli } from '../session/cli.ts';
import { askPlan } from '../session/prompt.ts';
import { serverLacks, untilNothingLeft } from './wait.ts';
import { watchMoves } from './watch-drain.ts';

const drainLimitMs = 60 * 60_000;
const serversLimitMs = 10 * 60_000;
const leaveLimitMs = 3 * 60_000;

export const removalPlan = (cli: Cli, id: CellId, force: boolean): Promise<RemovalPlan> =>
  askPlan(cli, (limits) =>
    cli.client.call('planHostRemoval', { params: { id }, query: { force: String(force) } }, limits),
  );

export function refuseObstacles({ host, obstacles: [first] }: RemovalPlan): void {
  if (first === undefined) return;
  throw new SkepError('InvalidStateTransition', `cannot remove ${host}: ${first.text}`, {
    hint: first.hint,
  });
}

/**
 * Moves volumes, drains the host and returns the updated plan. Throws if the host still has the only copy of any data.
 */
export async function emptyHost(cli: Cli, { host }: RemovalPlan, force: boolean): Promise<RemovalPlan> {
  const { client, signal } = cli;
  const step = async (name: 'begin' | 'continue') =>
    (await client.call('drainForRemoval', { params: { id: host }, body: { step: name } }, { signal }))
      .waitsFor;
  const hint = `follow the drain with 'skep host drain --watch ${host}'. To keep the host in the cluster: skep host undrain ${host}`;
  const wait = { host, late: 'is still draining', limitMs: drainLimitMs, hint };

  await untilNothingLeft(cli, wait, () => step('begin').then(() => []));
  await watchMoves(cli, host);
  cli.note(`${host}: draining`);
  await untilNothingLeft(cli, wait, () => step('continue'));

  const plan = await removalPlan(cli, host, force);
  refuseObstacles(plan);
  if (plan.volumes.length === 0) return plan;
  throw new SkepError('ResourceConflict', `cannot remove ${host}: it has been given a new volume`, {
    hint: 'run the command again to move it',
  });
}

const serversWait = (host: CellId) => ({
  host,
  late: 'is still waiting for the servers',
  limitMs: serversLimitMs,
  hint: 'check the servers: skep server ls',
});

/** Removes the server role, then waits until the remaining servers are healthy and any replacement is a voter. */
export async function leaveServers(cli: Cli, plan: RemovalPlan, force: boolean): Promise<void> {
  const { client, signal } = cli;
  const { host, edgeHosts, isServer } = plan;
  if (edgeHosts !== undefined) await client.call('setEdge', { body: { hosts: edgeHosts } }, { signal });
  if (isServer) cli.note(`${host}: removing the server role`);
  let askedAt: number | undefined;
  let startedAt: number | undefined;
  const wait = serversWait(host);
  await untilNothingLeft(cli, wait, async () => {
    // The server list is unavailable with an external etcd.
    const servers = await client.call('listServers', {}, { signal }).catch(unless('InvalidRequest'));
    if (servers === undefined) return [];
    const { rows, quorum, auto, standby } = servers;
    const { change, next, last } = quorum;
    startedAt ??= servers.now - deadAfterMs;
    if (change !== undefined) {
      const what = `server ${change.server} is being ${change.kind === 'add' ? 'added' : 'removed'}`;
      return [next === undefined ? what : `${what}: ${next.text}`];
    }
    if (last !== undefined && last.at === askedAt && !last.isDone)
      throw new SkepError('InvalidStateTransition', `${host} is still a server: ${last.outcome}`, {
        hint: wait.hint,
      });
    if (rows.some(({ server }) => server === host)) {
      // Repeat the request, in case a new leader has dropped it. A lagging server may reject the repeat.
      if (askedAt === undefined || last?.at !== askedAt) {
        const asked = await client
          .call('removeServer', { params: { server: host }, body: { force } }, { signal })
          .catch(unless('ResourceConflict', 'ResourceNotFound'));
        askedAt = asked?.change.at ?? askedAt;
      }
      return [`asking the leader to remove server ${host}`];
    }
    const removedAt = quorum.formerServers?.[host] ?? 0;
    if (plan.cell === 'present' && servers.now - removedAt < oldStateDeletionMs)
      return ['deleting its copy of the cluster state'];
    const heir = standby.find((one) => one.host !== host && one.canServe && one.reason === undefined);
    const isShort = auto.isOn && rows.length < auto.wanted && rows.length % 2 === 0;
    if (isShort && heir !== undefined) return [next?.text ?? 'promoting another host to server'];
    return await serverLacks(cli, silentBefore(rows, startedAt));
  });
}

/** Waits for the rolling etcd restart that follows revoking a server's certificate. */
export async function awaitRestarts(cli: Cli, host: CellId): Promise<void> {
  let startedAt: number | undefined;
  await untilNothingLeft(cli, serversWait(host), async () => {
    const servers = await cli.client
      .call('listServers', {}, { signal: cli.signal })
      .catch(unless('InvalidRequest'));
    if (servers === undefined) return [];
    startedAt ??= servers.now - deadAfterMs;
    const dead = silentBefore(servers.rows, startedAt);
    const due = dueRestarts(servers, dead);
    return due.length > 0 ? due : await serverLacks(cli, dead);
  });
}

/** A demoted server is issued a cell certificate, which may conflict with the first revocation attempt. */
export async function revokeHost(cli: Cli, host: CellId): Promise<void> {
  const wait = {
    host,
    late: 'still has a certificate',
    limitMs: leaveLimitMs,
    hint: 'check the certificates: skep cert ls',
  };
  await untilNothingLeft(cli, wait, async () => {
    if (!(await removalPlan(cli, host, true)).isTrusted) return [];
    await cli.client
      .call('revokeCertificates', { params: { which: host }, query: {} }, { signal: cli.signal })
      .catch(unless('ResourceConflict'));
    return ['revoking its certificates'];
  });
}

/** Whether the host was a server, and has not confirmed that it deleted the CA keys. */
export async function mayHaveCaKeys({ client, signal }: Cli, host: CellId): Promise<boolean> {
  const { problemList } = await client.call('status', {}, { signal });
  return problemList.some(({ code, subject }) => code === 'server.keys' && subject === host);
}

export async function forgetHost(cli: Cli, host: CellId): Promise<void> {
  const hint = `stop the host's agent, then run: skep host forget ${host}`;
  await untilNothingLeft(cli, { host, late: 'is still connected', limitMs: leaveLimitMs, hint }, async () => {
    const { cell } = await removalPlan(cli, host, true);
    if (cell !== 'away') return cell === 'absent' ? [] : ['the host is still registered'];
    await cli.client
      .call('forgetCell', { params: { id: host } }, { signal: cli.signal })
      .catch(unless('ResourceNotFound'));
    return ['removing it from the host list'];
  });
}

export const unless =
  (...codes: SkepError['code'][]) =>
  (error: unknown): undefined => {
    if (!(error instanceof SkepError) || !codes.includes(error.code)) throw error;
  };
