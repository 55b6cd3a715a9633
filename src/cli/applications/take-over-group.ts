/** Keeps the migrations of several projects in step, so that they stop together and either all succeed or all roll back. */

import { SkepError } from '../../base/core/errors.ts';
import { applicationIfAny } from '../names/find-application.ts';
import type { Cli } from '../session/cli.ts';

const lookEveryMs = 200;

interface Outcome {
  /** The migration failed, and either changed nothing or should be undone. */
  readonly hasFailed: boolean;
  readonly mayGoBack: boolean;
}

/** What one project's migration sees of the others. Each wait throws if another migration fails. */
export interface GroupMember {
  /** Called once the plan has been accepted. */
  begin(): void;
  /** Waits until every project has copied its data, and this one's clients have stopped. */
  beforeStop(): Promise<void>;
  /** Waits until the projects that this one needs are ready. */
  beforeStart(): Promise<void>;
  /** Waits for all outcomes. Returns true if the group rolls back, once it is this project's turn. */
  finish(outcome: Outcome): Promise<boolean>;
}

/** Thrown in the other migrations when one fails. */
export class GroupFailure extends SkepError {
  constructor(name: string) {
    super('InvalidStateTransition', `the migration of ${name} failed`);
  }
}

const stepsOf = (name: string, needs: readonly string[]) => ({
  name,
  needs,
  copied: Promise.withResolvers<void>(),
  stopped: Promise.withResolvers<void>(),
  outcome: Promise.withResolvers<Outcome>(),
  ended: Promise.withResolvers<void>(),
  isFinished: false,
});

export class MigrationGroup {
  readonly #cli: Cli;
  readonly #all: readonly ReturnType<typeof stepsOf>[];
  readonly #failure = Promise.withResolvers<never>();

  /** @param projects in start order, each with the projects that it needs */
  constructor(cli: Cli, projects: readonly { readonly name: string; readonly needs: readonly string[] }[]) {
    this.#cli = cli;
    this.#all = projects.map(({ name, needs }) => stepsOf(name, needs));
    this.#failure.promise.catch(() => undefined);
  }

  /** Runs the migration of the project at this position in the start order. */
  async run(at: number, migrate: (member: Omit<GroupMember, 'begin'>) => Promise<number>): Promise<number> {
    const own = this.#all[at];
    if (own === undefined) throw new RangeError(`no project at position ${at}`);
    const clients = this.#all.filter(({ needs }) => needs.includes(own.name));
    const providers = this.#all.filter(({ name }) => own.needs.includes(name));
    const unlessFailed = (steps: readonly Promise<unknown>[]) =>
      Promise.race([this.#failure.promise, Promise.all(steps)]);

    const report = (outcome: Outcome): void => {
      if (own.isFinished) return;
      own.isFinished = true;
      if (outcome.hasFailed) this.#failure.reject(new GroupFailure(own.name));
      own.copied.resolve();
      own.stopped.resolve();
      own.outcome.resolve(outcome);
    };

    try {
      return await migrate({
        beforeStop: async () => {
          own.copied.resolve();
          await unlessFailed([
            ...this.#all.map(({ copied }) => copied.promise),
            ...clients.map(({ stopped }) => stopped.promise),
          ]);
        },
        beforeStart: async () => {
          own.stopped.resolve();
          await unlessFailed(providers.map((one) => this.#untilReady(one)));
        },
        finish: async (outcome) => {
          report(outcome);
          const outcomes = await Promise.all(this.#all.map((one) => one.outcome.promise));
          if (!outcomes.some(({ hasFailed }) => hasFailed) || !outcomes.every(({ mayGoBack }) => mayGoBack))
            return false;
          await Promise.all(this.#all.slice(0, at).map(({ ended }) => ended.promise));
          return true;
        },
      });
    } finally {
      // A migration that never reported an outcome failed while planning.
      report({ hasFailed: true, mayGoBack: true });
      own.ended.resolve();
    }
  }

  /** Does not wait for the deployment's monitoring period. The provider's own timeouts bound the wait. */
  async #untilReady(provider: ReturnType<typeof stepsOf>): Promise<void> {
    const cli = this.#cli;
    await provider.stopped.promise;
    while (!provider.isFinished) {
      const view = await applicationIfAny(cli, provider.name).catch(() => undefined);
      const isDeployed =
        view !== undefined &&
        view.apply.kind === 'up' &&
        view.apply.steps.every(({ state }) => state !== 'waiting');
      if (isDeployed && view.wanted > 0 && view.ready + view.completed >= view.wanted) return;
      await cli.io.clock.sleep(lookEveryMs, cli.signal);
    }
  }
}
