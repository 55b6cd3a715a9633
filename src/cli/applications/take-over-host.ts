/** The steps of a migration that the agent on the Compose project's host carries out. */

import { hash } from 'node:crypto';
import type { ApplicationPlan } from '../../api/applications/application-shapes.ts';
import {
  applicationOf,
  type ContainerState,
  containerStopMs,
} from '../../api/applications/compose-projects.ts';
import { messageOf } from '../../base/core/errors.ts';
import { originalProject } from '../../compose/hand-back/record.ts';
import { requireWayBack } from '../../compose/hand-back/way-back.ts';
import { type Container, projectOf } from '../../compose/import/engine.ts';
import { carryContainerData } from '../../compose/take-over/container-data.ts';
import {
  type DataCopy,
  dueCopies,
  findCopies,
  refuseMissingFiles,
  withCopies,
  withImageVolumes,
} from '../../compose/take-over/copies.ts';
import { ipv6Warnings, listDifferences, refuseUnhealthy } from '../../compose/take-over/differences.ts';
import { findOld, type Old, withJoiners } from '../../compose/take-over/old.ts';
import { entryOf, inStopOrder, turnOf } from '../../compose/take-over/order.ts';
import { refuseMovedVolumes, type TakeOverFacts, titleOf } from '../../compose/take-over/review.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import { serviceNamesOf } from '../../model/application-names.ts';
import { volumeMounts } from '../../model/volume-use.ts';
import { applicationIfAny } from '../names/find-application.ts';
import type { Cli } from '../session/cli.ts';
import type { ApplyRequest } from './apply.ts';
import { itemAt } from './disk.ts';
import { returnToCompose } from './release-volumes.ts';
import { copyData } from './take-over-copies.ts';
import { gatherTakeOverFacts, type HostedProject, type Move } from './take-over-facts.ts';

/** The host gives up on a stalled pull much sooner. */
const prepareMs = 3_600_000;

export const hashOf = (base64: string): string => hash('sha256', Buffer.from(base64, 'base64'));

/** Works out what to migrate, and amends the deployment for it. Changes nothing. */
export async function planOnHost(cli: Cli, move: Move, hosted: HostedProject) {
  const { host, containers, neighbours } = hosted;
  const { request, project } = move;
  const engine = {
    services: [],
    tasks: [],
    nodes: [],
    hostname: host,
    containers: containers as Container[],
  };
  const found = findOld(engine, project, request.spec.services.flatMap(serviceNamesOf));
  const staying = (neighbours as Container[]).filter(
    (one) => !move.together?.includes(applicationOf(projectOf(one))),
  );
  const others = [...found.others, ...findOld({ ...engine, containers: staying }, project, []).others];

  const mounted = withImageVolumes(request.spec, found.own, hosted.images);
  refuseMissingFiles(mounted, found.own, hosted.sources, host);
  const facts = await gatherTakeOverFacts(
    cli,
    { ...move, request: { ...request, spec: mounted } },
    { ...found, engine, own: found.own.map((old) => ({ ...old, places: [host] })), others },
  );

  const onHost = { host, copies: findCopies(mounted, found.own, host), deployed: facts.deployed ?? [] };
  const { spec, copies: carried } = carryContainerData({ ...facts.scene, hosted: onHost }, hosted.data ?? {});
  const copies = [...onHost.copies, ...carried];
  // Without its data the project cannot serve anyway, and one stop is quicker than handing over each service.
  const stopsFirst =
    copies.length > 0 ||
    move.together !== undefined ||
    found.own.some((old) => ['first', 'volume'].includes(turnOf(spec, old)));
  const own = facts.scene.own.map((old) => ({ ...old, stopsFirst }));

  const waived = [...(request.empty ?? []), ...(request.refill ?? [])];
  const due = dueCopies(
    copies.filter(({ entry }) => !waived.includes(entry)),
    facts.scene.volumes,
    facts.deployed,
  );
  const scene = { ...facts.scene, spec, own, hosted: { ...onHost, copies } };
  refuseMovedVolumes(scene, due);
  refuseUnhealthy({ project, spec, running: hosted });
  requireWayBack(originalProject(host, spec, own, hosted.sources), spec, hosted.sources);

  const differences = listDifferences({ project, spec: mounted, running: hosted, hashOf }).map(
    (text) => `  ${text}`,
  );
  const heading = `Your files differ from the containers on ${host}. Skep will use your files:`;
  const lines = [
    ...(differences.length > 0 ? [heading, ...differences] : []),
    ...ipv6Warnings(hosted),
    ...(move.hooks.lines ?? []),
  ];

  const amended = {
    ...move,
    request: {
      ...request,
      spec,
      preferredHost: host,
      adopt: { ...adoptionsOn(scene), ...request.adopt },
      empty: emptyFor(scene),
    },
    hooks: { ...move.hooks, lines },
  };
  return { ...facts, scene, move: amended, olds: new HostMigration(cli, amended, scene, due) };
}

