/** The step of a restore that gives the engine of this host an image. */
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { connectEngine, findEngine } from '../../../agent/docker/engine.ts';
import { restoreImage } from '../../../agent/docker/image-restoring.ts';
import { resticFileRepositories } from '../../../agent/host/restic-files.ts';
import { resticOptions } from '../../../agent/host/restic-program.ts';
import { silentLog } from '../../../base/log.ts';
import { systemRng } from '../../../base/node/system-rng.ts';
import type { AgentConfig } from '../../../daemon/core/agent-config.ts';
import { imageFile } from '../../../model/backup-manifest.ts';
import type { Cli } from '../../cli.ts';
import type { Step } from '../../hosts/restore/core/steps.ts';

export async function loadImage(
  cli: Cli,
  config: AgentConfig,
  step: Extract<Step, { step: 'image' }>,
): Promise<undefined> {
  const { signal } = cli;
  const { clock } = cli.io;
  const engine = connectEngine({
    address: findEngine(config.dockerHost || undefined),
    clock,
    log: silentLog,
  });
  const repositories = resticFileRepositories(
    resticOptions({ config, clock, rng: systemRng }, 'restic-recovery'),
  );
  await repositories.open(step.from, signal, async (repository) => {
    const done = new AbortController();
    const tar = (): PassThrough => {
      const stream = new PassThrough().on('error', () => undefined);
      repository
        .read(step.snapshot, imageFile, async (chunk) => {
          if (!stream.write(chunk)) await once(stream, 'drain', { signal: done.signal });
        })
        .then(
          () => stream.end(),
          (error: Error) => stream.destroy(error),
        );
      return stream;
    };
    await restoreImage(engine, step, tar, signal).finally(() => done.abort());
  });
}
