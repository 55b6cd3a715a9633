/** Reads an image by letting the engine push it to this process. Only a push can leave out layers: `save` reads them all. */
import type { Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { engineDeadlineMs } from '../../base/image-wire.ts';
import type { ImageArchive } from '../../model/image-content.ts';
import { ArchiveFiles, type KnownLayers } from './archive-files.ts';
import type { Engine } from './engine.ts';
import type { ImageAnswer } from './image-description.ts';
import { idOf } from './image-store.ts';
import type { LoopbackRegistry } from './loopback-registry.ts';
import { openPushEndpoint } from './push-endpoint.ts';

const reachDeadlineMs = 10_000;
const tag = 'temporary';

/** The archive may lack the known layers. Throws when the engine cannot give the image in this way. */
export async function readByPush(
  engine: Engine,
  { Id, RootFS }: ImageAnswer,
  { folder, known, signal }: { folder: string; known: KnownLayers; signal: AbortSignal },
): Promise<ImageArchive> {
  const id = idOf(Id);
  const files = new ArchiveFiles(folder, known);
  const wanted = new Set([id, ...(RootFS?.Layers ?? []).filter((digest) => !known.has(digest))]);
  const begun = Promise.withResolvers<void>();
  const failed = new AbortController();
  const endpoint = await openPushEndpoint({
    onBegun: begun.resolve,
    // Docker asks by the hash of a compressed form, and only about layers that it has pushed or pulled before.
    has: (digest) => !wanted.has(digest) || files.byDigest.has(digest),
    take: (upload, data) => files.add(upload, data),
    onError: (error) => failed.abort(error),
  });
  try {
    await mustReach(engine, endpoint, signal);
    await push(engine, id, endpoint, begun.promise, AbortSignal.any([signal, failed.signal]));
    return files.archive([await files.image(files.byDigest.get(id), [])]);
  } catch (error) {
    await files.close();
    throw error;
  } finally {
    endpoint.close();
  }
}

/** An engine on another host or in a virtual machine has another loopback. What listens there must not get the image. */
async function mustReach(engine: Engine, endpoint: LoopbackRegistry, signal: AbortSignal): Promise<void> {
  const { host, login } = endpoint;
  await engine.call({ what: `reach ${host}`, signal, deadlineMs: reachDeadlineMs }, (docker, abortSignal) => {
    const logIn = (serveraddress: string) => docker.checkAuth({ ...login, serveraddress, abortSignal });
    // Podman logs in without TLS only under this name.
    return logIn(host).catch(() => logIn(host.replace('127.0.0.1', 'https://localhost')));
  });
  if (!endpoint.wasReached()) throw new Error('the engine has another loopback');
}

async function push(
  engine: Engine,
  id: string,
  endpoint: LoopbackRegistry,
  begun: Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  const what = `read image ${id}`;
  const authconfig = { ...endpoint.login, serveraddress: endpoint.host };
  const repo = `${endpoint.host}/skep-push`;
  // Ctrl-C must not leave the tag behind.
  const uninterrupted = { what, signal: new AbortController().signal };
  await engine.call(uninterrupted, (docker, abortSignal) =>
    docker.getImage(id).tag({ repo, tag, abortSignal }),
  );
  const pushed = engine.call({ what, signal, deadlineMs: engineDeadlineMs }, async (docker, abortSignal) => {
    const how = { tag, authconfig, tlsVerify: false, abortSignal };
    const progress = await docker.getImage(repo).push(how);
    await finished((progress as Readable).resume());
  });
  try {
    await Promise.race([begun, pushed]);
  } finally {
    await engine.call(uninterrupted, (docker, abortSignal) =>
      docker.getImage(`${repo}:${tag}`).remove({ noprune: true, abortSignal }),
    );
  }
  // Each push fails at its manifest. What has arrived by then shows whether it has worked.
  await pushed.catch(() => signal.throwIfAborted());
}
