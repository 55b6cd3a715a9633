/**
 * Keeps crashed containers, so that people can read their logs. Of each index the newest one stays, with its sidecars,
 * until its LRP is removed. When there are too many, or the disk is full, the oldest go first.
 */
import type { LogEnd } from '../../api/cells/log-end.ts';
import { instanceName, type Millis } from '../../model/ids.ts';
import { withSidecarName } from '../../model/sidecar-use.ts';
import { type Container, containerKey } from '../core/container.ts';

/** For all indexes together. */
export const keptMax = 256;
/** Servers of older releases do not say which LRPs exist. Then a container goes after this time. */
const unheardMs = 24 * 3_600_000;

interface Kept {
  readonly container: Container;
  readonly endedAt: Millis;
  readonly end: LogEnd;
  /** When a server last said that its LRP exists. */
  heardAt: Millis;
}

export interface KeptContainers {
  /** Those that are kept now. */
  readonly all: readonly Container[];
  /**
   * Keeps a container. Returns those that must be removed for it.
   * @param end what the cell knows about its end
   */
  keep(container: Container, now: Millis, end?: LogEnd): Container[];
  /** What the cell knew about the end of a container. */
  endOf(containerId: string): LogEnd;
  has(containerId: string): boolean;
  /** Stops keeping a container, because it runs again. */
  release(containerId: string): void;
  /** Finds the container by index, or by the instance guid that it had. */
  find(
    query: { readonly instanceGuid: string } | { readonly guid: string; readonly index: number },
    sidecar?: string,
  ): Container | undefined;
  /**
   * Takes in what a server said, and returns the containers that must be removed.
   *
   * @param asked the containers that the question was about
   *
   * @param wanted instance guids of those whose LRP exists. Undefined: the server is too old to say
   */
  heard(asked: readonly Container[], wanted: readonly string[] | undefined, now: Millis): Container[];
  /** Gives up the oldest. Returns them, because they must be removed. */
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
    const all = [...kept.values()].sort((a, b) => a.endedAt - b.endedAt);
    const oldest = new Set(all.slice(0, count).map(({ container }) => indexOf(container)));
    return drop(all.filter(({ container }) => oldest.has(indexOf(container))));
  }

  return {
    get all() {
      return [...kept.values()].map(({ container }) => container);
    },
    keep(container, now, end = {}) {
      const name = nameOf(container);
      const endedAt = container.finishedAt ?? now;
      const others = [...kept.values()].filter(
        ({ container: one }) =>
          one.id !== container.id &&
          indexOf(one) === indexOf(container) &&
          (nameOf(one) === name || one.identity.instanceGuid !== container.identity.instanceGuid),
      );
      if (others.some((one) => one.endedAt > endedAt)) return [container];
      const replaced = drop(others);
      kept.set(name, { container, endedAt, end, heardAt: now });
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
    heard(asked, wanted, now) {
      const names = wanted && new Set(wanted);
      return asked.filter((container) => {
        const entry = kept.get(nameOf(container));
        if (entry?.container.id !== container.id) return false;
        const isWanted = names?.has(container.identity.instanceGuid) ?? now - entry.heardAt < unheardMs;
        if (!isWanted) kept.delete(nameOf(container));
        else if (names !== undefined) entry.heardAt = now;
        return !isWanted;
      });
    },
    giveUp,
  };
}
