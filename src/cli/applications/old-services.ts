/** Inspects, stops and starts the services of an application that Swarm or Compose still runs. */

import { resolveBoundVolumes } from '../../api/applications/bound-volumes.ts';
import { applicationOf } from '../../api/applications/compose-projects.ts';
import { SkepError } from '../../base/core/errors.ts';
import { stackLabel } from '../../compose/import/engine.ts';
import type { Project } from '../../compose/read/project.ts';
import {
  containersBack,
  type Engine,
  findOld,
  type Old,
  restartedSpec,
  stoppedSpec,
  withJoiners,
} from '../../compose/take-over/old.ts';
import { titleOf } from '../../compose/take-over/review.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import { serviceNamesOf } from '../../model/application-names.ts';
import type { Cli } from '../session/cli.ts';
import {
  type EngineInfo,
  listContainers,
  notSwarmManagerError,
  readContainers,
  readSwarm,
} from '../session/local-engine.ts';

const lookEveryMs = 250;
/** Added to the containers' stop grace period. */
const stopMs = 60_000;
const updateTries = 5;

const among = (all: readonly Old[], olds: readonly Old[]): Old[] =>
  all.filter((old) => olds.some((one) => titleOf(one) === titleOf(old)));

export class OldServices {
  readonly #cli: Cli;
  readonly #project: Project;
  readonly #keys: readonly string[];

  constructor(cli: Cli, project: Project, { services }: ApplicationSpec) {
    this.#cli = cli;
    this.#project = project;
    this.#keys = services.flatMap(serviceNamesOf);
  }

  /** `elsewhere` is set if the stack runs on this Swarm worker, since only a manager can inspect and stop it. */
  async look(): Promise<ReturnType<typeof findOld> & { engine: Engine; elsewhere?: SkepError }> {
    const local = await this.#cli.io.localEngine(this.#cli.signal);
    const info = await local.get<EngineInfo>('/info');
    const isManager = info.Swarm?.ControlAvailable === true;
    const swarm = isManager ? await readSwarm(local) : { services: [], tasks: [], nodes: [] };
    const containers = await resolveBoundVolumes(await readContainers(local), () => local.get('/volumes'));
    const engine = { ...swarm, hostname: info.Name ?? '', containers };
    const tasks = isManager || info.Swarm?.LocalNodeState !== 'active' ? [] : await listContainers(local);
    const isHere = tasks.some(
      ({ Labels, State }) =>
        State === 'running' &&
        Labels?.[stackLabel] &&
        applicationOf(Labels[stackLabel]) === this.#project.name,
    );
    return {
      engine,
      ...findOld(engine, this.#project, this.#keys),
      ...(isHere && { elsewhere: notSwarmManagerError(info) }),
    };
  }

  /** Returns once all their containers have stopped. */
  async stop(olds: readonly Old[]): Promise<void> {
    const { io, signal, note } = this.#cli;
    const { own } = olds.length === 0 ? { own: [] } : await this.look();
    const up = withJoiners(among(own, olds), own).filter(({ isUp }) => isUp);
    if (up.length === 0) return;
    const local = await io.localEngine(signal);
    note(`Stopping the old ${up.map(titleOf).join(', ')}`);
    await this.#update(up, stoppedSpec);
    const containers = up.flatMap((old) => old.containers).filter(({ State }) => State.Running);
    await Promise.all(
      containers.map(({ Id, HostConfig }) => local.stop(Id, HostConfig.RestartPolicy?.Name === 'always')),
    );
    const graceMs = Math.max(
      ...up.map(({ service }) => (service?.Spec.TaskTemplate.ContainerSpec?.StopGracePeriod ?? 0) / 1e6),
    );
    for (const until = io.clock.monotonic() + graceMs + stopMs; ; await io.clock.sleep(lookEveryMs, signal)) {
      const [late] = await this.#again(up, ({ isUp }) => isUp);
      if (late === undefined) return;
      if (io.clock.monotonic() > until)
        throw new SkepError('Timeout', `timed out waiting for the old ${titleOf(late)} to stop`, {
          hint: `for details: docker service ps ${late.names[0]}`,
        });
    }
  }

  /** @param since when the migration started */
  async start(olds: readonly Old[], since: number): Promise<void> {
    const local = await this.#cli.io.localEngine(this.#cli.signal);
    await this.#update(olds, ({ service }) => service && restartedSpec(service.Spec));
    for (const old of await this.#again(olds))
      for (const { Id } of containersBack(old, since)) await local.start(Id);
  }

  async #again(olds: readonly Old[], isMeant = (_old: Old) => true): Promise<Old[]> {
    const { own } = olds.length === 0 ? { own: [] } : await this.look();
    return among(own, olds).filter(isMeant);
  }

  /** Retries, because Swarm also modifies services and rejects updates based on a stale version. */
  async #update(olds: readonly Old[], change: typeof stoppedSpec): Promise<void> {
    const local = await this.#cli.io.localEngine(this.#cli.signal);
    for (let tried = 1; ; tried++) {
      try {
        for (const old of await this.#again(olds)) {
          const spec = change(old);
          if (old.service !== undefined && spec !== undefined) await local.updateService(old.service, spec);
        }
        return;
      } catch (error) {
        if (tried === updateTries) throw error;
        await this.#cli.io.clock.sleep(lookEveryMs, this.#cli.signal);
      }
    }
  }
}
