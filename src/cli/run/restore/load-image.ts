/** The restore step that loads an image into this host's engine. */

import { connectEngine, findEngine } from '../../../agent/docker/engine.ts';
import { restoreImage } from '../../../agent/docker/image-restoring.ts';
import { resticFileRepositories } from '../../../agent/host/restic-files.ts';
import { resticOptions } from '../../../agent/host/restic-program.ts';
import { withFileStream } from '../../../base/file-repository.ts';
import { silentLog } from '../../../base/log.ts';
import { systemRng } from '../../../base/node/system-rng.ts';
import type { AgentConfig } from '../../../daemon/core/agent-config.ts';
import { imageFile } from '../../../model/backup-manifest.ts';
import type { Step } from '../../hosts/restore/core/steps.ts';
import type { Cli } from '../../session/cli.ts';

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
  await repositories.open(step.from, signal, (repository) =>
    withFileStream(repository, step.snapshot, imageFile, (tar) => restoreImage(engine, step, tar, signal)),
  );
}
