/** New fields wait for the last member's upgrade, and everything else stays readable by the previous release. */
import { expect, onTestFinished, test } from 'vitest';
import { startApiServer } from '../../test/kit/api-server.ts';
import { buildCell, buildDesired } from '../../test/kit/builders.ts';
import { refusal } from '../../test/kit/refusal.ts';
import type { CellId } from '../model/ids.ts';
import { currentFormat, previousFormat } from '../model/release.ts';
import type { Put } from '../store/bbs.ts';
import { desiredKey, presenceKey, rosterKey, serverKey } from '../store/core/keys.ts';
import type { Call } from './context.ts';
import { put, write } from './write.ts';

const host = 'h2' as CellId;
const plain = buildDesired();
const guarded = buildDesired({
  service: { publish: [{ hostPort: 8080, containerPort: 80, protocol: 'tcp', mode: 'local' }] },
});

const presence = (version: string) => put(presenceKey(host), buildCell(host, { version }));
const server = (version: string) =>
  put(serverKey(host), { v: 1, server: host, apiAddress: 'h2:1', memberId: 'm', version, startedAt: 0 });
const offline = (version?: string) =>
  put(rosterKey, { v: 1, cells: { [host]: { zone: 'z', lostAt: 1, ...(version && { version }) } } });

async function clusterWith(...puts: Put[]) {
  const api = await startApiServer();
  onTestFinished(() => api.close());
  await api.seed({ puts });

  const key = desiredKey(plain.guid);
  async function save(lrp: typeof plain): Promise<unknown> {
    await write(api.context, { signal: api.signal } as Call, [key], () => ({
      puts: [put(key, lrp)],
      result: undefined,
    }));
    const { records } = await api.context.bbs.read([key], api);
    return JSON.parse(records[0]?.value ?? '').v;
  }
  return { api, save };
}

test.each([
  ['host', presence('0.5.0'), presence('0.6.0'), 'h2 runs an earlier release'],
  ['server', server('0.5.0'), server('0.6.0'), 'h2 runs an earlier release'],
  ['offline host', offline(), offline('0.6.0'), 'h2 is down, and was last seen with an earlier release'],
])('a new field is refused until the last %s is upgraded', async (_member, old, upgraded, reason) => {
  const { api, save } = await clusterWith(old);
  expect((await refusal(save(guarded))).message).toContain(reason);
  expect(await save(plain)).toBe(previousFormat);

  await api.seed({ puts: [upgraded] });
  expect(await save(plain)).toBe(previousFormat);
  expect(await save(guarded)).toBe(currentFormat);
});

test('a record in the new format stays writable after a host is rolled back', async () => {
  const { save } = await clusterWith(presence('0.5.0'), put(desiredKey(plain.guid), guarded));
  expect(await save({ ...guarded, instances: 0 })).toBe(currentFormat);
});
