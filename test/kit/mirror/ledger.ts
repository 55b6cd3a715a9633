/** Clients that write to PostgreSQL through every host at once, and remember each row that it confirmed or showed. */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { shellWord } from '../../../src/base/core/text.ts';
import type { Rig } from '../rig.ts';
import { eventually } from '../wait.ts';

export const ledgerPassword = 'ledger-secret';

const schema = `create table if not exists ledger (
  id uuid primary key default gen_random_uuid(), at bigint default extract(epoch from now()) * 1000);
  create index if not exists newest on ledger (at)`;

export class Ledger {
  readonly #rig: Rig;
  readonly #hosts: readonly string[];
  readonly #forgotten = new Set<string>();

  /** @param hosts each of them may lead to the database on port 5432 */
  constructor(rig: Rig, hosts: readonly string[]) {
    this.#rig = rig;
    this.#hosts = hosts;
  }

  sql(text: string): Promise<string> {
    const hosts = this.#hosts.map((host) => this.#rig.addressOf(host)).join();
    const server = `host=${hosts} user=postgres password=${ledgerPassword} connect_timeout=5 target_session_attrs=read-write`;
    return eventually('PostgreSQL responds', async () => {
      await sleep(300);
      return (
        await this.#rig.must('client', `timeout 60 psql -XqAt '${server}' -c ${shellWord(text)}`)
      ).trim();
    });
  }

  async start(): Promise<void> {
    await this.sql(schema);
    await this.#rig.run(['put', 'client', `${import.meta.dirname}/client.sh`, '/root/ledger.sh']);

    for (const host of this.#hosts) {
      for (const [kind, timeoutMs] of [
        ['write', '3000'],
        ['write', '60000'],
        ['read', '3000'],
      ] as const) {
        const command = ['sh', '/root/ledger.sh', this.#rig.addressOf(host), kind, timeoutMs];
        await this.#rig.run(['spawn', 'client', `ledger-${host}-${kind}-${timeoutMs}`, ...command]);
      }
    }
    await this.nextCommit();
  }

  /** Resolves once a transaction that began after this call has been confirmed. */
  async nextCommit(): Promise<void> {
    const since = Date.now();
    await eventually('a commit is confirmed', async () => {
      await sleep(100);
      if (!this.#rows(-2_000).some(({ at }) => at > since)) throw new Error('none yet');
    });
  }

  async audit(since = 0): Promise<{ confirmed: number; missing: number }> {
    const confirmed = new Set(this.#rows().flatMap(({ id, at }) => (at >= since ? id : []))).size;
    return { confirmed, missing: (await this.missingRows(since)).length };
  }

  async missingRows(since = 0): Promise<string[]> {
    const confirmed = new Set(this.#rows().flatMap(({ id, at }) => (at >= since ? id : [])));
    const stored = new Set((await this.sql(`select id from ledger where at >= ${since}`)).split('\n'));
    return [...confirmed].filter((id) => !stored.has(id) && !this.#forgotten.has(id));
  }

  /** For rows that the test has deliberately left behind in another copy. */
  forget(ids: readonly string[]): void {
    for (const id of ids) this.#forgotten.add(id);
  }

  #rows(offset = 0): { id: string; at: number }[] {
    const text = readFileSync(`${this.#rig.rootOf('client')}/root/ledger`)
      .subarray(offset)
      .toString();
    return [...text.matchAll(/([\da-f-]{36})\|(\d{13})/g)].map(([, id = '', at]) => ({ id, at: Number(at) }));
  }
}
