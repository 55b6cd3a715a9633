/** Finds out whether a volume holds a PostgreSQL database, and whether its running server can be mirrored. */

import type { PrimaryStatus } from '../../api/mirror/protocol.ts';
import type { AssignedVolume } from '../../api/volumes/volume-protocol.ts';
import { messageOf } from '../../base/core/errors.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { imageToRun } from '../../model/image-name.ts';
import { outdatedFollower, wrongCommandText } from '../../model/volume-mirror.ts';
import { volumeMounts } from '../../model/volume-use.ts';
import type { Container } from '../core/container.ts';
import type { MirrorHost } from './ports.ts';
import { mirrorConfigFile, serverArgs, userConfigFile } from './postgres/core/command.ts';
import { subpathOf, uncopiedConfigFiles } from './postgres/core/qualify.ts';
import { PostgresServer } from './postgres/server.ts';

export const inspectEveryMs = 30_000;
const pathMax = 500;

export interface DatabaseInstance {
  readonly container: Container;
  readonly lrp: DesiredLrp;
}

const unsupported = (reason: string): PrimaryStatus => ({ state: 'unsupported', reason });

export class DatabaseInspector {
  readonly #host: MirrorHost;
  /** Cached results, keyed by container ID. */
  readonly #results = new Map<string, { expiresAt: number; readonly status: Promise<PrimaryStatus> }>();

  constructor(host: MirrorHost) {
    this.#host = host;
  }

  /** @param instance the running instance that writes to the volume */
  async inspect(
    record: AssignedVolume,
    instance: DatabaseInstance | undefined,
    isFresh: boolean,
  ): Promise<PrimaryStatus> {
    const { ports, volumes, clock } = this.#host;
    const root = await volumes.activePath({ ...record, id: record.volumeId });
    // Keep the mirror even if the database has disappeared from the primary.
    const isKnown =
      instance?.container.identity.mirrored === record.volumeId || outdatedFollower(record.mirror);
    if (!isKnown && !(await ports.databaseFiles.hasDatabase(root))) return { state: 'absent' };
    if (instance === undefined) return { state: 'stopped' };

    for (const [id, { expiresAt }] of this.#results)
      if (expiresAt <= clock.monotonic()) this.#results.delete(id);
    const known = this.#results.get(instance.container.id);
    if (known !== undefined && !isFresh) return await known.status;

    const status = this.#examine(root, instance).catch(
      (error: unknown): PrimaryStatus => ({ state: 'unresponsive', reason: messageOf(error) }),
    );
    const result = { status, expiresAt: Infinity };
    this.#results.set(instance.container.id, result);
    result.expiresAt = ((await status).state === 'unresponsive' ? 0 : inspectEveryMs) + clock.monotonic();
    return await status;
  }

  async #examine(root: string, { container, lrp }: DatabaseInstance): Promise<PrimaryStatus> {
    const { ports, engine, signal } = this.#host;
    const image = await ports.imageDefaults(imageToRun(lrp), signal);
    const args = serverArgs({ args: lrp.action.args, entrypoint: lrp.entrypoint }, image);
    if (args === undefined) return unsupported(wrongCommandText);

    const facts = await new PostgresServer(this.#host, container.id).check();
    if (typeof facts === 'string') return unsupported(facts);

    const { systemId, superuser, directory, port, settings, hasUnloggedTables } = facts;
    const isPrepared = container.identity.mirrored !== undefined;
    if (facts.configFile !== (isPrepared ? mirrorConfigFile : userConfigFile(args, directory)))
      return unsupported("its entrypoint does not pass the command's options to postgres unchanged");

    const inVolume = (path: string) =>
      volumeMounts({ mounts: lrp.mounts }).flatMap((mount) => subpathOf(path, mount) ?? [])[0];
    const uncopied = uncopiedConfigFiles(facts).find((path) => inVolume(path) !== undefined);
    if (uncopied !== undefined)
      return unsupported(
        `it needs ${uncopied}, which a mirror would not keep up to date. Move that file outside the volume, as a config or secret`,
      );

    const subpath = inVolume(directory);
    const files = subpath === undefined ? undefined : await ports.databaseFiles.describe(root, subpath);
    // Failover is about to need the mirror, and reporting `unsupported` would discard it.
    if (files === undefined && subpath !== undefined && isPrepared)
      return { state: 'unresponsive', reason: 'its data directory is missing from the volume' };
    if (subpath === undefined || files === undefined)
      return unsupported('its data directory is outside the volume');
    if (!files.containsLog) return unsupported('its pg_wal directory is a symlink or a separate mount');

    const { uid = 0, gid = 0 } = engine.status.remappedTo ?? {};
    return {
      state: isPrepared ? 'running' : 'unprepared',
      database: {
        systemId,
        directory,
        subpath,
        superuser,
        uid: files.uid - uid,
        gid: files.gid - gid,
        port,
        settings,
      },
      hasUnloggedTables,
      otherFiles: files.otherFiles,
      unreadableFile: (await ports.databaseFiles.findUnreadable(root, subpath, files))?.slice(0, pathMax),
    };
  }
}
