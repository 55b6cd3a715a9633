/** Formats sidecar descriptions and errors. */

import { SkepError } from '../../base/core/errors.ts';
import { plural } from '../../base/core/text.ts';

interface Work {
  readonly sidecars?: readonly { readonly name: string; readonly image: string }[] | undefined;
}

/** Lists sidecars with their images, such as `proxy (nginx:1.27), vpn (gluetun:3)`. */
export const sidecarsText = ({ sidecars = [] }: Work): string =>
  sidecars.map(({ name, image }) => `${name} (${image})`).join(', ');

/** Formats the image and sidecar names for lists, such as `app:7 +proxy +vpn`. */
export const imageWithSidecars = ({ image, sidecars = [] }: Work & { readonly image: string }): string =>
  [image, ...sidecars.map(({ name }) => `+${name}`)].join(' ');

/** Throws `ResourceNotFound` unless the workload has a sidecar with this name. */
export function requireSidecar(owner: string, { sidecars = [] }: Work, name: string): void {
  const names = sidecars.map((one) => one.name);
  if (names.includes(name)) return;
  throw new SkepError('ResourceNotFound', `${owner} has no sidecar ${JSON.stringify(name)}`, {
    field: 'sidecar',
    hint: names.length === 0 ? 'it only has a main container' : `available sidecars: ${names.join(', ')}`,
  });
}

/** @param name as the user typed it */
export const likeSidecar = (name: string, owner = 'its service'): SkepError =>
  new SkepError('InvalidRequest', `${name} is a sidecar, and a task cannot share the network of ${owner}`, {
    hint: `run the command inside the sidecar with 'skep exec ${name}', or create a schedule with --in ${name}`,
  });

/** Lists the instance's exited sidecars, other than those required to exit. Empty if there are none. */
export function endedSidecarsText({
  endedSidecars = [],
}: {
  readonly endedSidecars?: readonly string[] | undefined;
}): string {
  if (endedSidecars.length === 0) return '';
  const names = endedSidecars.join(', ');
  return `${endedSidecars.length === 1 ? `sidecar ${names} has` : `sidecars ${names} have`} exited with status 0`;
}

/**
 * Derives a sidecar's counts from its service's. `ended` is the number of instances in which it exited with status 0.
 */
export const sidecarCounts = (
  { wanted, ready, completed }: Readonly<Record<'wanted' | 'ready' | 'completed', number>>,
  ended: number,
) => ({
  wanted,
  ready: Math.max(0, ready - ended),
  completed: completed + ended,
  why: ended === 0 ? '' : `exited with status 0${wanted > 1 ? ` in ${plural(ended, 'instance')}` : ''}`,
});
