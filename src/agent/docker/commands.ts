/** Reads the commands of images and containers, for containers whose first process is Skep's own. */
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { SkepError } from '../../base/core/errors.ts';
import { limit } from '../limit.ts';
import type { Commands } from '../steps/ports.ts';
import type { DockerRuntimeOptions } from './docker-runtime.ts';
import { connectEngine, findEngine } from './engine.ts';
import { findImage } from './image-store.ts';

interface Config {
  readonly Entrypoint?: string[] | null;
  readonly Cmd?: string[] | null;
  readonly StopSignal?: string;
}

/** Fully qualified, because Podman would prefix a short name with `localhost/`. */
const empty = 'localhost/skep-empty:1';

export function dockerCommands({ dockerHost, clock, log }: DockerRuntimeOptions): Commands {
  const engine = connectEngine({ address: findEngine(dockerHost), clock, log });
  const imports = limit(1);
  return {
    emptyImage: (signal) =>
      imports.run(async () => {
        if ((await findImage(engine, empty, signal)) === undefined)
          await engine.call({ what: 'create an empty image', signal }, async (docker, abortSignal) => {
            // Two blocks of zeros are a tar archive without files.
            const archive = Readable.from([Buffer.alloc(1_024)]);
            // Podman 4 ignores the parameter `tag`, so the tag is part of the name.
            await text(await docker.importImage(archive, { repo: empty, abortSignal }));
          });
        return empty;
      }, signal),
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
