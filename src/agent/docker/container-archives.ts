/** Copies files from and to a container. The agent loads this at its first use. */
import type { IncomingMessage } from 'node:http';
import type Docker from 'dockerode';
import { z } from 'zod';
import { dataFrameBytes } from '../../api/cells/copy-forward.ts';
import { gatheredBody } from '../../base/buffers.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { ContainerFiles } from '../copy/ports.ts';
import { isGvisor } from '../core/isolation.ts';
import { engineStatus } from './docker-errors.ts';
import type { Engine } from './engine.ts';
import { uploadTar } from './upload-tar.ts';

/** Long, because the archive may come from a slow client. The client connection has its own, much shorter deadline. */
const writeDeadlineMs = 24 * 3_600_000;
/** The directory bit of Go's `FileMode`. */
const directoryBit = 2 ** 31;

const statSchema = z.object({
  size: z.number(),
  mode: z.number(),
  mtime: z.string(),
  linkTarget: z.string().optional(),
});
/** Needed because Podman reports a link target for every path. */
const symlinkBit = 2 ** 27;

/** @param lock called when the engine is about to lock the container. Returns a function to call when the lock ends */
export function containerFiles(engine: Engine, id: string, lock: () => () => void): ContainerFiles {
  return {
    stat: (path, signal) =>
      engine.call({ what: `stat ${path}`, signal }, (docker, inner) => stat(docker, id, path, inner)),
    async mounts(signal) {
      const call = { what: `inspect container ${id.slice(0, 12)}`, signal };
      const { HostConfig, Mounts } = await engine.getJson<Docker.ContainerInspectInfo>(
        call,
        `/containers/${id}/json`,
      );
      const pathsOf = (isTmpfs: boolean) =>
        Mounts.filter(({ Type }) => (Type === 'tmpfs') === isTmpfs).map(({ Destination }) => Destination);
      // gVisor hides root file system changes from the engine, which would copy the image's files instead.
      const root = isGvisor(HostConfig.Runtime) ? ['/'] : [];
      const tmpfs = [...root, ...Object.keys(HostConfig.Tmpfs ?? {}), ...pathsOf(true)];
      return { tmpfs, others: pathsOf(false) };
    },
    async *read(path, signal) {
      const what = `read ${path}`;
      const unlock = lock();
      try {
        const archive = await engine.openStream({ what, signal }, `/containers/${id}/archive`, { path });
        // Stop on abort even while the consumer is not reading.
        const stop = (): void => void archive.destroy();
        archive.once('close', unlock);
        signal.addEventListener('abort', stop, { once: true });
        if (signal.aborted) stop();
        yield* gatheredBody(archive as IncomingMessage, dataFrameBytes);
      } catch (error) {
        throw engine.translate(error, what);
      } finally {
        unlock();
      }
    },
    async write(path, tar, signal) {
      const call = { what: `write to ${path}`, signal, deadlineMs: writeDeadlineMs };
      const query = new URLSearchParams({ path, noOverwriteDirNonDir: 'true', copyUIDGID: 'false' });
      await engine
        .call(call, (_, inner) =>
          uploadTar(engine, { method: 'PUT', path: `/containers/${id}/archive?${query}` }, tar, inner),
        )
        .finally(lock());
    },
  };
}

export async function stat(docker: Docker, id: string, path: string, abortSignal: AbortSignal) {
  try {
    const answer = (await docker.getContainer(id).infoArchive({ path, abortSignal })) as IncomingMessage;
    answer.resume();
    const header = Buffer.from(String(answer.headers['x-docker-container-path-stat']), 'base64');
    const { size, mode, mtime, linkTarget } = statSchema.parse(JSON.parse(header.toString()));
    const kind = (mode & directoryBit) === 0 ? ('file' as const) : ('directory' as const);
    return { kind, size, modifiedAt: mtime, linkTarget: (mode & symlinkBit) === 0 ? undefined : linkTarget };
  } catch (error) {
    if (engineStatus(error) === 404) return undefined;
    if (engineStatus(error) === undefined) throw error;
    // A HEAD response has no body, so there is no engine message to pass on.
    throw new SkepError('InvalidRequest', `the container engine cannot resolve the path ${path}`, {
      hint: 'check that every parent in the path is a directory',
      cause: error,
    });
  }
}
