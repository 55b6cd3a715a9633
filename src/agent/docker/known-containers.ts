/**
 * Caches inspect results for running containers, so listing 50 containers takes one request instead of 51. A result
 * stays valid while the container's list entry and main process are unchanged.
 */
import { readFileSync } from 'node:fs';
import type Docker from 'dockerode';
import type { Container } from '../runtime.ts';

/** A container's list entry. */
export type Listed = Pick<Docker.ContainerInfo, 'Id' | 'State' | 'NetworkSettings'>;

interface Answer {
  readonly container: Container;
  readonly listed: string;
  /** The main process's start time. */
  readonly process: string;
}

export class KnownContainers {
  readonly #read: (path: string) => string;
  readonly #answers = new Map<string, Answer>();

  /** @param read reads a file in /proc */
  constructor(read = (path: string): string => readFileSync(path, 'utf8')) {
    this.#read = read;
  }

  /** Returns the cached container, or undefined if it must be inspected. */
  recall(listed: Listed): Container | undefined {
    const answer = this.#answers.get(listed.Id);
    if (answer === undefined || answer.listed !== shownIn(listed)) return undefined;
    return this.#processOf(answer.container) === answer.process ? answer.container : undefined;
  }

  /** @param listed the list entry from before the inspect, so the next list reveals any later change */
  learn(listed: Listed, container: Container): void {
    const isSteady = listed.State === 'running' && container.state === 'running' && !container.isPaused;
    const process = isSteady && this.#isHere(container) ? this.#processOf(container) : undefined;
    if (process === undefined) this.forget(listed.Id);
    else this.#answers.set(listed.Id, { container, listed: shownIn(listed), process });
  }

  /** Evicts containers that no longer exist. */
  keepOnly(listed: readonly Listed[]): void {
    const ids = new Set(listed.map(({ Id }) => Id));
    for (const id of this.#answers.keys()) if (!ids.has(id)) this.#answers.delete(id);
  }

  forget(id: string): void {
    this.#answers.delete(id);
  }

  /** With a remote engine, the PID refers to an unrelated local process. */
  #isHere({ id, pid }: Container): boolean {
    try {
      return this.#read(`/proc/${pid}/cgroup`).includes(id);
    } catch {
      return false;
    }
  }

  /** Returns the main process's start time, which guards against PID reuse, or undefined if it has exited. */
  #processOf({ pid }: Container): string | undefined {
    try {
      const stat = this.#read(`/proc/${pid}/stat`);
      // Skip the command name, which may contain any character.
      const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
      return fields[0] === 'Z' ? undefined : fields[19];
    } catch {
      return undefined;
    }
  }
}

const shownIn = ({ State, NetworkSettings }: Listed): string => JSON.stringify([State, NetworkSettings]);
