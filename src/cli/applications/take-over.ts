/**
 * `skep up --take-over`. Progress is derived from the cluster and the engine rather than stored, so rerunning the
 * command resumes after an interruption.
 */

import type { ApplicationPlan } from '../../api/applications/application-shapes.ts';
import { pause } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { adoptedNetworks, refuseCutOff } from '../../compose/take-over/links.ts';
import { hasRunSince, type Old } from '../../compose/take-over/old.ts';
import {
  inOneStep,
  memberFor,
  returnsEarly,
  serviceFor,
  type Turn,
  turnOf,
  withOrder,
  withoutPorts,
} from '../../compose/take-over/order.ts';
import {
  outgrown,
  refuseTakeOver,
  type TakeOverFacts,
  takeOverLines,
  wayBack,
} from '../../compose/take-over/review.ts';
import { refuseUploadedData } from '../../compose/take-over/uploads.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { allMounts } from '../../model/volume-use.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { logs } from '../logs/command.ts';
import { applicationIfAny } from '../names/find-application.ts';
import { follow } from '../progress/follow.ts';
import type { Cli } from '../session/cli.ts';
import { type ApplyRequest, planAndApply } from './apply.ts';
import { checkDirectories } from './compose-project.ts';
import { followApply } from './follow.ts';
import { applyTimeoutMs } from './follow-flags.ts';
import { handBack } from './hand-back/command.ts';
import { applicationInForce } from './in-force.ts';
import { declareNetworks } from './networks.ts';
import { OldServices } from './old-services.ts';
import { returnToCompose } from './release-volumes.ts';
import { checkContainerData } from './take-over-data.ts';
import { gatherTakeOverFacts, type Move, surveyDeadlineMs, surveyOf } from './take-over-facts.ts';
import { HostMigration, hashOf, planOnHost } from './take-over-host.ts';
import { keepRunningImages } from './take-over-images.ts';
import { waitForRoutes } from './take-over-routes.ts';

const lookEveryMs = 300;
/** Time for the old proxy's in-flight requests to finish. */
const drainMs = 3_000;
/** Swarm nodes release a port several seconds after its service does. */
const portMs = 45_000;

/** Running the command again would not help with these. */
const finalErrors = [
  'InvalidRequest',
  'InvalidStateTransition',
  'ResourceExists',
  'ResourceNotFound',
  'InsufficientResources',
  'TooLarge',
];

/** Returns the exit status. */
export async function takeOver(cli: Cli, given: Move): Promise<number> {
  const asked: Move = { ...given, request: { ...given.request, isMigration: true } };
  if (asked.flags.detach === true)
    throw new SkepError(
      'InvalidRequest',
      '--take-over cannot run in the background, because this command must stop the original Docker services',
      { field: '--detach', hint: 'remove --detach' },
    );
  const { move, scene, hasWorked, succeededAt, olds } = await (asked.hosted
    ? planOnHost(cli, asked, asked.hosted)
    : planLocally(cli, asked));
  if (scene.own.length === 0) throw notFound(scene.spec.name);
  refuseUploadedData(
    scene,
    move.project,
    (path, base64) => hashOf(base64) === move.hosted?.sources[path]?.hash,
  );
  if (!move.flags.alone) refuseCutOff(scene);

  // Once a service has been migrated, it may have been updated since.
  const pending = scene.own.filter(({ isUp, containers }) =>
    scene.hosted ? !hasWorked && containers.some((one) => hasRunSince(one, succeededAt)) : isUp || !hasWorked,
  );
  // A hand-back does not rerun jobs, but their images must still match those of the other services.
  const jobs =
    scene.hosted && pending.length > 0
      ? scene.own.filter((old) => memberFor(scene.spec, old)?.completes === 'must')
      : [];
  const pinned = await keepRunningImages(cli, move, [...new Set([...pending, ...jobs])]);
  // A Swarm stack already has its ports on every host, and restarts its workers.
  const isStack = scene.own.some(({ service }) => service);
  const spec: ApplicationSpec = {
    ...pinned.request.spec,
    ...(isStack ? { withoutRestartPolicy: undefined } : { localPorts: true }),
  };
  const run = new TakeOver(
    cli,
    { ...pinned, request: { ...pinned.request, spec } },
    { ...scene, spec },
    olds,
  );
  const mayGoBack = (!hasWorked || scene.own.some(({ isUp }) => isUp)) && outgrown(scene).length === 0;
  const settle = async (hasFailed: boolean, isDone = false): Promise<void> => {
    const outcome = { hasFailed, mayGoBack: mayGoBack && !cli.signal.aborted };
    const goesBack = (await asked.group?.finish(outcome)) ?? (hasFailed && outcome.mayGoBack);
    if (run.hasBegun && goesBack) await run.goBack();
    else if (run.hasBegun && !isDone) run.tellOpen();
  };

  let code: number;
  try {
    code = await run.all();
  } catch (error) {
    await settle(!run.hasBegun || (error instanceof SkepError && finalErrors.includes(error.code)));
    throw error;
  }
  await settle(code === exitCodes.failed, code === exitCodes.done);
  return code;
}

