/** Clients that send requests to each host in turn, on a new connection each time and without retries. */
import { get } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../../kit/wait.ts';
import { rig } from './hosts.ts';

/** Only `orders` needs the database. `stays` is a site that remains with the old proxy. */
const sites = {
  web: { host: 'shop.test', port: 80, everyMs: 100 },
  orders: { host: 'shop.test', port: 80, everyMs: 400 },
  probe: { host: 'probe.test', port: 80, everyMs: 200 },
  stays: { host: 'other.test', port: 80, everyMs: 200 },
  port: { host: 'any.test', port: 9100, everyMs: 200 },
};
type Site = keyof typeof sites;

interface Visit {
  readonly site: Site;
  readonly at: number;
  readonly fault: string | undefined;
}

const names = Object.keys(sites) as Site[];

export class Clients {
  /** The order numbers that the shop has confirmed. */
  readonly orders: number[] = [];
  /** Failed requests to sites that should have had none. */
  readonly faults: string[] = [];
  readonly #rows: string[] = [];
  #visits: Visit[] = [];
  readonly #open = new Set<Promise<unknown>>();
  #isOver = false;
  readonly #loops = names.map((site) => this.#visit(site));

  /** Requests run concurrently, so one that hangs does not delay the others. */
  async #visit(site: Site): Promise<void> {
    for (let id = Date.now() % 1e9; !this.#isOver; id++) {
      const asking: Promise<unknown> = this.#ask(site, id).then(() => this.#open.delete(asking));
      this.#open.add(asking);
      await sleep(sites[site].everyMs);
    }
  }

  async #ask(site: Site, id: number): Promise<void> {
    const { host, port } = sites[site];
    const path = site === 'orders' ? `/cgi-bin/order?${id}` : '/';
    const to = { host: rig.addressOf(`h${1 + (id % 3)}`), port, path, headers: { host }, agent: false };
    const at = Date.now();
    const fault = await new Promise<string | undefined>((resolve) => {
      get({ ...to, signal: AbortSignal.timeout(15_000) }, (answer) => {
        answer.resume().on('error', () => undefined);
        answer.on('close', () =>
          resolve(answer.statusCode === 200 && answer.complete ? undefined : `${answer.statusCode}`),
        );
      }).on('error', (error) => resolve(error.message));
    });
    this.#visits.push({ site, at, fault: fault && `${to.host}: ${fault}` });
    if (site === 'orders' && fault === undefined) this.orders.push(id);
  }

  /** Waits until all sites respond on every host, and adds a row to the results table. */
  async report(step: string, ...mayFail: readonly Site[]): Promise<void> {
    const since = Date.now();
    const of = (site: Site): Visit[] =>
      this.#visits.filter((one) => one.site === site).sort((a, b) => a.at - b.at);
    await eventually(`all sites answer after ${step}`, async () => {
      for (const site of names) {
        const last = of(site).slice(-9);
        const bad = last.find(({ fault, at }) => fault !== undefined || at < since);
        if (bad !== undefined || last.length < 9) throw new Error(`${site}: ${bad?.fault}`);
      }
    });
    await Promise.all(this.#open);
    const cells = names.map((site) => {
      const failed = of(site).filter(({ fault }) => fault !== undefined);
      if (!mayFail.includes(site))
        this.faults.push(...failed.map(({ fault }) => `${step}: ${site}: ${fault}`));
      const back = of(site).find(({ at }) => at > (failed.at(-1)?.at ?? Infinity));
      const away = back && `, away ${((back.at - (failed[0]?.at ?? 0)) / 1_000).toFixed(1)} s`;
      return `${failed.length} of ${of(site).length}${away ?? ''}`;
    });
    this.#visits = [];
    this.#rows.push(`| ${step} | ${cells.join(' | ')} |`);
    process.stdout.write(`${this.#rows.at(-1)}\n\n`);
  }

  table(): string {
    return [
      `| failed requests | ${names.join(' | ')} |`,
      `|---${'|---'.repeat(names.length)}|`,
      ...this.#rows.slice(1),
    ].join('\n');
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#loops);
    await Promise.all(this.#open);
  }
}
