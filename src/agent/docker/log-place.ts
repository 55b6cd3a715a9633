/** Looks up where the engine stores a container's log. */
import { isPodman } from '../../model/engine-name.ts';
import type { LogPlace } from '../runtime.ts';
import { engineStatus } from './docker-errors.ts';
import type { Engine } from './engine.ts';
import type { EngineInfo } from './engine-info.ts';

export async function findLogPlace(
  engine: Engine,
  id: string,
  { name }: EngineInfo,
  signal: AbortSignal,
): Promise<LogPlace | undefined> {
  const what = `find the log of container ${id.slice(0, 12)}`;
  const info = await engine.call({ what, signal }, (docker, abortSignal) =>
    docker
      .getContainer(id)
      .inspect({ abortSignal })
      .catch((error: unknown) => {
        if (engineStatus(error) !== 404) throw error;
      }),
  );
  if (!info) return undefined;
  const { Type: driver, Config: options } = (info.HostConfig.LogConfig ?? {}) as {
    readonly Type?: string;
    readonly Config?: Readonly<Record<string, string>> | null;
  };
  // Podman accepts `json-file` but writes a different format.
  const isFile = driver === 'json-file' && !isPodman(name) && info.LogPath !== '';
  const maxFiles = options?.['max-size'] === undefined ? Infinity : Number(options['max-file'] ?? 1);
  return {
    hasLog: driver !== 'none',
    isRunning: info.State.Running,
    createdAt: Date.parse(info.Created),
    ...(isFile && { file: { path: info.LogPath, maxFiles } }),
  };
}
