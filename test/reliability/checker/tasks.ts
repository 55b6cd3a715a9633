/** Checks that each task runs at most once, using both engine events and the tasks' own reports. */
import type { EngineEvent } from './evidence.ts';

/** @param marks how many times each task reported running */
export function repeatedTasks(events: readonly EngineEvent[], marks: ReadonlyMap<string, number>): string[] {
  const started = Map.groupBy(
    events.filter(({ kind, action }) => kind === 'task' && action === 'start'),
    ({ guid }) => guid,
  );
  const twice = [...started].flatMap(([guid, starts]) =>
    starts.length > 1
      ? [`task ${guid} was started ${starts.length} times: ${starts.map(({ host }) => host)}`]
      : [],
  );
  const said = [...marks].flatMap(([guid, times]) => (times > 1 ? [`task ${guid} ran ${times} times`] : []));
  return [...twice, ...said];
}
