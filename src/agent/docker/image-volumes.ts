/** The anonymous volumes that the engine creates for an image's `VOLUME`s. */
import type Docker from 'dockerode';
import type { Container } from '../core/container.ts';
import { engineStatus } from './docker-errors.ts';
import type { Engine } from './engine.ts';

/** The timeout is long because the engine deletes the volume's files before it responds. */
const removeDeadlineMs = 600_000;

/**
 * Both engines name anonymous volumes with 64 random hex digits, so this also finds those that a later container mounts
 * by name.
 */
export function imageVolumesOf({ Mounts }: Docker.ContainerInspectInfo): Pick<Container, 'imageVolumes'> {
  const imageVolumes = (Mounts ?? [])
    .flatMap(({ Name: name = '', Source: source, Destination: target }) =>
      /^[0-9a-f]{64}$/.test(name) ? { name, source, target } : [],
    )
    .sort((a, b) => (a.target < b.target ? -1 : 1));
  return imageVolumes.length === 0 ? {} : { imageVolumes };
}

export function hasVolume(engine: Engine, name: string, signal: AbortSignal): Promise<boolean> {
  return engine.call({ what: `inspect volume ${name}`, signal }, async (docker, abortSignal) => {
    try {
      await docker.getVolume(name).inspect({ abortSignal });
      return true;
    } catch (error) {
      if (engineStatus(error) === 404) return false;
      throw error;
    }
  });
}

export function removeVolume(engine: Engine, name: string, signal: AbortSignal): Promise<boolean> {
  const call = { what: `remove volume ${name}`, signal, deadlineMs: removeDeadlineMs };
  return engine.call(call, async (docker, abortSignal) => {
    try {
      // Never with force: Podman would remove the containers that use it.
      await docker.getVolume(name).remove({ abortSignal });
      return true;
    } catch (error) {
      if (engineStatus(error) !== 404 && engineStatus(error) !== 409) throw error;
      return engineStatus(error) === 404;
    }
  });
}
