/**
 * Finds the kills for memory that the engine has missed. Docker 20.10 hears of a kill and of the end of the container by
 * two ways, and drops the kill if the end comes first. The kernel logs each kill with the control group of its victim,
 * and the name of that group has the container's id.
 */

import { outputOfFailure, runShortProgram } from '../../base/short-program.ts';
import { killedStatus } from '../../model/exit-status.ts';
import type { Container } from '../runtime.ts';

/** On a busy host, the engine notes the end long after the kill. */
const lookBackMs = 60_000;
const deadlineMs = 5_000;
const rememberedMax = 1_000;

/** The kernel's lines about kills for memory since that time. Never rejects. */
type ReadKills = (since: number) => Promise<string>;

export class MemoryKills {
  readonly #read: ReadKills;
  /** By container. The log is read once, so that all who ask get the same answer. */
  readonly #answers = new Map<string, Promise<boolean>>();

  constructor(read: ReadKills = readJournal) {
    this.#read = read;
  }

  /** Skep stops this container. That often exits with SIGKILL too, and needs no look into the log. */
  stopping(id: string): void {
    if (!this.#answers.has(id)) this.#remember(id, Promise.resolve(false));
  }

  /** The container, with `oomKilled` also when only the kernel knows it. */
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

/** `oom-kill:constraint=CONSTRAINT_MEMCG,…,task_memcg=/system.slice/docker-ID.scope,task=sh,pid=812,uid=0` */
const names = (log: string, id: string): boolean =>
  [...log.matchAll(/^oom-kill:.*?,task_memcg=([^,]*),/gm)].some(([, group]) => group?.includes(id));

/** The agent's service may not read /dev/kmsg. A host without journald gives no lines, and the engine's word stands. */
async function readJournal(since: number): Promise<string> {
  const from = `--since=@${Math.floor(since / 1_000)}`;
  const words = ['--dmesg', '--quiet', '--output=cat', from, '--grep=^oom-kill:'];
  return (await runShortProgram('journalctl', words, { deadlineMs }).catch(outputOfFailure)).stdout;
}