async function planLocally(cli: Cli, move: Move) {
  const { spec } = move.request;
  const olds = new OldServices(cli, move.project, spec);
  const found = await olds.look().catch((error: unknown) => {
    cli.signal.throwIfAborted();
    throw notFound(spec.name, `. This machine's Docker could not be checked: ${messageOf(error)}`);
  });
  if (found.elsewhere !== undefined) throw found.elsewhere;

  const facts = await gatherTakeOverFacts(cli, move, found);
  const lines = [...(await checkContainerData(cli, facts.scene)), ...(move.hooks.lines ?? [])];
  return { ...facts, move: { ...move, hooks: { ...move.hooks, lines } }, olds };
}

const notFound = (name: string, ending = ' or on this machine'): SkepError =>
  new SkepError(
    'ResourceNotFound',
    `no Docker stack, project or container named ${name} with these services was found in the cluster${ending}`,
    {
      hint: "'skep host show HOST' lists a host's Compose projects. If yours has another name, add -p NAME. For a stack, run the command on a Swarm manager",
    },
  );

/** Keeps standard output for the result of the first deployment. */
const asideOf = (cli: Cli): Cli => ({ ...cli, format: 'table', print: cli.note });

/** Nothing is serving the ports at this point, so `follow` should retry only if the server is unavailable. */
function refusalOf(error: unknown): SkepError {
  if (error instanceof SkepError && error.code !== 'Unavailable') return error;
  throw error;
}

class TakeOver {
  hasBegun = false;
  readonly #cli: Cli;
  readonly #move: Move;
  readonly #scene: TakeOverFacts;
  readonly #olds: OldServices | HostMigration;
  readonly #onHost: HostMigration | undefined;
  readonly #spec: ApplicationSpec;

  constructor(cli: Cli, move: Move, facts: TakeOverFacts, olds: OldServices | HostMigration) {
    this.#cli = cli;
    this.#move = move;
    this.#scene = facts;
    this.#olds = olds;
    this.#onHost = olds instanceof HostMigration ? olds : undefined;
    const isGradual = facts.own.some(({ isUp, stopsFirst }) => isUp && !stopsFirst);
    this.#spec = withOrder(facts.spec, move.project, isGradual ? facts.own : []);
  }

