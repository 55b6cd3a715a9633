/** Reports the original Compose containers of a migrated application that are running again. */

import { type FoundProblem, problem } from '../../api/status/problem.ts';
import { wayText } from '../../base/core/advice.ts';
import { shellWord, someOf } from '../../base/core/text.ts';
import { isHandedBack } from '../../model/migration.ts';
import type { ClusterState } from '../../store/core/state.ts';

/** Returns at most one problem. Originals without data are ignored, since they keep running during a migration. */
export function originalProblemsOf(state: ClusterState, name: string): FoundProblem[] {
  const services = state.applications.get(name)?.value.services ?? [];
  const migration = state.migrations.get(name)?.value;
  const hasCopies = (service: string): boolean =>
    services.length > 0 &&
    migration !== undefined &&
    !isHandedBack(migration) &&
    migration.containers.some((one) => one.service === service && one.mounts.length > 0);

  for (const { value } of state.cells.values()) {
    const originals = value.runningOriginals?.filter(({ project }) => project === name) ?? [];
    const second = originals.filter(
      ({ isOnLiveData, isFrozen }) => isOnLiveData || (isFrozen && services.length > 0),
    );
    const found = second.length > 0 ? second : originals.filter(({ service }) => hasCopies(service));
    if (found.length === 0) continue;

    const containers = found.map(({ container }) => container);
    const who = `the original ${containers.length === 1 ? 'container' : 'containers'} ${someOf(containers, 3)}`;
    const run = (verb: string) =>
      `disable whatever runs Compose on ${value.cellId}, and run there: docker ${verb} ${containers.map(shellWord).join(' ')}`;
    const about = { subject: name, short: `${name} also runs under Compose` };
    if (second.length === 0) {
      const text = `${name} is running twice. Whatever ${who} on ${value.cellId} writes goes to the old data, and Skep does not see it`;
      return [problem('app.original', { ...about, text, hint: run('stop') })];
    }

    const outcome = second.every(({ isFrozen }) => isFrozen)
      ? 'Skep has frozen it'
      : 'Skep could not freeze it';
    const text = `${who} on ${value.cellId} opened the live data of ${name}. ${outcome}, and it must not resume or shut down gracefully`;
    const restarts = services.filter((one) => second.some(({ service }) => service === one.name));
    const first = { text: run('kill') };
    // A clean shutdown of the real database replaces the control file that the second one has written.
    const then = restarts.map(({ guid }) => ({
      text: 'then restart the service',
      command: ['restart', guid],
    }));
    const hint = [first, ...then].map(wayText).join('; ');
    return [problem('app.original', { ...about, text, hint, ways: [{ text: hint }] })];
  }
  return [];
}

export function originalProblems(state: ClusterState): FoundProblem[] {
  const projects = [...state.cells.values()].flatMap(({ value }) => value.runningOriginals ?? []);
  return [...new Set(projects.map(({ project }) => project))].flatMap((name) =>
    originalProblemsOf(state, name),
  );
}
