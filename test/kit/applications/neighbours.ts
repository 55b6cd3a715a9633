/** A server with TLS and four applications. `ci` and `eye` are users for `shop`, and `root` is an admin. */
import { hash } from 'node:crypto';
import type { RouteName } from '../../../src/api/endpoints.ts';
import type { TlsSource } from '../../../src/base/certificates.ts';
import { errorBodyOf } from '../../../src/base/core/errors.ts';
import { wsDial } from '../../../src/base/node/ws-socket.ts';
import { x509Maker } from '../../../src/base/node/x509-maker.ts';
import { createPlanner } from '../../../src/scheduler/planner.ts';
import { encode } from '../../../src/store/core/codec.ts';
import { pushedImageKey, registryKey, revisionKey } from '../../../src/store/core/keys.ts';
import { buildActual } from '../builders.ts';
import { startTlsServer } from '../tls-server.ts';
import { specOf, translated } from './compose-apps.ts';

type User = 'root' | 'ci' | 'eye';
export type Neighbours = Awaited<ReturnType<typeof neighbours>>;

export const pushedId = (image: string): string => `sha256:${hash('sha256', image)}`;

const { signal } = new AbortController();
const foreignName = /[\w.-]*(zebra|shop[-_]db)[\w.-]*/g;
/** Returns the names from other applications that appear in the response but not in the request. */
const leaks = (answer: string, sent: string): string[] =>
  (answer.match(foreignName) ?? []).filter((name) => !sent.includes(name.replace(/\.$/, '')));

const outcome = (answer: Promise<unknown>): Promise<{ code: string; text: string }> =>
  answer.then(
    (value) => ({ code: 'ok', text: JSON.stringify(value) }),
    (error: unknown) => ({ code: errorBodyOf(error).code, text: JSON.stringify(errorBodyOf(error)) }),
  );

const fileOf = (name: string, port: number): string => `
services:
  ${name === 'shop' ? 'web' : 'pg'}:
    image: app:1
    environment: {PLAIN: ${name === 'shop' ? 'own' : 'zebra'}-value}
    volumes: ["data:/data"]
    configs: [key]
    secrets: [key]
    ${name === 'shop' ? '' : `ports: ["${port}:5432"]`}
    labels: ["traefik.enable=true", "traefik.http.routers.r.rule=Host(\`${name}.example.com\`)", "traefik.http.services.r.loadbalancer.server.port=80"]
volumes: {data: {}}
configs: {key: {content: zzz}}
secrets: {key: {environment: KEY}}`;

async function withUsers() {
  const server = await startTlsServer({ more: { planner: createPlanner() } });
  const holders: Record<string, TlsSource> = { root: await server.holder('root', ['admin']) };
  // biome-ignore lint/suspicious/noExplicitAny: the input and the answer are of any route
  const must = (user: User, name: RouteName, input: object): Promise<any> =>
    server.client(holders[user]).call(name, input as never, { signal });
  const certify = async (user: string, by: User, name: RouteName, body: object): Promise<void> => {
    const { key, request } = await x509Maker.request(user);
    const { ca, certificate } = await must(by, name, { body: { ...body, request } });
    holders[user] = { current: () => ({ ca, certificate, key }) };
  };
  const addUser = (name: string, application: string, role = 'operator') =>
    certify(name, 'root', 'addUser', { name, role, application, console: false, ttlMs: 3_600_000 });
  await addUser('ci', 'shop');
  await addUser('eye', 'shop', 'viewer');
  const put = async (key: string, value: string): Promise<void> => {
    const [done] = await server.bbs.commit([{ compare: [], puts: [{ key, value }] }], { signal });
    if (done?.committed) await server.replica.waitFor(done.revision, 5_000, signal);
  };
  return { server, holders, must, put, addUser, renew: (user: User) => certify(user, user, 'renewUser', {}) };
}

export async function neighbours() {
  const { server, holders, must, put, addUser, renew } = await withUsers();
  const up = async (user: User, file: string, name = 'shop') => {
    const spec = specOf(translated(file, { folderName: name, shell: { KEY: 'a long password' } }));
    const { basis } = await must(user, 'planApplication', { params: { name }, body: { spec } });
    await must(user, 'applyApplication', { params: { name }, body: { spec, basis } });
    return spec;
  };
  const push = async (image: string, application?: string): Promise<void> => {
    const exact = `${image}@${pushedId(image)}`;
    const value = JSON.stringify({ v: 1, image, id: pushedId(image), platform: 'linux/x64', cells: [] });
    for (const key of [
      pushedImageKey(image, application),
      pushedImageKey(exact, application),
      pushedImageKey(exact),
    ])
      await put(key, value);
  };
  // No leader is running, so perform the steps of each apply here.
  for (const [at, name] of ['zebra', 'shop-db', 'shop_db', 'shop'].entries()) {
    const { services, routes } = await up('root', fileOf(name, 5432 + at), name);
    for (const { lrp } of services) {
      await must('root', 'desireLrp', { body: lrp });
      const actual = buildActual({
        guid: lrp.guid,
        domain: name,
        placementError: { message: 'it waits for zebra_pg', cells: 0, counts: {} },
      });
      await put(`/skep/v1/actual/${lrp.guid}/0`, encode('actual', actual));
    }
    await must('root', 'createVolume', { params: { domain: name, name: 'data' }, body: {} });
    for (const { host, targets } of routes) await must('root', 'addRoute', { body: { name: host, targets } });
  }
  const registry = { v: 1, host: 'zebra.test', username: 'u', plainHttp: false, mirrors: [], at: 0, by: '' };
  await put(registryKey(registry.host), JSON.stringify(registry));
  await must('root', 'changeGrants', {
    params: { name: 'shop' },
    body: { add: { hosts: ['*.example.com'] } },
  });
  await push('zebra-web:1');
  await push('zebra-ci:1', 'zebra');
  return {
    must,
    put,
    up,
    push,
    renew,
    addUser,
    state: server.replica.state,
    leaks,
    ask: (user: User, name: RouteName, input: object) => outcome(must(user, name, input)),
    /** Returns the first message of a WebSocket, or the error that rejected it. */
    open: (user: User, path: string) =>
      outcome(
        wsDial(`wss://${server.listening.address}${path}`, { tls: holders[user], signal }).then(
          async (socket) => {
            const first = await socket.messages[Symbol.asyncIterator]().next();
            socket.close(1000, 'enough');
            return String(first.value);
          },
        ),
      ),
    async digests(name: string): Promise<unknown> {
      const number = server.replica.state.applications.get(name)?.value.history[0].number ?? 0;
      const { records } = await server.bbs.read([revisionKey(name, number)], { signal });
      return JSON.parse(records[0]?.value ?? '{}').digests;
    },
    revision: () => server.replica.state.revision,
    close: () => server.close(),
  };
}
