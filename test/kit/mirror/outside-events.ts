/** Changes that root and other programs make to a mirrored database behind Skep's back. */
import { posix } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { inspectEveryMs } from '../../../src/agent/mirror/inspector.ts';
import { eventually } from '../wait.ts';
import type { MirroredShop } from './database.ts';
import { containerOf, type MirrorFaults } from './faults.ts';

export interface OutsideEvent {
  readonly name: string;
  readonly on: 'primary' | 'mirror';
  /** Shell scripts for that host. $data is the copy's directory, $disk its disk, and $server its container. */
  readonly cause: string;
  readonly repair?: string;
  /** The database continues on older data, so the newer rows must be in the mirror that Skep keeps. */
  readonly rollsBack?: boolean;
}

const whilePaused = (script: string): string =>
  `docker pause $server; ${script}; docker unpause $server || true`;
const archive = `${whilePaused('tar cf /root/old.tar -C "$data" .')}; sleep 20`;
const empty = 'find "$data" -mindepth 1 -delete';
const extract = 'tar xf /root/old.tar -C "$data" --overwrite';
const psql = 'psql -h /var/run/postgresql -U postgres';
const sql = (...statements: string[]): string =>
  `docker exec $server ${psql} ${statements.map((one) => `-c '${one}'`).join(' ')}`;

/** The directory is exchanged in one step, so that Skep cannot restart the server on half of it. */
const replace = `mkdir "$data.new"; tar xf /root/old.tar -C "$data.new"; mv "$data" "$data.old"; mv "$data.new" "$data"; rm -r "$data.old"`;
/** For the same reason, the agent is suspended during an in-place rollback. */
const overwrite = `agent=$(cat /run/agent.pid); kill -STOP "$agent"; ${extract} || true; kill -CONT "$agent"`;

export const outsideEvents: readonly OutsideEvent[] = [
  ...(['primary', 'mirror'] as const).flatMap((on) => {
    const rollsBack = on === 'primary';
    return [
      { name: `root empties the ${on}`, on, cause: whilePaused(empty) },
      { name: `root replaces the ${on}`, on, rollsBack, cause: `${archive}; ${whilePaused(replace)}` },
      { name: `root rolls back the ${on}`, on, rollsBack, cause: `${archive}; ${whilePaused(overwrite)}` },
      {
        name: `the ${on} restarts before its disk is mounted`,
        on,
        cause: 'mount -t tmpfs late "$disk"; docker kill $server || true',
        repair: '! mountpoint -q "$disk" || umount -l "$disk"',
      },
    ];
  }),
  {
    name: 'commits become asynchronous',
    on: 'primary',
    cause: sql(
      'alter role postgres set synchronous_commit = on',
      'alter system set synchronous_commit = off',
      'select pg_reload_conf()',
    ),
    repair: sql('alter role postgres reset all', 'alter system reset all', 'select pg_reload_conf()'),
  },
  {
    name: 'the configuration breaks',
    on: 'primary',
    cause: 'echo work_mme=8MB >>"$data/postgresql.conf"',
    repair: 'sed -i /work_mme/d "$data/postgresql.conf"',
  },
  {
    name: 'connections run out',
    on: 'primary',
    cause: `docker exec -d $server sh -c 'for n in $(seq 110); do ${psql} -c "select pg_sleep(90)" & done; wait'`,
  },
];

/**
 * Causes an event, cuts the primary's power if the database counts as protected one check interval later, and repairs
 * both. Throws if a row is lost, and returns whether it cut the power.
 */
export async function playOutsideEvent(
  shop: MirroredShop,
  faults: MirrorFaults,
  event: OutsideEvent,
): Promise<boolean> {
  const { rig, ledger } = shop;
  const host = (await shop.protected())[event.on];
  const { folder = '', data, mirror, epoch } = await shop.volume();
  const [disk, follower] = [posix.resolve(folder, '../..'), mirror?.pairedWith ?? ''];
  const [copy, label] = event.on === 'primary' ? [data, 'skep.mirrored'] : [follower, 'skep.guid=mirror'];
  const run = (script: string) =>
    rig.must(host, `set -e; disk=${disk} data=${disk}/${copy}/data server=${containerOf(label)}; ${script}`);

  await run(event.cause);
  const causedAt = Date.now();
  await sleep(inspectEveryMs);

  const { home = '', failsOverTo } = await shop.volume();
  if (failsOverTo !== undefined) {
    await faults.all['power cut on the primary']({ primary: home, mirror: failsOverTo, any: home });
    await ledger.nextCommit();
  }
  if (event.repair !== undefined && rig.rootOf(host) !== undefined) await run(event.repair);
  await faults.repair();

  // If the follower took over before the old data could start, nothing was rolled back.
  const rolledBack = event.rollsBack ? await ledger.missingRows() : [];
  if (rolledBack.length > 0)
    await switchToKeptMirror(shop, follower, rolledBack, causedAt + inspectEveryMs / 2);

  const { missing } = await ledger.audit();
  if (missing > 0) throw new Error(`${missing} rows are missing after "${event.name}" in epoch ${epoch}`);
  return failsOverTo !== undefined;
}

/** @param restartedAt a time by which the server that ran on the original data was gone */
async function switchToKeptMirror(
  shop: MirroredShop,
  id: string,
  rolledBack: readonly string[],
  restartedAt: number,
): Promise<void> {
  const { cluster, ledger } = shop;
  const { missing } = await ledger.audit(restartedAt);
  if (missing > 0) throw new Error(`${missing} rows that were confirmed after the rollback are missing`);

  await shop.waitFor('the kept mirror is offered', ({ problems }) =>
    problems.some(({ hint }) => hint?.includes(id)),
  );
  await eventually('it is activated', () => cluster.insist(['volume', 'use', 'shop/data', id, '--yes']));
  await ledger.nextCommit();
  await shop.protected();
  ledger.forget((await ledger.missingRows()).filter((row) => !rolledBack.includes(row)));
}
