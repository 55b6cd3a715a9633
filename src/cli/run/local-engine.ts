/** Connects to the user's Docker, for `skep import` and `skep up --take-over`. */
import { layerOf } from '../../agent/docker/container-layer.ts';
import { engineStatus } from '../../agent/docker/docker-errors.ts';
import type { LocalEngine } from '../session/local-engine.ts';
import { userEngine } from './user-engine.ts';

/** Generous, since the engine kills a container after its own stop timeout. */
const stopDeadlineMs = 900_000;

function unlessDone(error: unknown): void {
  if (engineStatus(error) !== 304) throw error;
}

export async function localEngine(signal: AbortSignal): Promise<LocalEngine> {
  const engine = await userEngine(signal);
  return {
    get: (path) => engine.getJson({ what: `read ${path.split('?')[0]}`, signal }, path),
    layer: (id) => layerOf(engine, id, signal),
    updateService: ({ ID, Version }, spec) =>
      engine.call({ what: `update service ${spec.Name}`, signal }, async (docker, abortSignal) => {
        // Pass the query and body separately, or docker-modem also puts environment variables in the URL.
        await docker.getService(ID).update({ _query: { version: Version.Index }, _body: spec, abortSignal });
      }),
    stop: (id, isForGood) =>
      engine.call(
        { what: `stop container ${id.slice(0, 12)}`, signal, deadlineMs: stopDeadlineMs },
        async (docker, abortSignal) => {
          const container = docker.getContainer(id);
          if (isForGood) await container.update({ RestartPolicy: { Name: 'unless-stopped' }, abortSignal });
          await container.stop({ abortSignal }).catch(unlessDone);
        },
      ),
    start: (id) =>
      engine.call({ what: `start container ${id.slice(0, 12)}`, signal }, (docker, abortSignal) =>
        docker
          .getContainer(id)
          .start({ abortSignal })
          .then(() => undefined, unlessDone),
      ),
  };
}
