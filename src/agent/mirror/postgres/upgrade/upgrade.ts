/** Dumps a volume's PostgreSQL data with the new version's tools, and restores it into a new copy of the volume. */

import { posix } from 'node:path';
import { z } from 'zod';
import type { AskOf } from '../../../../api/volumes/backup-asks.ts';
import type { UpgradedPostgres } from '../../../../api/volumes/postgres-answers.ts';
import { withDeadline } from '../../../../base/clock.ts';
import { SkepError } from '../../../../base/core/errors.ts';
import { spanOf } from '../../../../base/core/words.ts';
import { upgradeImages } from '../../../../model/postgres-upgrade.ts';
import type { CellParts } from '../../../cell-parts.ts';
import { requireRoom, whileThereIsRoom } from '../../../volumes/backups/room.ts';
import type { PostgresAnswers } from '../../../volumes/backups/service.ts';
import { fillSet, type Work } from '../../../volumes/backups/work.ts';
import { removeUpgradeContainers } from '../../../volumes/upgrade-containers.ts';
import type { FindPostgresData } from '../../ports.ts';
import { PsqlSession } from '../session.ts';
import { type ContainerSetup, UpgradeContainer } from './container.ts';
import { compareRowCounts } from './core/row-counts.ts';
import * as scripts from './core/scripts.ts';

type Ask = AskOf<'upgradePostgres'>;

export const upgradeTimeoutMs = 24 * 3_600_000;
/** An empty database and its WAL. */
const overheadBytes = 320 * 2 ** 20;

const descriptionSchema = z.object({
  encoding: z.string(),
  collate: z.string(),
  ctype: z.string(),
  hasChecksums: z.boolean(),
  obstacles: z.array(z.string()),
});

function refuseObstacles(obstacles: readonly string[]): void {
  if (obstacles.length === 0) return;
  throw new SkepError(
    'InvalidStateTransition',
    `a dump cannot carry over ${obstacles.join('; ')}. Fix this in the database, and try again`,
  );
}

export function postgresAnswers(cell: CellParts, find: FindPostgresData): PostgresAnswers {
  return async (work, ask) => {
    if (ask.action === 'findPostgres')
      return { directories: await find(await cell.volumes.activePath(ask.volume), ask.subpaths) };

    const late = () => new SkepError('Timeout', `the upgrade timed out after ${spanOf(upgradeTimeoutMs)}`);
    return await withDeadline(cell.clock, upgradeTimeoutMs, work.signal, late, (signal) => {
      const upgrade = new Upgrade(cell, { ...work, signal }, ask, find);
      return ask.set === undefined ? upgrade.check() : upgrade.run(ask.set);
    });
  };
}

class Upgrade {
  readonly #cell: CellParts;
  readonly #work: Work;
  readonly #ask: Ask;
  readonly #find: FindPostgresData;

  constructor(cell: CellParts, work: Work, ask: Ask, find: FindPostgresData) {
    this.#cell = cell;
    this.#work = work;
    this.#ask = ask;
    this.#find = find;
  }

  /** Finds the problems that can be found while the database is running. */
  async check(): Promise<undefined> {
    const { volumes, images } = this.#cell;
    const { signal } = this.#work;
    const { volume, upgrade } = this.#ask;

    this.#work.report('is checking the database, images and disk space');
    for (const { id } of await volumes.mounting(volume.id, signal)) {
      // If the server rejects the session, the check is repeated once it has stopped.
      const session = new PsqlSession(this.#cell, id);
      const obstacles = await session.query(scripts.obstaclesQuery).catch(() => []);
      session.close();
      refuseObstacles(obstacles);
    }

    for (const image of upgradeImages(upgrade)) await images.ensure(image, { signal });
    await requireRoom(this.#work, overheadBytes + (await volumes.folders.size(volume.data, { signal })));

    await volumes.inTurn(volume.id, signal, () =>
      this.#withContainers(async ({ old, ...setup }) => {
        const mounts = [{ ...old, isReadOnly: true }];
        const own = { image: upgrade.to.image, mounts, env: this.#newEnv };
        const tools = await UpgradeContainer.start(this.#cell, { ...setup, ...own }, signal);
        await tools.run('cannot read the old data', scripts.checkWalScript);
        await this.#checkConfig(tools);
      }),
    );
  }

  /** Leaves a complete copy, or none. */
  run(set: NonNullable<Ask['set']>): Promise<UpgradedPostgres> {
    const { volumes } = this.#cell;
    const { signal } = this.#work;
    const { volume, upgrade } = this.#ask;

    return volumes.whileStopped(volume.id, signal, () =>
      fillSet(this.#work, set, async (root) => {
        let totals = { tables: 0, rows: 0 };
        await whileThereIsRoom(this.#work, 'the copy', async (within) => {
          totals = await this.#withContainers((setup) => this.#copyDatabase(setup, root, within));
        });

        const { changedAt } = await this.#dataIn(root, upgrade.to.subpath);
        await volumes.folders.complete(set.id, { signal });
        return { ...totals, changedAt };
      }),
    );
  }

