/** Instance names and the instance limit. Kept out of ids.ts, which loads the schema library. */

/** Maximum instances per LRP. Anything higher is almost certainly a typo. */
export const maxInstances = 100_000;

/** The name of one instance: `web/2`. */
export function instanceName(guid: string, index: number): string {
  return `${guid}/${index}`;
}
