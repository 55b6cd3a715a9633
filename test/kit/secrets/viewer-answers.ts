/**
 * Requests everything that a viewer can read. It uses the route table, so new routes and streams are covered
 * automatically.
 */

import type { z } from 'zod';
import { streamRights } from '../../../src/api/access.ts';
import { type RouteName, routes } from '../../../src/api/endpoints.ts';
import type { metricsPath } from '../../../src/api/paths.ts';
import { viewKinds } from '../../../src/api/views/view-shapes.ts';
import type { TlsSource } from '../../../src/base/certificates.ts';
import { SkepError } from '../../../src/base/core/errors.ts';
import { seededRng } from '../../../src/base/core/rng.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { wsDial } from '../../../src/base/node/ws-socket.ts';
import type { Socket } from '../../../src/base/socket.ts';
import { type Client, createClient } from '../../../src/client/client.ts';
import { queryString } from '../../../src/client/urls.ts';
import { mayDo, type Right } from '../../../src/model/identity.ts';
import { sampleOf } from '../../attack/samples.ts';
import { allTargets, type Target } from '../../attack/targets.ts';
import { testImage } from '../e2e-cluster.ts';

type Values = Record<string, unknown>;
interface Input {
  readonly params?: Values;
  readonly query?: Values;
  readonly body?: unknown;
}

/** The names of the cluster's resources. */
export interface Named {
  readonly lrps: readonly string[];
  readonly tasks: readonly string[];
  readonly cell: string;
  readonly domains: readonly string[];
  /** The names of applications, volumes, secrets and routes. */
  readonly names: readonly string[];
}

const isFor = (right: Right): boolean => right === 'none' || mayDo(['viewer'], right);
export const viewerTargets = (): Target[] => allTargets().filter(({ right }) => isFor(right));

const { signal } = new AbortController();
const viewQueries = viewKinds.map((kind) => ({ kind, window: { start: 0, count: 500 } }));

/** Values for a path or a query, by the name of the field. */
const valuesOf = ({ lrps, tasks, cell, domains, names }: Named): Record<string, readonly unknown[]> => ({
  guid: [...lrps, ...tasks],
  task: tasks,
  id: [cell],
  cell: [cell],
  domain: domains,
  name: names,
  image: [testImage],
  limit: [1_000],
  since: [''],
  q: viewQueries.map((query) => JSON.stringify(query)),
});

/** Returns every combination of required fields, alone and with each optional field. */
function combinations(schema: z.ZodType | undefined, values: ReturnType<typeof valuesOf>): Values[] {
  const fields = Object.entries((schema as z.ZodObject | undefined)?.shape ?? {}) as [string, z.ZodType][];
  const withField = (all: Values[], [name, field]: [string, z.ZodType]): Values[] => {
    const options = (field as { options?: unknown[] }).options ?? values[name] ?? [];
    return all.flatMap((one) => options.map((value) => ({ ...one, [name]: value })));
  };
  const needed = fields.filter(([, field]) => !field.safeParse(undefined).success);
  const least = needed.reduce(withField, [{}]);
  return [...least, ...fields.filter((one) => !needed.includes(one)).flatMap((one) => withField(least, one))];
}

/** Explicit inputs for field combinations that the schemas do not describe. */
function chosenInputs({ lrps, tasks, cell }: Named): Record<string, Input[]> {
  const kinds = Object.entries(streamRights).flatMap(([kind, right]) => (isFor(right) ? kind : []));
  const ends = [
    { cell },
    ...lrps.flatMap((guid) => [{ target: `${guid}/0` }, { target: `${guid}/0`, previous: true }]),
    ...tasks.map((target) => ({ target, task: true })),
  ];
  const options = [{ to: 1 }, { to: 2 }, { change: { logging: null } }, { change: { memoryMb: 17 } }];
  return {
    story: lrps.map((name) => ({ params: { name }, query: { at: Date.now() } })),
    why: lrps.map((guid) => ({ params: { guid }, query: { index: 0 } })),
    traceConnection: lrps.map((guid) => ({ query: { to: `${guid}:80` } })),
    plan: [
      ...lrps.flatMap((guid) =>
        options.map((request) => ({ body: { kind: 'update', guid, takeOver: true, ...request } })),
      ),
      ...['drain', 'loseCells'].map((kind) => ({ body: { kind, cells: [cell] } })),
    ],
    // A cell's doctor takes seconds, and gives the same result for all of its instances.
    'socket:streams': kinds.flatMap((kind) =>
      (kind === 'doctor' ? [{ cell }] : ends).map((end) => ({ query: { kind, ...end } })),
    ),
  };
}

export class ViewerAnswers {
  /** The text of all responses and errors, by route. */
  readonly seen = new Map<string, string>();
  /** The routes that succeeded at least once. */
  readonly answered = new Set<string>();
  readonly #server: string;
  readonly #tls: TlsSource;
  readonly #client: Client;
  readonly #open: Socket[] = [];

  constructor(server: string, tls: TlsSource) {
    this.#server = server;
    this.#tls = tls;
    this.#client = createClient({ servers: [server], tls, dial: wsDial, clock: systemClock });
  }

  /** Streams stay open until `close`, so later changes are seen too. */
  async ask(named: Named, targets = viewerTargets()): Promise<void> {
    const values = valuesOf(named);
    const chosen = chosenInputs(named);
    for (const target of targets) {
      const body = target.body && sampleOf(target.body, seededRng(1), {});
      const inputs = combinations(target.params, values).flatMap((params) =>
        combinations(target.query, values).map((query) => ({ params, query, body })),
      );
      const all = [...(target.name === 'socket:streams' ? [] : inputs), ...(chosen[target.name] ?? [])];
      for (const input of all) {
        await this.#askOne(target, input).catch((error: unknown) => {
          if (!(error instanceof SkepError)) throw error;
          this.#note(target.name, JSON.stringify(error.toBody()));
        });
      }
    }
  }

  close(): void {
    for (const socket of this.#open.splice(0)) socket.close();
  }

  #note(name: string, text: string): void {
    this.seen.set(name, `${this.seen.get(name) ?? ''}${text}\n`);
  }

  async #askOne(target: Target, input: Input): Promise<void> {
    const { name } = target;
    if (name in routes) {
      const answer = await this.#client.call(name as RouteName, input as never, {
        signal,
        deadlineMs: 60_000,
      });
      this.#note(name, JSON.stringify(answer));
    } else if (!target.isSocket) {
      for await (const bytes of this.#client.download(target.path as typeof metricsPath, { signal }))
        this.#note(name, Buffer.from(bytes).toString());
    } else if (name === 'socket:view') {
      for (const query of viewQueries) await this.#listen(target, input, { type: 'query', seq: 1, query });
    } else await this.#listen(target, input);
    this.answered.add(name);
  }

  async #listen({ name, path }: Target, { query = {} }: Input, first?: object): Promise<void> {
    const socket = await wsDial(`wss://${this.#server}${path}${queryString(query)}`, {
      signal,
      tls: this.#tls,
    });
    this.#open.push(socket);
    const read = async (): Promise<void> => {
      for await (const data of socket.messages) this.#note(name, Buffer.from(data).toString());
      this.#note(name, (await socket.closed).reason);
    };
    void read();
    if (first) await socket.send(JSON.stringify(first));
  }
}
