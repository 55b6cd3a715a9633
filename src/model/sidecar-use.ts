/** Helpers that cover all of an instance's containers. Kept separate from the schemas, which the CLI does not load. */

export const sidecarsMax = 16;
/** Accepts most Compose service names. */
export const sidecarNamePattern = /^\w[\w.-]{0,62}$/;

/** An LRP, definition or task. `T` is the fields common to its main container and sidecars. */
export type WithSidecars<T> = T & { readonly sidecars?: readonly T[] | undefined };

/** The main container, then the sidecars. */
export const containersOf = <T>(work: WithSidecars<T>): readonly T[] => [work, ...(work.sidecars ?? [])];

export function withoutSidecars<T extends { readonly sidecars?: unknown }>(work: T): T {
  if (work.sidecars === undefined) return work;
  const { sidecars: _sidecars, ...alone } = work;
  return alone as T;
}

/** How long an instance may need to stop. Its containers stop one after the other. */
export const stopTimeMs = (work: WithSidecars<{ readonly stopGraceMs: number }> | undefined): number =>
  work === undefined ? 0 : containersOf(work).reduce((sum, { stopGraceMs }) => sum + stopGraceMs, 0);

/** Returns a name such as `web/0:proxy`, or the plain name if there is no sidecar. */
export const withSidecarName = (name: string, sidecar: string | undefined): string =>
  sidecar === undefined ? name : `${name}:${sidecar}`;