  get #newEnv() {
    const { from, to } = this.#ask.upgrade;
    return {
      OLD_DATA: posix.join(scripts.roots.old, from.subpath),
      PGDATA: posix.join(scripts.roots.new, to.subpath),
    };
  }

  async #dataIn(root: string, subpath: string) {
    const data = (await this.#find(root, [subpath])).find((one) => one.subpath === subpath);
    if (data !== undefined) return data;
    throw new SkepError('ResourceNotFound', `the volume has no PostgreSQL data in /${subpath}`);
  }

  /** The label tells the next agent about the containers, in case this one dies before it can remove them. */
  async #withContainers<T>(work: (setup: CommonSetup) => Promise<T>): Promise<T> {
    const { volumes, engine } = this.#cell;
    const { volume, upgrade } = this.#ask;
    const source = await volumes.activePath(volume);
    const { uid, gid } = await this.#dataIn(source, upgrade.from.subpath);
    const root = engine.status.remappedTo ?? { uid: 0, gid: 0 };

    await removeUpgradeContainers(this.#cell, volume.data);
    await volumes.folders.stamp(volume.data, { isUpgrading: true });
    const setup = {
      setId: volume.data,
      memoryMb: upgrade.memoryMb,
      owner: { uid: uid - root.uid, gid: gid - root.gid },
      old: { kind: 'folder', source, target: scripts.roots.old, isReadOnly: false },
    } as const;
    return await volumes.using(volume.data, async () => {
      try {
        return await work(setup);
      } finally {
        await removeUpgradeContainers(this.#cell, volume.data);
      }
    });
  }

  /** Returns `shared_preload_libraries`. */
  async #checkConfig(tools: UpgradeContainer): Promise<string> {
    const { to, libraries } = this.#ask.upgrade;
    const configured = await tools.run(`PostgreSQL ${to.major} rejects a setting`, scripts.checkConfigScript);
    return libraries ?? configured.trim();
  }

  async #copyDatabase({ old, ...setup }: CommonSetup, root: string, signal: AbortSignal) {
    const { from, to } = this.#ask.upgrade;
    const work = this.#work;
    const start = (own: Omit<ContainerSetup, keyof typeof setup>) =>
      UpgradeContainer.start(this.#cell, { ...setup, ...own }, signal);

    work.report(`is starting PostgreSQL ${from.major} without clients`);
    const server = await start({ image: from.image, mounts: [old], env: { PGDATA: this.#newEnv.OLD_DATA } });
    const PGUSER = scripts.superuserIn(
      await server.run(`PostgreSQL ${from.major} did not start`, scripts.startOldScript(from.major)),
    );
    const tools = await start({
      image: to.image,
      mounts: [
        { ...old, isReadOnly: true },
        { ...old, source: root, target: scripts.roots.new },
      ],
      env: { ...this.#newEnv, PGUSER },
      networkOf: server,
    });
    await this.#startNewServer(tools);

    work.report(`is dumping the data into PostgreSQL ${to.major}`);
    const QUOTED_USER = `"${PGUSER.replaceAll('"', '""')}"`;
    await tools.run('the dump and restore failed', scripts.restoreScript, { QUOTED_USER });

    work.report('is comparing row counts');
    const count = (PGHOST: string) => tools.run('cannot count the rows', scripts.countRowsScript, { PGHOST });
    const totals = compareRowCounts(
      ...(await Promise.all([count(scripts.hosts.old), count(scripts.hosts.new)])),
    );
    if (typeof totals === 'string') throw new SkepError('InvalidStateTransition', totals);

    work.report('is collecting statistics and copying the settings');
    await tools.run('cannot collect statistics', scripts.analyzeScript);
    await tools.run(`PostgreSQL ${to.major} did not shut down`, scripts.stopNewScript);
    await tools.runAsRoot("cannot copy the volume's other files", scripts.copyFilesScript);
    return totals;
  }

  async #startNewServer(tools: UpgradeContainer): Promise<void> {
    const described = await tools.run('cannot query the old server', scripts.describeScript);
    const { encoding, collate, ctype, hasChecksums, obstacles } = descriptionSchema.parse(
      JSON.parse(described),
    );
    refuseObstacles(obstacles);

    await tools.runAsRoot('cannot create the data directory', scripts.createDirectoryScript);
    await tools.run(`PostgreSQL ${this.#ask.upgrade.to.major} did not start`, scripts.startNewScript, {
      ENCODING: encoding,
      COLLATE: collate,
      CTYPE: ctype,
      CHECKSUMS: hasChecksums ? '--data-checksums' : '',
      LIBRARIES: await this.#checkConfig(tools),
    });
  }
}

type CommonSetup = Pick<ContainerSetup, 'setId' | 'memoryMb' | 'owner'> & {
  /** The mount of the old copy. */
  readonly old: Extract<ContainerSetup['mounts'][number], { kind: 'folder' }>;
};
