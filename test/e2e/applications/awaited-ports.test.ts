/** An update without a health check rolls back if the new version does not listen. Real etcd and Docker. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { freePort } from '../../kit/cells/docker.ts';
import { type E2eCluster, e2eCluster, testImage } from '../../kit/e2e-cluster.ts';
import { eventually } from '../../kit/wait.ts';

let cluster: E2eCluster;
beforeAll(async () => {
  cluster = await e2eCluster({ cells: 2, servers: 1 });
});
afterAll(() => cluster?.stop());

const box = { image: testImage, stop_grace_period: '0s', restart: 'always' };
const httpd = (port: number) => ['httpd', '-f', '-p', `${port}`, '-h', '/www'];
const pace = { steadyMs: 0, watchMs: 0 };
const failAfterMs = 10_000;
const caseMs = 900_000;
const skep = (line: string) => cluster.skep(line.split(' '), { deadlineMs: 400_000 });

/** The volume makes the old instance stop first. */
function up(name: string, ports: unknown[], port: number, timeoutMs?: number) {
  const web = {
    ...box,
    ports,
    command: httpd(port),
    volumes: ['uploads:/up'],
    deploy: { placement: { constraints: ['node.hostname == cell-2'] } },
    'x-skep': { update: { ...pace, timeoutMs } },
  };
  const side = { ...box, command: ['sleep', '999'], network_mode: 'service:web' };
  const file = join(cluster.folder, `${name}.yml`);
  writeFileSync(file, JSON.stringify({ name, services: { web, side }, volumes: { uploads: {} } }));
  return skep(`up -f ${file} --yes`);
}

const untilServing = (name: string) =>
  eventually('the first version responds', async () =>
    expect(await skep(`exec ${name}_web -- wget -qO- 127.0.0.1:8000`)).toMatchObject({ code: 0 }),
  );

const waitForEvent = (text: string) =>
  eventually(`an event says "${text}"`, async () => expect((await skep('events')).stdout).toContain(text));

test(
  'skep up fails and restores the previous version',
  async () => {
    const ports = [`${await freePort()}:8000`];
    // The service starts, but hosts on loopback addresses cannot publish its port.
    expect(await up('pics', ports, 8000)).toMatchObject({ code: 9 });
    await untilServing('pics');

    const { code, stderr } = await up('pics', ports, 8001, failAfterMs);
    expect([code, stderr]).toEqual([1, expect.stringContaining('must listen on 0.0.0.0:8000')]);
    await untilServing('pics');
  },
  caseMs,
);

test(
  'the check also applies behind docker-proxy, and if the host is unresponsive until the update has ended',
  async () => {
    const ports = [{ target: 8000, published: await freePort('127.0.0.2'), mode: 'host' }];
    expect(await up('busy', ports, 8000)).toMatchObject({ code: 0 });
    await untilServing('busy');

    const host = cluster.agentNamed('cell-2').process;
    const change = { action: { kind: 'run' as const, args: httpd(8001) } };
    const input = { params: { guid: 'busy_web' }, body: { ...pace, change, timeoutMs: failAfterMs } };
    host?.kill('SIGSTOP');
    try {
      await waitForEvent('busy_web/0: cannot be scheduled');
      await cluster.client().call('startUpdate', input, { signal: AbortSignal.timeout(caseMs) });
      await waitForEvent('0 of 1 instances replaced');
    } finally {
      host?.kill('SIGCONT');
    }

    await eventually('the update has failed', async () =>
      expect((await skep('history busy_web -o json')).stdout).toContain('must listen on 0.0.0.0:8000'),
    );
    await untilServing('busy');
  },
  caseMs,
);
