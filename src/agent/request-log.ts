/** Adds the request ID to a cell's log lines about the LRPs and tasks that the request changed. */
import type { Assignments } from '../api/cells/cell-protocol.ts';
import type { Clock } from '../base/clock.ts';
import type { Log, LogFields } from '../base/log.ts';
import { requestTrailMs } from '../model/event.ts';

export class RequestLog {
  readonly log: Log;
  readonly #clock: Pick<Clock, 'monotonic'>;
  /** Recent request IDs, keyed by workload kind and name. */
  readonly #known = new Map<string, { readonly id: string; readonly until: number }>();

  constructor(log: Log, clock: Pick<Clock, 'monotonic'>) {
    this.#clock = clock;
    this.log = this.#wrapped(log);
  }

  /** Every server sends the same ids, and each is logged once. */
  take({ requests = [], lrps, tasks }: Pick<Assignments, 'requests' | 'lrps' | 'tasks'>): void {
    if (requests.length + this.#known.size === 0) return;
    const now = this.#clock.monotonic();
    // Workloads left in this set have since changed without a request, so their IDs are dropped.
    const others = new Set([
      ...lrps.map(({ actual }) => `lrp ${actual.guid}`),
      ...tasks.map(({ guid }) => `task ${guid}`),
    ]);
    for (const { kind, name, id } of requests) {
      const key = `${kind} ${name}`;
      others.delete(key);
      if (this.#known.get(key)?.id === id) continue;
      this.#known.set(key, { id, until: now + requestTrailMs });
      this.log.info('cell.assigned', { [kind]: name });
    }
    for (const [key, { until }] of this.#known) if (until <= now || others.has(key)) this.#known.delete(key);
  }

  #idOf({ task, lrp, instance, unit }: LogFields): string | undefined {
    const name = task ?? lrp ?? instance ?? unit;
    if (typeof name !== 'string') return undefined;
    const isLrp = lrp !== undefined || name.includes('/');
    const known = this.#known.get(`${isLrp ? 'lrp' : 'task'} ${name.split('/')[0]}`);
    return known !== undefined && known.until > this.#clock.monotonic() ? known.id : undefined;
  }

  #wrapped(log: Log): Log {
    const at = (level: Exclude<keyof Log, 'with'>) => (event: string, fields?: LogFields) => {
      const requestId = fields && this.#idOf(fields);
      log[level](event, requestId === undefined ? fields : { ...fields, requestId });
    };
    const levels = { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
    return { ...levels, with: (fields) => this.#wrapped(log.with(fields)) };
  }
}
