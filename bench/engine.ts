/** Calls Docker's API directly, one request at a time, as the baseline for comparison. */
import { on, once } from 'node:events';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { createInterface } from 'node:readline';
import { lrpSpec } from '../src/agent/core/container-spec.ts';
import { createOptions } from '../src/agent/docker/container-spec.ts';
import { desiredLrpSpecSchema, desireLrp } from '../src/model/desired-lrp.ts';
import type { CellId } from '../src/model/ids.ts';
import { testImage } from '../test/kit/e2e-cluster.ts';
import { dockerSocket } from '../test/kit/unix-proxy.ts';

/** Returns the decoded response, or throws the engine's error. A 404 on DELETE is ignored. */
export function engine(method: string, path: string, body?: unknown): Promise<unknown> {
  return engineAt(dockerSocket(), method, path, body);
}

/** Like `engine`, for another socket. Times out after a minute by default. */
export function engineAt(
  socketPath: string,
  method: string,
  path: string,
  body?: unknown,
  deadlineMs = 60_000,
): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const headers = body === undefined ? {} : { 'content-type': 'application/json' };
    const signal = AbortSignal.timeout(deadlineMs);
    const request = httpRequest({ socketPath, method, path, headers, signal }, (response) => {
      let text = '';
      response.setEncoding('utf8');
      response.on('data', (chunk: string) => {
        text += chunk;
      });
      response.on('end', () => {
        if ((response.statusCode ?? 500) < 300) return resolve(text === '' ? undefined : JSON.parse(text));
        if (response.statusCode === 404 && method === 'DELETE') return resolve(undefined);
        reject(new Error(`${method} ${path}: ${response.statusCode} ${text}`));
      });
    });
    request.on('error', reject);
    request.end(body === undefined ? undefined : JSON.stringify(body));
  });
}

export interface EngineEvents {
  /**
   * Waits for `count` more such events, and returns `performance.now()`. Throws after two minutes.
   * @param part a substring of the container names to match
   */
  until(action: 'start' | 'die', part: string, count?: number): Promise<number>;
  stop(): void;
}

/** Uses the event stream, because polling the engine would slow down whatever is being measured. */
export async function followEngine(): Promise<EngineEvents> {
  const filters = encodeURIComponent(JSON.stringify({ type: ['container'], event: ['start', 'die'] }));
  const request = httpRequest({ socketPath: dockerSocket(), path: `/events?filters=${filters}` }).end();
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  const lines = createInterface({ input: response }).on('error', () => undefined);
  return {
    async until(action, part, count = 1) {
      let left = count;
      for await (const [line] of on(lines, 'line', { signal: AbortSignal.timeout(120_000) })) {
        const { Action, Actor } = JSON.parse(line) as {
          Action: string;
          Actor: { Attributes: { name: string } };
        };
        if (Action === action && Actor.Attributes.name.includes(part) && --left === 0) break;
      }
      return performance.now();
    },
    stop: () => void request.destroy(),
  };
}

/** The workload that the benchmarks run, through Skep and directly. */
export const sleeper = {
  image: testImage,
  memoryMb: 16,
  stopGraceMs: 0,
  action: { kind: 'run' as const, args: ['sleep', '100000'] },
};

/** Uses the same container options as a cell, because logging, open stdin and dropped capabilities also cost time. */
function sleeperOptions() {
  const lrp = desireLrp(
    desiredLrpSpecSchema.parse({ ...sleeper, guid: 'by-hand', instances: 1 }),
    0,
    'bench',
  );
  const owner = { clusterId: 'by-hand', cellId: 'by-hand' as CellId, address: '127.0.0.1' };
  const spec = lrpSpec(owner, lrp, { index: 0, instanceGuid: 'by-hand' }, []);
  const { name: _, ...options } = createOptions(spec, { cpus: 1, canLimitDisk: false });
  return options;
}

const sleeperBody = sleeperOptions();

/** Creates and starts a container. Returns its id. */
export async function startByHand(name: string, network?: string): Promise<string> {
  const HostConfig = { ...sleeperBody.HostConfig, ...(network && { NetworkMode: network }) };
  const body = { ...sleeperBody, HostConfig };
  const { Id } = (await engine('POST', `/containers/create?name=${name}`, body)) as { Id: string };
  await engine('POST', `/containers/${Id}/start`);
  return Id;
}

/** Lists all containers, running or not, whose names contain `part`. */
export async function containersNamed(part: string): Promise<{ Id: string }[]> {
  const filters = encodeURIComponent(JSON.stringify({ name: [part] }));
  return (await engine('GET', `/containers/json?all=true&filters=${filters}`)) as { Id: string }[];
}

export async function removeNamed(part: string): Promise<void> {
  const found = await containersNamed(part);
  await Promise.all(found.map(({ Id }) => engine('DELETE', `/containers/${Id}?force=true`)));
}
