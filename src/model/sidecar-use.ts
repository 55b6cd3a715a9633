/** The containers of an instance, taken together. Apart from the schemas, which the CLI does not load. */

export const sidecarsMax = 16;
/** Most names of Compose services fit. */
export const sidecarNamePattern = /^\w[\w.-]{0,62}$/;

/** An LRP, a definition or a task. `T`: what its main container and its sidecars both have. */
export type WithSidecars<T> = T & { readonly sidecars?: readonly T[] | undefined };

/** The main container, then the sidecars. */
export const containersOf = <T>(work: WithSidecars<T>): readonly T[] => [work, ...(work.sidecars ?? [])];

/** Only the main container. */
export function withoutSidecars<T extends { readonly sidecars?: unknown }>(work: T): T {
  if (work.sidecars === undefined) return work;
  const { sidecars: _sidecars, ...alone } = work;
  return alone as T;
}

/** How long an instance may need to stop. Its containers stop one after the other. */
export const stopTimeMs = (work: WithSidecars<{ readonly stopGraceMs: number }> | undefined): number =>
  work === undefined ? 0 : containersOf(work).reduce((sum, { stopGraceMs }) => sum + stopGraceMs, 0);

/** `web/0:proxy`. Without a sidecar it is the name as it is. */
export const withSidecarName = (name: string, sidecar: string | undefined): string =>
  sidecar === undefined ? name : `${name}:${sidecar}`;
