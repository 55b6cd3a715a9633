/** Which containers of an instance a log is about. */
import type { ActualLrp } from '../model/actual-lrp.ts';
import type { LogReader } from './log-source.ts';

/** The name of a sidecar. '': only the main container. Undefined: all containers. */
export type ContainerChoice = string | undefined;

/** Returns the function that names the chosen sidecars of an instance. It asks once for each definition. */
export function sidecarNames(
  reader: LogReader,
  choice: ContainerChoice,
): (instance: ActualLrp) => Promise<string[]> {
  const known = new Map<string, Promise<string[]>>();
  async function ask({ guid, definition = 1 }: ActualLrp): Promise<string[]> {
    const how = { signal: reader.signal };
    const { desired } = await reader.client.call('getLrp', { params: { guid } }, how);
    const defined =
      desired.generation === definition
        ? desired
        : (await reader.client.call('listDefinitions', { params: { guid } }, how)).definitions.find(
            ({ number }) => number === definition,
          );
    return (defined?.sidecars ?? []).flatMap(({ name }) => ((choice ?? name) === name ? name : []));
  }
  return async (instance) => {
    if (choice === '') return [];
    const key = `${instance.guid} ${instance.definition}`;
    const names = known.get(key) ?? ask(instance);
    known.set(key, names);
    // The next instance asks again, and the log of the main container goes on without this answer.
    return await names.catch(() => {
      known.delete(key);
      return choice === undefined ? [] : [choice];
    });
  };
}
