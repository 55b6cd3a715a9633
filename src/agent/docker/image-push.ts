/** Reads an image by letting the engine push it to this process. Only a push can leave out layers: `save` reads them all. */
import { Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { engineDeadlineMs } from '../../base/image-wire.ts';
import type { ImageArchive } from '../../model/image-content.ts';
import { splitImage } from '../../model/image-name.ts';
import { ArchiveFiles, type KnownLayers } from './archive-files.ts';
import type { Engine } from './engine.ts';
import { askConfig } from './image-config.ts';
import type { ImageAnswer } from './image-description.ts';
import { idOf } from './image-store.ts';
import type { LoopbackRegistry } from './loopback-registry.ts';
import { openPushEndpoint, type PushTaker } from './push-endpoint.ts';

const reachDeadlineMs = 10_000;
const tag = 'temporary';

/** The archive may omit known layers. Throws if the engine cannot push the image to this process. */
export async function readByPush(
  engine: Engine,
  { Id, RootFS }: ImageAnswer,
  { folder, known, signal }: { folder: string; known: KnownLayers; signal: AbortSignal },
): Promise<ImageArchive> {
  const id = idOf(Id);
  const files = new ArchiveFiles(folder, known);
  const wanted = [id, ...(RootFS?.Layers ?? []).filter((digest) => !known.has(digest))];
  const isWhole = (): boolean => wanted.every((digest) => files.byDigest.has(digest));
  const add = newLayersFirst(files, known);
  const begun = Promise.withResolvers<void>();
  const ended = new AbortController();
  const endpoint = await openPushEndpoint({
    onBegun: begun.resolve,
    // Docker queries by compressed digest, and only for layers it has pushed or pulled before.
    has: (digest) => !wanted.includes(digest) || files.byDigest.has(digest),
    async take(upload, data) {
      await add(upload, data);
      if (isWhole()) ended.abort();
    },
    onError: (error) => ended.abort(error),
  });
  try {
    await mustReach(engine, endpoint, signal);
    const { pushed } = await withTag(engine, id, endpoint, async (name) => {
      // Docker pushes the top layers first and the config last. Fetching the config now lets the push end early.
      const config = await askConfig(engine, name, signal).catch(() => signal.throwIfAborted());
      if (config !== undefined) await files.add('config', Readable.from([config]));
      const running = isWhole()
        ? undefined
        : push(engine, name, endpoint, AbortSignal.any([signal, ended.signal]));
      await Promise.race([begun.promise, running]);
      return { pushed: running };
    });
    // The push never completes. Success depends only on which blobs arrived.
    await pushed?.catch(() => signal.throwIfAborted());
    return files.archive([await files.image(files.byDigest.get(id), [])]);
  } catch (error) {
    await files.close();
    throw error;
  } finally {
    ended.abort();
    endpoint.close();
  }
}

/**
 * Docker compresses several layers concurrently, and uploads do not identify their layer. An upload that starts like a
 * known layer waits for the others, so it does not compete with them for CPU.
 */
function newLayersFirst(files: ArchiveFiles, known: KnownLayers): PushTaker['take'] {
  const heads = new Set([...known.values()].map(({ head }) => head));
  const urgent = new Set<Promise<void>>();
  return async (upload, data) => {
    const { promise, resolve } = Promise.withResolvers<void>();
    const giveWay = (): void => {
      urgent.delete(promise);
      resolve();
    };
    urgent.add(promise);
    const pace = async (head: string): Promise<void> => {
      if (!heads.has(head)) return;
      giveWay();
      await Promise.all(urgent);
    };
    await files.add(upload, data, pace).finally(giveWay);
  };
}

/**
 * An engine on another host or in a VM has its own loopback interface. Whatever listens there must not receive the
 * image.
 */
async function mustReach(engine: Engine, endpoint: LoopbackRegistry, signal: AbortSignal): Promise<void> {
  const { host, login } = endpoint;
  await engine.call({ what: `reach ${host}`, signal, deadlineMs: reachDeadlineMs }, (docker, abortSignal) => {
    const logIn = (serveraddress: string) => docker.checkAuth({ ...login, serveraddress, abortSignal });
    // Podman allows a login without TLS only for `localhost`.
    return logIn(host).catch(() => logIn(host.replace('127.0.0.1', 'https://localhost')));
  });
  if (!endpoint.wasReached())
    throw new Error("the container engine cannot reach this machine's loopback interface");
}

/** Tags the image for the endpoint while `use` runs. */
async function withTag<T>(
  engine: Engine,
  id: string,
  endpoint: LoopbackRegistry,
  use: (name: string) => Promise<T>,
): Promise<T> {
  const repo = `${endpoint.host}/skep-push`;
  // Ctrl-C must not leave the tag behind.
  const uninterrupted = { what: `read image ${id}`, signal: new AbortController().signal };
  await engine.call(uninterrupted, (docker, abortSignal) =>
    docker.getImage(id).tag({ repo, tag, abortSignal }),
  );
  try {
    return await use(`${repo}:${tag}`);
  } finally {
    await engine.call(uninterrupted, (docker, abortSignal) =>
      docker.getImage(`${repo}:${tag}`).remove({ noprune: true, abortSignal }),
    );
  }
}

function push(engine: Engine, name: string, endpoint: LoopbackRegistry, signal: AbortSignal): Promise<void> {
  const authconfig = { ...endpoint.login, serveraddress: endpoint.host };
  const call = { what: `read image ${name}`, signal, deadlineMs: engineDeadlineMs };
  return engine.call(call, async (docker, abortSignal) => {
    const how = { tag, authconfig, tlsVerify: false, abortSignal };
    const progress = await docker.getImage(splitImage(name).name).push(how);
    await finished((progress as Readable).resume());
  });
}
