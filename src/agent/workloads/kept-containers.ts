/**
 * Retains crashed containers so their logs can be read. The newest for each index is kept, with its sidecars, until its
 * LRP is removed. The oldest are evicted when there are too many or the disk is full. Also retains the exited
 * containers whose files an instance still needs, and never evicts those.
 */
import type { LogEnd } from '../../api/cells/log-end.ts';
import { instanceName, type Millis } from '../../model/ids.ts';
import { withSidecarName } from '../../model/sidecar-use.ts';
import { type Container, containerKey } from '../core/container.ts';

/** The maximum number of retained containers across all indexes. */
export const keptMax = 256;

interface Kept {
  readonly container: Container;
  readonly endedAt: Millis;
  readonly end: LogEnd;
  /** Why it is retained. */
  readonly hasCrashed: boolean;
  hasFiles: boolean;
}

export interface KeptContainers {
  /** The currently retained containers. */
  readonly all: readonly Container[];
  /** Those whose files the instance's next container gets. */
  readonly withFiles: readonly Container[];
  /**
   * Retains a container, and returns the evicted ones, which the caller must remove.
   * @param end the cell's details about its exit
   */
  keep(
    container: Container,
    now: Millis,
    end?: LogEnd,
    why?: Pick<Kept, 'hasCrashed' | 'hasFiles'>,
  ): Container[];
  /** Returns the container for removal, unless it crashed and is still wanted for its log. */
  releaseFiles(containerId: string, mustGo: boolean): Container[];
  /** Returns the recorded details of a container's exit. */
  endOf(containerId: string): LogEnd;
  has(containerId: string): boolean;
  /** Stops retaining a container that is running again or is gone. */
  release(containerId: string): void;
  /** Finds the container by index, or by the instance guid that it had. */
  find(
    query: { readonly instanceGuid: string } | { readonly guid: string; readonly index: number },
    sidecar?: string,
  ): Container | undefined;
  /**
   * Applies a server's response, and returns the containers to remove.
   * @param asked the containers in the request
   * @param wanted instance GUIDs of those whose LRP exists
   */
  heard(asked: readonly Container[], wanted: readonly string[]): Container[];
  /** Evicts the oldest containers and returns them for removal. */
  giveUp(count: number): Container[];
}

export function keptContainers(): KeptContainers {
  const kept = new Map<string, Kept>();
  const indexOf = ({ identity: { guid, index } }: Container): string => instanceName(guid, index);
  const nameOf = (container: Container): string =>
    withSidecarName(indexOf(container), container.identity.sidecar);

  function drop(entries: readonly Kept[]): Container[] {
    for (const { container } of entries) kept.delete(nameOf(container));
    return entries.map(({ container }) => container);
  }

  function giveUp(count: number): Container[] {
    const all = [...kept.values()].filter(({ hasFiles }) => !hasFiles).sort((a, b) => a.endedAt - b.endedAt);
    const oldest = new Set(all.slice(0, count).map(({ container }) => indexOf(container)));
    return drop(all.filter(({ container }) => oldest.has(indexOf(container))));
  }

  return {
    get all() {
      return [...kept.values()].map(({ container }) => container);
    },
    get withFiles() {
      return [...kept.values()].flatMap(({ container, hasFiles }) => (hasFiles ? container : []));
    },
    releaseFiles(containerId, mustGo) {
      const entries = [...kept.values()].filter(({ container }) => container.id === containerId);
      for (const entry of entries) entry.hasFiles = false;
      return drop(entries.filter(({ hasCrashed }) => mustGo || !hasCrashed));
    },
    keep(container, now, end = {}, why = { hasCrashed: true, hasFiles: false }) {
      const name = nameOf(container);
      const endedAt = container.finishedAt ?? now;
      const others = [...kept.values()].filter(
        ({ container: one, hasFiles }) =>
          one.id !== container.id &&
          indexOf(one) === indexOf(container) &&
          // A later instance may have ended before it started all of its containers.
          (nameOf(one) === name ||
            (!hasFiles && !why.hasFiles && one.identity.instanceGuid !== container.identity.instanceGuid)),
      );
      if (others.some((one) => one.endedAt > endedAt)) return [container];
      const replaced = drop(others);
      kept.set(name, { container, endedAt, end, ...why });
      return [...replaced, ...giveUp(Math.max(0, kept.size - keptMax))];
    },
    endOf: (containerId) =>
      [...kept.values()].find(({ container }) => container.id === containerId)?.end ?? {},
    has: (containerId) => [...kept.values()].some(({ container }) => container.id === containerId),
    release(containerId) {
      for (const [name, { container }] of kept) if (container.id === containerId) kept.delete(name);
    },
    find(query, sidecar) {
      if ('guid' in query)
        return kept.get(withSidecarName(instanceName(query.guid, query.index), sidecar))?.container;
      return [...kept.values()].find(
        ({ container }) => containerKey(container.identity) === containerKey({ ...query, sidecar }),
      )?.container;
    },
    heard(asked, wanted) {
      const gone = asked.filter(
        (container) =>
          kept.get(nameOf(container))?.container.id === container.id &&
          !wanted.includes(container.identity.instanceGuid),
      );
      for (const container of gone) kept.delete(nameOf(container));
      return gone;
    },
    giveUp,
  };
}
