/** Stops the agent and the containers that use volumes, and brings them back. */

import { realpath } from 'node:fs/promises';
import { runFile } from '../../agent/host/run-file.ts';
import { invalidState, SkepError } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import { silentLog } from '../../base/log.ts';
import { systemClock } from '../../base/node/system-clock.ts';
import { isWithin } from '../../model/host-mounts.ts';
import { defaultConfigPath } from '../agent-config-file.ts';
import { requireStoppable, type VolumeUser } from '../core/pool-plan.ts';
import { scriptPath } from '../script-path.ts';
import { type PoolHost, run, succeeds } from './pool-host.ts';
import { listSources, type Source } from './sources.ts';

const restartDeadlineMs = 5 * 60_000;

interface Container {
  readonly Id: string;
  readonly Name: string;
  readonly Config: { readonly Labels: Readonly<Record<string, string>> | null };
  readonly Mounts: readonly { readonly Source: string }[] | null;
}

/** `ids` includes the other containers of the same instance. */
type User = VolumeUser & { readonly ids: readonly string[] };

export function runEngine({ config: { dockerHost } }: PoolHost, ...args: readonly string[]): Promise<string> {
  if (dockerHost?.includes('podman')) return run('podman', ...args);
  return run('docker', ...(dockerHost ? ['--host', dockerHost] : []), ...args);
}

async function listRunning(host: PoolHost): Promise<Container[]> {
  const list = async (): Promise<Container[]> => {
    const ids = await runEngine(host, 'ps', '--quiet');
    return ids === ''
      ? []
      : (JSON.parse(await runEngine(host, 'inspect', ...ids.split('\n'))) as Container[]);
  };
  // A container may be removed between the two commands.
  return await list().catch(list).catch(list);
}

const labelOf = ({ Config }: Container, name: string): string | undefined => Config.Labels?.[`skep.${name}`];

function roleOf(container: Container, { id }: Source): VolumeUser['role'] {
  if (labelOf(container, 'cluster') === undefined) return 'unmanaged';
  if (labelOf(container, 'instance') === id) return 'mirror';
  if (labelOf(container, 'kind') === 'task') return 'task';
  return labelOf(container, 'mirrored') === undefined ? 'service' : 'primary';
}

export async function findUsers(host: PoolHost, sources: readonly Source[]): Promise<User[]> {
  const running = await listRunning(host);

  const users: User[] = [];
  for (const source of sources) {
    const paths = [source.path, await realpath(source.path).catch(() => source.path)];
    for (const container of running) {
      if (!container.Mounts?.some((mount) => paths.some((path) => isWithin(mount.Source, path)))) continue;

      const instance = running.filter(
        (other) => labelOf(other, 'instance') === labelOf(container, 'instance'),
      );
      users.push({
        name: labelOf(container, 'guid') ?? container.Name.replace(/^\//, ''),
        role: roleOf(container, source),
        volume: source.volume,
        ids: instance.map(({ Id }) => Id),
      });
    }
  }
  return users;
}

/**
 * Runs `work` while nothing writes to the volumes. Volumes do not fail over meanwhile, because the host's kernel still
 * responds.
 */
export async function whileStopped(
  host: PoolHost,
  work: (sources: Source[]) => Promise<void>,
): Promise<void> {
  requireStoppable(await findUsers(host, await listSources(host)));

  // Restarts the agent even if this process is killed.
  const guard = `skep-pool-guard-${process.pid}`;
  const script = `tail --pid=${process.pid} -f /dev/null && systemctl start skep.service`;
  await run('systemd-run', '--quiet', '--collect', `--unit=${guard}`, 'sh', '-c', script);

  let users: User[];
  try {
    // SIGURG extends the host's lease, so that its other instances are not replaced.
    await succeeds(run('systemctl', 'kill', '--kill-who=main', '--signal=URG', 'skep.service'));
    await run('systemctl', 'stop', 'skep.service');

    const sources = await listSources(host);
    users = await findUsers(host, sources);
    requireStoppable(users);
    const names = [...new Set(users.map(({ name }) => name))];
    if (names.length > 0) host.report(`stopping ${someOf(names, 10)}`);
    await stopContainers(host, [...new Set(users.flatMap(({ ids }) => ids))]);

    await work(sources);
  } finally {
    await run('systemctl', 'start', 'skep.service');
    await succeeds(run('systemctl', 'stop', guard));
  }
  await awaitRestart(host, users);
}

/** Leaves a note for the agent, which would otherwise report the containers as crashed. */
async function stopContainers({ config }: PoolHost, ids: readonly string[]): Promise<void> {
  if (ids.length === 0) return;
  await run('sh', scriptPath('shutdown.sh'), defaultConfigPath, ...ids);

  const notes = runFile(config.dataDir, silentLog);
  await notes.write({ ...notes.read(), plannedStops: ids });
}

export async function requireStopped(host: PoolHost, sources: readonly Source[]): Promise<void> {
  const isAgentUp = await succeeds(run('systemctl', 'is-active', 'skep.service'));
  const running = isAgentUp ? 'the agent' : (await findUsers(host, sources))[0]?.name;
  if (running !== undefined)
    throw invalidState(
      `${running} was running during the final copy, so the volumes were not moved`,
      'run the same command again',
    );
}

async function awaitRestart(host: PoolHost, users: readonly User[]): Promise<void> {
  const deadline = systemClock.monotonic() + restartDeadlineMs;
  const missing = new Set(users.filter(({ role }) => role === 'service').map(({ name }) => name));

  while (missing.size > 0) {
    if (systemClock.monotonic() > deadline)
      throw new SkepError(
        'Timeout',
        `the volumes are in the pool, but ${someOf([...missing], 5)} did not restart`,
        {
          hint: "for details, run 'skep status'",
        },
      );

    await systemClock.sleep(500, host.signal);
    for (const container of await listRunning(host)) missing.delete(labelOf(container, 'guid') ?? '');
  }
}
