/** Reads the commands of images and containers, for containers whose first process is Skep's own. */
import { SkepError } from '../../base/core/errors.ts';
import type { Commands } from '../steps/ports.ts';
import type { DockerRuntimeOptions } from './docker-runtime.ts';
import { connectEngine, findEngine } from './engine.ts';
import { findImage } from './image-store.ts';

interface Config {
  readonly Entrypoint?: string[] | null;
  readonly Cmd?: string[] | null;
  readonly StopSignal?: string;
}

export function dockerCommands({ dockerHost, clock, log }: DockerRuntimeOptions): Commands {
  const engine = connectEngine({ address: findEngine(dockerHost), clock, log });
  return {
    async ofImage(image, signal) {
      const found = await findImage(engine, image, signal);
      if (found === undefined) throw new SkepError('ResourceNotFound', `no such image: ${image}`);
      const { Entrypoint, Cmd, StopSignal } = (found.Config ?? {}) as Config;
      return { entrypoint: Entrypoint ?? [], args: Cmd ?? [], stopSignal: StopSignal };
    },
    async ofContainer(id, signal) {
      const call = { what: `inspect container ${id.slice(0, 12)}`, signal };
      return (await engine.getJson<{ Config: Config }>(call, `/containers/${id}/json`)).Config.Cmd ?? [];
    },
  };
}