type HostedFacts = TakeOverFacts & Required<Pick<TakeOverFacts, 'hosted'>>;

/** Adopts volumes only from the host being migrated, since others may have volumes with the same names. */
function adoptionsOn({ spec, own, volumes, empty, hosted }: HostedFacts) {
  const shared = spec.services
    .flatMap(({ lrp }) => volumeMounts(lrp))
    .flatMap(({ volume, each }) => (each ? [] : volume));
  const entries = own
    .flatMap(({ mounts }) => mounts.flatMap((mount) => entryOf(spec, mount) ?? []))
    .filter(({ name, driver }) => !driver && shared.includes(name) && !empty.includes(name))
    .filter(({ name }) => !volumes.some((volume) => volume.name === name));
  return Object.fromEntries(entries.map(({ name }) => [name, hosted.host]));
}

/** The server knows only the file's volumes, and would reject those of `bindsAsVolumes` before they are copied. */
function emptyFor({ spec: { volumes }, empty, hosted }: HostedFacts): string[] {
  const isCopied = (name: string) => hosted.copies.some(({ entry }) => entry === name);
  return [
    ...empty.filter((name) => !isCopied(name) || volumes.some((volume) => volume.name === name)),
    ...volumes.flatMap(({ name, hostPath }) => (hostPath && isCopied(name) ? name : [])),
  ];
}

export class HostMigration {
  readonly #cli: Cli;
  readonly #move: Move;
  readonly #facts: HostedFacts;
  readonly #due: readonly DataCopy[];
  /** The containers before the first attempt at this migration, in start order. */
  #original: readonly ContainerState[] = [];

  constructor(cli: Cli, move: Move, facts: HostedFacts, due: readonly DataCopy[]) {
    this.#cli = cli;
    this.#move = move;
    this.#facts = facts;
    this.#due = due;
  }

