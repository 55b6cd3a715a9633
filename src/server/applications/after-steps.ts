/** Updates an application's record as its deployment steps finish. */
import type { Application, RevisionFacts, Step } from '../../model/application-record.ts';

export const isOver = ({ state }: Step): boolean => state !== 'waiting' && state !== 'going';

/** The reason for the first failed step, if any. */
export function failureOf(steps: readonly Step[]): string | undefined {
  const failed = steps.find(({ state }) => state === 'failed');
  return failed && `${failed.kind === 'route' ? 'route ' : ''}${failed.name}: ${failed.text}`;
}

/**
 * A `keep` step may inherit the watch period of an earlier update. If it fails, marks the revisions that deployed that
 * version as failed.
 */
export function afterReturns(application: Application, returned: readonly Step[]): Application {
  const [newest, ...older] = application.history;
  const judged = older.map((facts): RevisionFacts => {
    const isIts = ({ name, action, definition }: Step) =>
      action === 'keep' &&
      facts.ran?.definitions.some((one) => one.service === name && one.number === definition);
    const text = failureOf(returned.filter(isIts));
    return text === undefined ? facts : { ...facts, outcome: 'failed', text };
  });
  return { ...application, history: [newest, ...judged] };
}

/** Drops removed services and routes from the record, and ends the deployment once every step has finished. */
export function afterSteps(application: Application, steps: readonly Step[], now: number): Application {
  const isRemoved = (kind: Step['kind'], name: string): boolean =>
    steps.some(
      (one) => one.kind === kind && one.name === name && one.action === 'remove' && one.state === 'done',
    );
  const next: Application = {
    ...application,
    services: application.services.filter(({ name }) => !isRemoved('service', name)),
    routes: application.routes.filter((name) => !isRemoved('route', name)),
    apply: { ...application.apply, steps: [...steps] },
  };
  if (!steps.every(isOver)) return next;
  const apply = { ...next.apply, endedAt: now };
  if (apply.kind === 'down') return { ...next, apply };
  const [newest, ...older] = application.history;
  const text = failureOf(steps);
  const definitions = steps.flatMap(({ name, state, definition }) =>
    state === 'done' && definition !== undefined ? [{ service: name, number: definition }] : [],
  );
  return {
    ...next,
    apply,
    history: [
      { ...newest, outcome: text === undefined ? 'done' : 'failed', text, ran: { at: now, definitions } },
      ...older,
    ],
  };
}
