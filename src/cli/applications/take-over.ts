/**
 * `skep up --take-over`. Progress is derived from the cluster and the engine rather than stored, so rerunning the
 * command resumes after an interruption.
 */

import type { ApplicationPlan } from '../../api/applications/application-shapes.ts';
import type { RouteList } from '../../api/routes/edge-routes.ts';
import { pause } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { Old } from '../../compose/take-over/old.ts';
import {
  inOneStep,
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
import type { ApplicationSpec } from '../../model/application.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { routeName } from '../../model/route.ts';
import { allMounts } from '../../model/volume-use.ts';
import type { Cli } from '../cli.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { follow, whenChanged } from '../follow.ts';
import { settleEdge } from '../in-force.ts';
import { logs } from '../logs/command.ts';
import { type ApplyRequest, planAndApply } from './apply.ts';
import { checkDirectories } from './compose-project.ts';
import { applicationIfAny } from './find.ts';
import { followApply } from './follow.ts';
import { applyTimeoutMs } from './follow-flags.ts';
import { applicationInForce } from './in-force.ts';
import { OldServices } from './old-services.ts';
import { gatherTakeOverFacts, type Move, surveyDeadlineMs, surveyOf } from './take-over-facts.ts';
import { keepRunningImages } from './take-over-images.ts';

const lookEveryMs = 300;
/** Time for the old proxy's in-flight requests to finish. */
const drainMs = 3_000;
const certificateMs = 120_000;
/** Swarm nodes release a port several seconds after its service does. */
const portMs = 45_000;

/** Returns the exit status. */
export async function takeOver(cli: Cli, move: Move): Promise<number> {
  const { project, request, flags } = move;
  const { name } = request.spec;
  if (flags.detach === true)
    throw new SkepError(
      'InvalidRequest',
      '--take-over cannot run in the background, because this command must stop the original Docker services',
      { field: '--detach', hint: 'remove --detach' },
    );
  const olds = new OldServices(cli, project, request.spec);
  const found = await olds.look();
  if (found.elsewhere !== undefined) throw found.elsewhere;
  if (found.own.length === 0)
    throw new SkepError(
      'ResourceNotFound',
      `no Docker stack, project or container named ${name} with these services was found on this host`,
      {
        hint: "run the command on a Swarm manager or the project's host, using the name shown by Docker",
      },
    );
  const { scene, hasWorked } = await gatherTakeOverFacts(cli, move, found);
  // Once a service has been migrated, it may have been updated since.
  const pending = scene.own.filter(({ isUp }) => isUp || !hasWorked);
  const pinned = await keepRunningImages(cli, move, pending);
  const run = new TakeOver(cli, pinned, { ...scene, spec: pinned.request.spec }, olds);
  const mayGoBack = (!hasWorked || scene.own.some(({ isUp }) => isUp)) && outgrown(scene).length === 0;
  let code: number;
  try {
    code = await run.all();
  } catch (error) {
    const isFinal =
      error instanceof SkepError &&
      [
        'InvalidRequest',
        'InvalidStateTransition',
        'ResourceExists',
        'ResourceNotFound',
        'InsufficientResources',
        'TooLarge',
      ].includes(error.code);
    if (run.hasBegun && isFinal && mayGoBack && !cli.signal.aborted) await run.goBack();
    else if (run.hasBegun) run.tellOpen();
    throw error;
  }
  if (code === exitCodes.failed && run.hasBegun && mayGoBack && !cli.signal.aborted) await run.goBack();
  else if (code !== exitCodes.done && run.hasBegun) run.tellOpen();
  return code;
}

/** Keeps standard output for the result of the first deployment. */
const asideOf = (cli: Cli): Cli => ({ ...cli, format: 'table', print: cli.note });

/** Nothing is serving the ports at this point, so `follow` should retry only if the server is unavailable. */
function refusalOf(error: unknown): SkepError {
  if (error instanceof SkepError && error.code !== 'Unavailable') return error;
  throw error;
}

/** Returns why Skep cannot serve these routes yet, or an empty string if it can. */
function obstacleOf(names: readonly string[], { rows, edge }: RouteList): string {
  const host = edge.hosts.find(({ address, problem }) => address !== undefined && problem !== undefined);
  if (edge.front === undefined && host === undefined) return '';
  const bare = rows.find(
    ({ name, certificate }) => names.includes(name) && certificate && certificate.notAfter === undefined,
  );
  if (bare !== undefined) return `${bare.name} has no certificate yet. To check its status: skep https ls`;
  return host === undefined ? '' : `edge host ${host.cellId}: ${host.problem}`;
}

class TakeOver {
  hasBegun = false;
  readonly #cli: Cli;
  readonly #move: Move;
  readonly #scene: TakeOverFacts;
  readonly #olds: OldServices;
  readonly #spec: ApplicationSpec;

  constructor(cli: Cli, move: Move, facts: TakeOverFacts, olds: OldServices) {
    this.#cli = cli;
    this.#move = move;
    this.#scene = facts;
    this.#olds = olds;
    this.#spec = withOrder(facts.spec, move.project, facts.own.some(({ isUp }) => isUp) ? facts.own : []);
  }

  #up(...turns: readonly Turn[]): Old[] {
    return this.#scene.own.filter((old) => old.isUp && turns.includes(turnOf(this.#spec, old)));
  }

  async all(): Promise<number> {
    const code = await this.#startNew();
    if (code !== exitCodes.done || this.#move.flags.plan === true) return code;
    if (!(await this.#servesClients())) return exitCodes.partial;
    const withPorts = await this.#handOverPorts();
    if (withPorts !== exitCodes.done) return withPorts;
    const rest = this.#up('volume', 'last');
    if (rest.length > 0) await this.#cli.io.clock.sleep(drainMs, this.#cli.signal);
    await this.#olds.stop(rest);
    // Deploy the original spec, or the next plan would show the migration's ordering and pacing as changes.
    const quiet: Cli = { ...this.#cli, flags: { ...this.#cli.flags, quiet: true }, note: () => undefined };
    if ((await this.#applyAgain(this.#scene.spec, 'finish the migration', [], quiet)) !== exitCodes.done)
      return exitCodes.partial;
    this.#cli.note(
      `${this.#spec.name} is now running on Skep. Do not redeploy it with Docker: both deployments would write to the same volumes.`,
    );
    this.#tellWayBack(this.#cli.note);
    return await applicationInForce(this.#cli, { name: this.#spec.name, routes: [] });
  }

  /** Omits ports still held by the old services, because the cluster would reject them. */
  async #startNew(): Promise<number> {
    const { request, flags, hooks } = this.#move;
    const [cli, scene, spec] = [this.#cli, this.#scene, this.#spec];
    // If the old service is still running, its directory has the latest data.
    const mounted = this.#up('first').flatMap((old) => allMounts(serviceFor(spec, old)?.lrp ?? {}));
    const refill = spec.volumes.flatMap(({ name, fill }) =>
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
      await checkDirectories(cli, this.#move, plan, scene);
      const amended = await hooks.amend(plan);
      return { ...amended, hasChanges: amended.hasChanges || scene.own.some(({ isUp }) => isUp) };
    };
    const onConfirmed = async (plan: ApplicationPlan): Promise<void> => {
      this.hasBegun = true;
      await this.#olds.stop(this.#up('first'));
      await hooks.onConfirmed(plan);
      await this.#untilFree(applied(plan), this.#up('first'));
      watching = this.#stopAwaited(AbortSignal.any([cli.signal, ended.signal]));
    };
    const shown = { ...planned(), spec: withoutPorts(spec, this.#up('first', 'port')) };
    const lines = [...takeOverLines(scene), ...(hooks.lines ?? [])];
    try {
      return await planAndApply(cli, spec.name, shown, flags, {
        ...hooks,
        amend,
        onConfirmed,
        lines,
        applied,
        isReplanned: true,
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

  /** The old proxy serves HTTPS for a name until Skep has its certificate. */
  async #servesClients(): Promise<boolean> {
    const cli = this.#cli;
    const names = this.#spec.routes.map(routeName);
    if (names.length === 0 || this.#up('port', 'last').length === 0) return true;
    if (obstacleOf(names, await settleEdge(cli, () => ({}))) === '') return true;
    const obstacle = await follow(
      { ...cli, note: cli.warn },
      {
        what: 'route setup',
        howToWatch: 'skep routes',
        everyMs: 1_000,
        ask: async () =>
          obstacleOf(names, await cli.client.call('listRoutes', { query: {} }, { signal: cli.signal })),
        isDone: (why, waitedMs) => why === '' || waitedMs > certificateMs,
        news: whenChanged(
          (why: string) => why && `The original Docker services are still running because ${why}`,
        ),
      },
    );
    if (obstacle !== '') return false;
    // The servers have the certificate before the edge hosts do.
    await settleEdge(cli, () => ({ certificates: this.#spec.routes.flatMap(({ host }) => host ?? []) }));
    return true;
  }

  /**
   * Nothing serves the ports between the stop and the deployment, so this part continues even if the terminal closes.
   */
  async #handOverPorts(): Promise<number> {
    const holders = this.#up('port');
    if (holders.length === 0) return exitCodes.done;
    const steady: Cli = { ...this.#cli, signal: new AbortController().signal };
    await new OldServices(steady, this.#move.project, this.#spec).stop(holders);
    return await this.#applyAgain(
      inOneStep(this.#spec),
      'take over ports from the original Docker services',
      holders,
      steady,
    );
  }

  async #applyAgain(
    spec: ApplicationSpec,
    message: string,
    stopped: readonly Old[],
    cli: Cli,
  ): Promise<number> {
    const { request, flags } = this.#move;
    const [params, body] = [{ name: spec.name }, { ...request, refill: [], pull: false, spec }];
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
      await this.#olds.start(own, since);
      cli.warn(
        `Docker is restarting the original deployment of ${name}. Fix the Compose file and run the command again.`,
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
