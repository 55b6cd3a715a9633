/**
 * Detects OOM kills that the engine missed. Docker 20.10 receives the OOM and exit events separately, and drops the OOM
 * event if the exit comes first. The kernel logs each kill with the victim's cgroup, whose name contains the container
 * ID.
 */

import { outputOfFailure, runShortProgram } from '../../base/short-program.ts';
import { killedStatus } from '../../model/exit-status.ts';
import type { Container } from '../runtime.ts';

/** On a busy host, the engine records the exit long after the kill. */
const lookBackMs = 60_000;
const deadlineMs = 5_000;
const rememberedMax = 1_000;

/** Returns the kernel's OOM kill lines since the given time. Never rejects. */
type ReadKills = (since: number) => Promise<string>;

export class MemoryKills {
  readonly #read: ReadKills;
  /** Keyed by container. The log is read once, so all callers get the same result. */
  readonly #answers = new Map<string, Promise<boolean>>();

  constructor(read: ReadKills = readJournal) {
    this.#read = read;
  }

  /** Records that Skep is stopping the container. That often ends in SIGKILL too, so skip the log lookup. */
  stopping(id: string): void {
    if (!this.#answers.has(id)) this.#remember(id, Promise.resolve(false));
  }

  /** Returns the container with `oomKilled` set even if only the kernel logged the kill. */
  async completed(container: Container): Promise<Container> {
    const { id, exitCode, oomKilled, finishedAt } = container;
    if (exitCode !== killedStatus || oomKilled || finishedAt === undefined) return container;
    const answer = this.#answers.get(id) ?? this.#read(finishedAt - lookBackMs).then((log) => names(log, id));
    this.#remember(id, answer);
    return { ...container, oomKilled: await answer };
  }

  #remember(id: string, answer: Promise<boolean>): void {
    this.#answers.set(id, answer);
    const [oldest] = this.#answers.keys();
    if (this.#answers.size > rememberedMax && oldest !== undefined) this.#answers.delete(oldest);
  }
}

/**
 * Matches kernel log lines such as
 * `oom-kill:constraint=CONSTRAINT_MEMCG,…,task_memcg=/system.slice/docker-ID.scope,task=sh,pid=812,uid=0`.
 */
const names = (log: string, id: string): boolean =>
  [...log.matchAll(/^oom-kill:.*?,task_memcg=([^,]*),/gm)].some(([, group]) => group?.includes(id));

/**
 * The agent's service is not allowed to read /dev/kmsg. Without journald this returns nothing, and the engine's report
 * is used.
 */
async function readJournal(since: number): Promise<string> {
  const from = `--since=@${Math.floor(since / 1_000)}`;
  const words = ['--dmesg', '--quiet', '--output=cat', from, '--grep=^oom-kill:'];
  return (await runShortProgram('journalctl', words, { deadlineMs }).catch(outputOfFailure)).stdout;
}
