/** Clients that insert numbered rows into PostgreSQL on both hosts, and note each row that it acknowledges. */
import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { eventually, run } from '../../kit/e2e-cluster.ts';
import type { SmallVms, VmName } from '../../kit/small-vms.ts';

const env = { ...process.env, PGUSER: 'nobody', PGDATABASE: 'postgres', PGCONNECT_TIMEOUT: '300' };

export class Ledger {
  readonly acknowledged: number[] = [];
  /** The wait between two rows. Without one, a fault meets a commit on its way. */
  pauseMs = 250;
  readonly #vms: SmallVms;
  readonly #port: number;
  readonly #clients = new Map<VmName, ChildProcess>();
  #lastRow = 0;

  constructor(vms: SmallVms, minor: number) {
    this.#vms = vms;
    this.#port = 5432 + minor;
  }

  /** Starts a client for that host, unless one runs. The client of an old home stays, so its rows count too. */
  writeTo(host: VmName): void {
    if (this.#clients.has(host)) return;
    const psql = spawn('psql', this.#psqlArguments(host), { env, stdio: ['pipe', 'pipe', 'ignore'] });
    this.#clients.set(host, psql);
    psql.on('close', () => this.#clients.delete(host));
    psql.stdin.on('error', () => undefined);
    const insert = (): void => {
      this.#lastRow += 1;
      psql.stdin.write(`insert into ledger values (${this.#lastRow}) returning n;\n`);
    };
    createInterface(psql.stdout).on('line', (row) => {
      this.acknowledged.push(Number(row));
      setTimeout(insert, this.pauseMs);
    });
    if (this.acknowledged.length === 0) psql.stdin.write('create table if not exists ledger (n bigint);\n');
    insert();
  }

  /** A host without power closes no connection. */
  stopWritingTo(host: VmName): void {
    this.#clients.get(host)?.kill('SIGKILL');
  }

  /** The acknowledged rows that this host lacks. */
  async missingOn(host: VmName): Promise<number[]> {
    const wanted = [...this.acknowledged];
    // A host without free memory can take minutes to start a process for a new client.
    const stored = await eventually(`the ledger of ${host}`, 300_000, () => this.#readRows(host));
    return wanted.filter((row) => !stored.has(row));
  }

  async #readRows(host: VmName): Promise<Set<number>> {
    const words = [...this.#psqlArguments(host), '-c', 'select n from ledger'];
    const { code, stdout, stderr } = await run('psql', words, { env, deadlineMs: 300_000 });
    if (code !== 0) throw new Error(`psql ended with ${code}: ${stderr}`);
    return new Set(stdout.split('\n').map(Number));
  }

  #psqlArguments(host: VmName): string[] {
    return ['-XqAt', '-v', 'ON_ERROR_STOP=1', '-h', this.#vms.address('outer', host), '-p', `${this.#port}`];
  }
}
