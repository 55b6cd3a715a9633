/**
 * Continuously writes numbered rows with the database's own client. Acknowledged rows are tracked here, outside the
 * hosts.
 */
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { run } from '../../kit/e2e-cluster.ts';
import { eventually } from '../../kit/wait.ts';
import type { EngineEvent } from '../checker/evidence.ts';
import type { Engines } from './engines.ts';
import { rootOf } from './rig.ts';

export interface Dialect {
  /** A client that reads SQL, prints bare values unbuffered, and exits on the first error. */
  readonly client: readonly string[];
  readonly schema: string;
  /** The database's integrity check, and its expected output. */
  readonly check: { readonly sql: string; readonly sound: RegExp };
}

export interface Entry {
  readonly id: number;
  readonly sentAt: number;
  readonly acknowledgedAt: number;
}

export interface Audit {
  readonly present: ReadonlySet<number>;
  /** Acknowledged rows that are missing. Later audits ignore them. */
  readonly missing: readonly Entry[];
}

const everyMs = 40;
/** Longer than the longest pause of a container. */
const patienceMs = 20_000;

export class Ledger {
  acknowledged = 0;
  readonly #expected = new Map<number, Entry>();
  readonly #engines: Engines;
  readonly #guid: string;
  readonly #dialect: Dialect;
  readonly #end = new AbortController();
  #writing: Promise<void> | undefined;
  #sent = 0;
  #complaint = '';

  /** @param guid the LRP in whose newest container the client runs */
  constructor(engines: Engines, guid: string, dialect: Dialect) {
    this.#engines = engines;
    this.#guid = guid;
    this.#dialect = dialect;
  }

  /** The table is created only here, so a database that later starts empty rejects all rows. */
  async start(): Promise<void> {
    await eventually('the ledger has its table', () => this.ask(this.#dialect.schema));
    this.#writing = (async () => {
      while (!this.#end.signal.aborted) await this.#session().then(() => sleep(300));
    })();
    await this.grows();
  }

  async stop(): Promise<void> {
    this.#end.abort();
    await this.#writing;
  }

  /** Waits until the database has acknowledged `rows` more rows. */
  async grows(rows = 20): Promise<void> {
    const wanted = this.acknowledged + rows;
    await eventually('the database takes rows', async () => {
      if (this.acknowledged < wanted) throw new Error(this.#complaint.slice(-500));
    });
  }

  /** Throws if the database's integrity check fails. */
  async audit(): Promise<Audit> {
    await this.grows();
    const expected = [...this.#expected.values()];
    const { sql, sound } = this.#dialect.check;
    const ids = await this.ask('SELECT id FROM ledger;');
    const found = await this.ask(sql);
    if (!sound.test(found.trim())) throw new Error(`the check of the database says: ${found.slice(0, 500)}`);
    const present = new Set(ids.trim().split('\n').map(Number));
    const missing = expected.filter(({ id }) => !present.has(id));
    for (const { id } of missing) this.#expected.delete(id);
    return { present, missing };
  }

  async ask(sql: string): Promise<string> {
    const words = this.#words(this.#container());
    const { code, stdout, stderr } = await eventually('the container is not paused', async () => {
      const result = await run('docker', words, { input: `${sql}\n`, deadlineMs: 60_000 });
      // A standby refresh can pause the container at any time.
      if (result.code !== 0 && /paused/.test(result.stdout + result.stderr)) throw new Error(result.stderr);
      return result;
    });
    if (code !== 0) throw new Error(`${sql}: ${stderr.slice(-500)}`);
    return stdout;
  }

  #container(): EngineEvent | undefined {
    return this.#engines.events.findLast(({ guid, action }) => guid === this.#guid && action === 'start');
  }

  #words(container: EngineEvent | undefined): string[] {
    const socket = `unix://${rootOf(container?.host ?? '') ?? '/off'}/run/docker.sock`;
    return ['-H', socket, 'exec', '-i', container?.containerId ?? '', ...this.#dialect.client];
  }

  /** Runs one client until it fails or a newer container starts. */
  async #session(): Promise<void> {
    const container = this.#container();
    const child = spawn('docker', this.#words(container));
    const complain = (what: unknown): void => {
      this.#complaint = String(what);
    };
    child.stderr.on('data', complain);
    child.stdin.on('error', complain);
    const answers = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
    const late = setTimeout(() => child.kill('SIGKILL'), patienceMs);
    while (!this.#end.signal.aborted && container === this.#container()) {
      const id = ++this.#sent;
      const sentAt = Date.now();
      const note = randomBytes(100).toString('hex');
      child.stdin.write(
        `INSERT INTO ledger VALUES (${id}, '${note}'); SELECT id FROM ledger WHERE id = ${id};\n`,
      );
      if ((await answers.next()).value !== String(id)) break;
      this.#expected.set(id, { id, sentAt, acknowledgedAt: Date.now() });
      this.acknowledged += 1;
      late.refresh();
      await sleep(everyMs);
    }
    clearTimeout(late);
    child.kill('SIGKILL');
  }
}
