/** The restore step that fills a bind-mounted directory. It runs outside the agent, whose settings are still the defaults. */

import { bindDirectories } from '../../../agent/host/bind-directories.ts';
import { resticRepositories } from '../../../agent/host/restic.ts';
import { resticOptions } from '../../../agent/host/restic-program.ts';
import { systemRng } from '../../../base/node/system-rng.ts';
import type { AgentConfig } from '../../../daemon/core/agent-config.ts';
import type { Step } from '../../hosts/restore/core/steps.ts';
import type { Cli } from '../../session/cli.ts';

export async function restoreDirectory(
  { io: { clock }, print, signal }: Cli,
  config: AgentConfig,
  { from, backup, path }: Extract<Step, { step: 'directory' }>,
): Promise<undefined> {
  const binds = bindDirectories(clock);
  if (await binds.hasFiles(path, signal).catch(() => false)) {
    print('kept');
    return;
  }

  const repositories = resticRepositories(
    resticOptions({ config, clock, rng: systemRng }, 'restic-directories'),
  );
  await repositories.open(from, signal, (repository) =>
    binds.restore(path, (folder) => repository.restore(backup, folder), signal),
  );
}