  #up(...turns: readonly Turn[]): Old[] {
    return this.#scene.own.filter((old) => old.isUp && turns.includes(turnOf(this.#spec, old)));
  }

  async all(): Promise<number> {
    const code = await this.#startNew();
    if (code !== exitCodes.done || this.#move.flags.plan === true) return code;
    if (this.#up('port', 'last').length > 0 && !(await waitForRoutes(this.#cli, this.#spec)))
      return exitCodes.partial;
    const withPorts = await this.#handOverPorts();
    if (withPorts !== exitCodes.done) return withPorts;
    const rest = this.#up('volume', 'last');
    if (rest.length > 0) await this.#cli.io.clock.sleep(drainMs, this.#cli.signal);
    await this.#olds.stop(rest);
    // Deploy the original spec, or the next plan would show the migration's ordering and pacing as changes.
    const quiet: Cli = { ...this.#cli, flags: { ...this.#cli.flags, quiet: true }, note: () => undefined };
    const final = (await this.#onHost?.withFinalDigests(this.#scene.spec)) ?? { spec: this.#scene.spec };
    if ((await this.#applyAgain(final, 'finish the migration', [], quiet)) !== exitCodes.done)
      return exitCodes.partial;
    this.#cli.note(`${this.#spec.name} is now running on Skep.`);
    this.#tellWayBack(this.#cli.note);
    return await applicationInForce(this.#cli, { name: this.#spec.name, routes: [] });
  }

  /** Omits ports still held by the old services, because the cluster would reject them. */
  async #startNew(): Promise<number> {
    const { request, flags, hooks, group } = this.#move;
    const [cli, scene, spec] = [this.#cli, this.#scene, this.#spec];
    const adopted = adoptedNetworks(
      spec,
      scene.own.flatMap(({ containers }) => containers),
    );
    // If the old service is still running, its directory has the latest data.
    const mounted = this.#up('first').flatMap((old) => allMounts(serviceFor(spec, old)?.lrp ?? {}));
    const refill =
      this.#onHost?.refill ??
      spec.volumes.flatMap(({ name, fill }) =>
        fill && mounted.some((one) => one.kind === 'volume' && one.volume === name) ? name : [],
      );
    const planned = () => ({ ...request, refill: [...(request.refill ?? []), ...refill] });
    // Pin the Docker volumes to adopt. Once the old container stops, there is no way to tell which ones it used.
    const applied = ({ volumes }: ApplicationPlan): ApplyRequest => ({
      ...planned(),
      spec: withoutPorts(spec, this.#up('port')),
      adopt: Object.fromEntries(
        volumes.flatMap(({ adopts = [] }) => adopts.map((one) => [one.name, one.cellId])),
      ),
    });
    const ended = new AbortController();
    let watching: Promise<void> = Promise.resolve();
    const amend = async (plan: ApplicationPlan): Promise<ApplicationPlan> => {
      refuseTakeOver(scene, plan);
      const amended = await hooks.amend(
        this.#onHost?.amend(plan) ?? (await checkDirectories(cli, this.#move, plan, scene)),
      );
      return { ...amended, hasChanges: amended.hasChanges || scene.own.some(({ isUp }) => isUp) };
    };
    const onConfirmed = async (plan: ApplicationPlan): Promise<void> => {
      group?.begin();
      await declareNetworks(cli, adopted);
      await this.#onHost?.cutOver(plan, planned());
      this.hasBegun = true;
      if (this.#onHost) return await group?.beforeStart();

      await this.#olds.stop(this.#up('first'));
      await hooks.onConfirmed(plan);
      await this.#untilFree(applied(plan), this.#up('first'));
      watching = this.#stopAwaited(AbortSignal.any([cli.signal, ended.signal]));
    };
    // The adopted networks are declared only once the plan is confirmed.
    const externalNetworks = spec.externalNetworks.filter((name) => !adopted.includes(name));
    const shown = {
      ...planned(),
      spec: { ...withoutPorts(spec, this.#up('first', 'port')), externalNetworks },
    };
    const lines = [
      ...takeOverLines(scene),
      ...adopted.map((name) => `Skep adopts network ${name}.`),
      ...(hooks.lines ?? []),
    ];
    try {
      return await planAndApply(cli, spec.name, shown, flags, {
        ...hooks,
        amend,
        onConfirmed,
        lines,
        applied,
        isReplanned: this.#onHost?.needsSecondPlan ?? true,
      });
    } finally {
      ended.abort();
      await watching;
    }
  }

  /** The cell starts the new container automatically once the old one exits. */
  async #stopAwaited(signal: AbortSignal): Promise<void> {
    const cli = this.#cli;
    let open = this.#up('volume');
    let said = '';
    while (open.length > 0 && (await pause(cli.io.clock, lookEveryMs, signal))) {
      try {
        const { cells } = await surveyOf({ ...cli, signal }, this.#spec);
        const users = cells
          .flatMap(({ volumes }) => volumes)
          .flatMap((one) => (one.isAwaited ? one.users : []));
        const due = open.filter(({ names }) =>
          users.some((user) => names.includes(user.service ?? user.name)),
        );
        await this.#olds.stop(due);
        open = open.filter((old) => !due.includes(old));
      } catch (error) {
        if (!signal.aborted && said !== messageOf(error)) cli.warn(`Retrying: ${(said = messageOf(error))}`);
      }
    }
  }

  /** Retries the plan until the stopped services' ports are free. */
  async #untilFree(body: ApplyRequest, stopped: readonly Old[], cli = this.#cli): Promise<void> {
    if (stopped.every(({ ports }) => ports.length === 0)) return;
    const request = { params: { name: this.#spec.name }, body };
    const limits = { signal: cli.signal, deadlineMs: surveyDeadlineMs };
    await follow(cli, {
      what: 'the shutdown of the original Docker services',
      howToWatch: 'docker ps',
      everyMs: lookEveryMs,
      ask: () => cli.client.call('planApplication', request, limits).then(() => undefined, refusalOf),
      isDone(refusal, waitedMs) {
        if (refusal === undefined) return true;
        if (refusal.code !== 'ResourceExists' || waitedMs > portMs) throw refusal;
        return false;
      },
    });
  }

  /**
   * Nothing serves the ports between the stop and the deployment, so this part continues even if the terminal closes.
   */
  async #handOverPorts(): Promise<number> {
    const holders = this.#up('port');
    if (holders.length === 0) return exitCodes.done;
    const steady: Cli = { ...this.#cli, signal: new AbortController().signal };
    await (this.#onHost ?? new OldServices(steady, this.#move.project, this.#spec)).stop(holders);
    return await this.#applyAgain(
      { spec: inOneStep(this.#spec) },
      'take over ports from the original Docker services',
      holders,
      steady,
    );
  }

  async #applyAgain(
    { spec, refill = [] }: { readonly spec: ApplicationSpec; readonly refill?: string[] },
    message: string,
    stopped: readonly Old[],
    cli: Cli,
  ): Promise<number> {
    const { request, flags } = this.#move;
    const [params, body] = [{ name: spec.name }, { ...request, refill, pull: false, spec }];
    const limits = { signal: cli.signal, deadlineMs: surveyDeadlineMs };
    await this.#untilFree(body, stopped, cli);
    const { basis } = await cli.client.call('planApplication', { params, body }, limits);
    const { id } = await cli.client.call(
      'applyApplication',
      { params, body: { ...body, basis, message } },
      limits,
    );
    const waiting = { detach: false, timeout: flags.timeout ?? applyTimeoutMs };
    return id === undefined
      ? exitCodes.done
      : await followApply(asideOf({ ...cli, signal: this.#cli.signal }), spec.name, id, waiting);
  }

  /** Old services with data restart only after all Skep containers have stopped. */
  async goBack(): Promise<void> {
    const [cli, { own, since }, { name }] = [this.#cli, this.#scene, this.#spec];
    try {
      cli.warn(`Rolling back to the original Docker deployment of ${name}.`);
      await this.#olds.start(
        own.filter((old) => returnsEarly(this.#spec, old)),
        since,
      );
      const view = await applicationIfAny(cli, name);
      for (const step of view?.apply.steps.filter(
        ({ state, kind }) => state === 'failed' && kind === 'service',
      ) ?? [])
        await this.#tellOutput(view?.services.find((one) => one.name === step.name)?.guid);
      const { id } =
        view === undefined
          ? {}
          : await cli.client.call(
              'removeApplication',
              { params: { name }, query: {} },
              { signal: cli.signal },
            );
      const waiting = { detach: false, timeout: applyTimeoutMs };
      if (id !== undefined && (await followApply(asideOf(cli), name, id, waiting)) !== exitCodes.done)
        return this.tellOpen();
      if (!(await this.#onHost?.hasWrittenToCopies())) {
        await returnToCompose(cli, name);
        await this.#olds.start(own, since);
      } else if (
        (await handBack(asideOf({ ...cli, flags: { ...cli.flags, yes: true } }), name, {})) !== exitCodes.done
      )
        return this.tellOpen();
      cli.warn(
        `Docker is restarting the original deployment of ${name}. Fix the error and run the command again.`,
      );
    } catch (error) {
      this.tellOpen();
      throw error;
    }
  }

  /** Prints a service's last logs, which are lost when it is removed. */
  async #tellOutput(guid: ProcessGuid | undefined): Promise<void> {
    if (guid === undefined) return;
    const { io, warn } = this.#cli;
    warn(`Last output from ${guid}:`);
    const aside = { ...asideOf(this.#cli), io: { ...io, stdout: io.stderr } };
    // An instance that never crashed has no previous container.
    for (const previous of [true, false])
      if (
        (await logs(aside, [guid], { previous, lines: 10, prefix: true }).catch(() => undefined)) ===
        exitCodes.done
      )
        return;
  }

  tellOpen(): void {
    this.#cli.warn(`The migration of ${this.#spec.name} is incomplete. Run the same command to resume.`);
    this.#tellWayBack(this.#cli.warn);
  }

  #tellWayBack(say: (line: string) => void): void {
    say('To roll back:');
    for (const command of wayBack(this.#scene)) say(`  ${command}`);
  }
}