  /** Tells the server that these volumes are up to date with the local directories. */
  get refill(): string[] {
    return this.#move.fills.flatMap(({ volume }) =>
      this.#due.some(({ entry }) => entry === volume) ? volume : [],
    );
  }

  /** A second plan would add to the downtime. It can differ only for running services, in a joint migration, or in which volumes are mirrored. */
  get needsSecondPlan(): boolean {
    const { spec, hosted } = this.#facts;
    return (
      this.#move.group !== undefined ||
      hosted.deployed.length > 0 ||
      [spec, ...spec.volumes].some(({ failover }) => failover)
    );
  }

  amend(plan: ApplicationPlan): ApplicationPlan {
    return withCopies(plan, this.#due, this.#facts.volumes, this.#facts.hosted.host);
  }

  /** Prepares everything that needs no downtime, and then stops the project and completes the copies of its data. */
  async cutOver(plan: ApplicationPlan, request: ApplyRequest): Promise<void> {
    const [cli, { spec, own, hosted }] = [this.#cli, this.#facts];
    const { host } = hosted;
    const params = { name: spec.name };

    cli.note(`Preparing the images, ports, mounts and networks on ${host}`);
    await cli.client.call(
      'prepareApplication',
      { params, body: { ...request, preferredHost: host } },
      { ...cli, deadlineMs: prepareMs },
    );
    this.#original = (
      await cli.client.call(
        'saveMigration',
        { params, body: originalProject(host, spec, own, this.#move.hosted?.sources) },
        cli,
      )
    ).containers;

    const uploads = plan.volumes.filter(
      ({ name, action }) => action !== 'outdated' && !this.#due.some(({ volume }) => volume === name),
    );
    await this.#move.hooks.onConfirmed({ ...plan, volumes: uploads });

    let hasStopped = false;
    try {
      await copyData(cli, { host, project: spec.name }, this.#due, async (onProgress) => {
        await this.#move.group?.beforeStop();
        hasStopped = true;
        await this.stop(
          own.filter(({ stopsFirst, isUp }) => stopsFirst || !isUp),
          onProgress,
        );
      });
    } catch (error) {
      if (hasStopped) await this.#undoStop();
      throw error;
    }
  }

  /** Also disables their restart policies, so that Docker does not start a second writer after a reboot. */
  async stop(olds: readonly Old[], onProgress?: (mounted: readonly string[]) => void): Promise<void> {
    const groups = inStopOrder(this.#move.project, withJoiners(olds, this.#facts.own));
    for (const [at, group] of groups.entries()) {
      const remaining = groups
        .slice(at)
        .flat()
        .flatMap((old) => old.containers);
      onProgress?.(remaining.flatMap(({ Mounts }) => Mounts ?? []).flatMap(({ Source }) => Source ?? []));

      const running = group.filter(({ isUp }) => isUp);
      if (running.length > 0) this.#cli.note(`Stopping the old ${running.map(titleOf).join(', ')}`);

      const containers = group.flatMap((old) => old.containers);
      await this.#setStates(
        containers.map(({ Id }) => ({ id: Id, shouldRun: false, restart: 'no', maxRetries: 0 })),
      );
    }
  }

  async start(olds: readonly Old[]): Promise<void> {
    const ids = olds.flatMap(({ containers }) => containers.map(({ Id }) => Id));
    for (const { id, shouldRun, restart, maxRetries } of this.#original)
      if (ids.includes(id)) await this.#setStates([{ id, shouldRun, restart, maxRetries }]);
  }

  /** If so, restarting the original containers would lose those writes. */
  async hasWrittenToCopies(): Promise<boolean> {
    const { spec, hosted } = this.#facts;
    const { rows } = await this.#cli.client.call('listVolumes', { query: { domain: spec.name } }, this.#cli);
    return rows.some(
      ({ name, writers = [] }) => writers.length > 0 && hosted.copies.some(({ volume }) => volume === name),
    );
  }

  /**
   * On the project's host, the local directories kept changing until the containers stopped. Unless their final state
   * is recorded, the next `skep up` would offer to replace the volumes with them.
   */
  async withFinalDigests(spec: ApplicationSpec): Promise<{ spec: ApplicationSpec; refill: string[] }> {
    const refill: string[] = [];
    const volumes = [...spec.volumes];
    for (const [at, volume] of volumes.entries()) {
      const { name, fill } = volume;
      const path = this.#move.fills.find((one) => one.volume === name)?.path;
      if (
        fill === undefined ||
        path === undefined ||
        !this.#facts.hosted.copies.some(({ entry }) => entry === name)
      )
        continue;

      const item = await itemAt(path, this.#cli.signal);
      if (item.kind !== 'folder' || item.digest === undefined || item.digest === fill.digest) continue;
      volumes[at] = { ...volume, fill: { ...fill, digest: item.digest } };
      refill.push(name);
    }
    return { spec: { ...spec, volumes }, refill };
  }

  async #undoStop(): Promise<void> {
    const { spec, own } = this.#facts;
    const cli = { ...this.#cli, signal: new AbortController().signal };
    try {
      // Another command may have deployed the application in the meantime.
      const { state = 'down' } = (await applicationIfAny(cli, spec.name)) ?? {};
      if (state === 'down' && own.some(({ isUp }) => isUp)) {
        await returnToCompose(cli, spec.name);
        await this.start(own);
        return cli.warn('The migration did not finish, so the original containers were restarted.');
      }
    } catch (error) {
      cli.warn(`Could not restart the original containers: ${messageOf(error)}`);
    }
    cli.warn(`Run the same command to resume the migration. To roll back: skep app hand-back ${spec.name}`);
  }

  /** Ignores Ctrl-C, because a container that is still stopping could not be restarted. */
  async #setStates(containers: ContainerState[]): Promise<void> {
    const params = { id: this.#facts.hosted.host, project: this.#facts.spec.name };
    const limits = { signal: new AbortController().signal, deadlineMs: containerStopMs };
    await this.#cli.client.call('setComposeContainers', { params, body: { containers } }, limits);
  }
}
