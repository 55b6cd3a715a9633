/** Selects which of an instance's containers to read logs from. */
import type { ActualLrp } from '../model/actual-lrp.ts';
import type { LogReader } from './log-source.ts';

/** A sidecar name, '' for only the main container, or undefined for all containers. */
export type ContainerChoice = string | undefined;

/** Returns a function that lists an instance's selected sidecars, cached per definition. */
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
    // On failure, continue with the main container's log and retry for the next instance.
    return await names.catch(() => {
      known.delete(key);
      return choice === undefined ? [] : [choice];
    });
  };
}
