/**
 * Adds a failing health check's error to the step waiting for it. Until startup fails, only the cell has that error.
 */
import type { ApplicationView } from '../../api/applications/application-shapes.ts';
import type { Cli } from '../session/cli.ts';

const askEveryMs = 5_000;
const askDeadlineMs = 3_000;
const askedMax = 8;

export function failingChecks(cli: Cli): (view: ApplicationView) => Promise<ApplicationView> {
  const { clock } = cli.io;
  let askedAt = clock.monotonic();
  /** The latest check error, keyed by service. */
  let errors = new Map<string, string | undefined>();
  return async (view) => {
    const { apply, services } = view;
    const starting = services.filter(
      ({ name, instances }) =>
        instances.some(({ state }) => state === 'CLAIMED') &&
        apply.steps.some((step) => step.kind === 'service' && step.name === name && step.state !== 'done'),
    );
    if (apply.endedAt === undefined && clock.monotonic() - askedAt >= askEveryMs) {
      const asked = starting.slice(0, askedMax);
      errors = new Map(
        await Promise.all(asked.map(async ({ name, guid }) => [name, await errorOf(cli, guid)] as const)),
      );
      askedAt = clock.monotonic();
    }
    const steps = apply.steps.map((step) => {
      const isStarting = step.kind === 'service' && starting.some(({ name }) => name === step.name);
      const error = isStarting ? errors.get(step.name) : undefined;
      if (error === undefined || step.text?.includes(error)) return step;
      return { ...step, text: [step.text, `health check failing: ${error}`].filter(Boolean).join('; ') };
    });
    return { ...view, apply: { ...apply, steps } };
  };
}

/** Best effort: progress is still shown if the request fails. */
async function errorOf({ client, signal }: Cli, guid: string): Promise<string | undefined> {
  const why = await client
    .call('why', { params: { guid } }, { signal, deadlineMs: askDeadlineMs })
    .catch(() => undefined);
  const checks = why?.instances.flatMap(({ doing }) =>
    doing?.phase === 'checking' ? (doing.checks ?? []) : [],
  );
  return checks?.find(({ output }) => output !== undefined)?.output?.replaceAll(/\s+/g, ' ');
}
