/** Tests `skep sink` with real log delivery from a cell. Only the cell's log store is faked. */

import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { httpReceiver } from '../../../test/kit/alerts/receivers.ts';
import { knowingCell } from '../../../test/kit/applications/application-world.ts';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import { syslogReceiver, textIn } from '../../../test/kit/log-sinks/syslog-receiver.ts';
import { FakeLogStore, logLine, logSource } from '../../../test/kit/logs/fake-log-store.ts';
import { testVault } from '../../../test/kit/secrets/vault.ts';
import { testDispatcher } from '../../../test/kit/server-context.ts';
import { eventually } from '../../../test/kit/wait.ts';
import { Links } from '../../agent/links/links.ts';
import { followSinks } from '../../agent/log-sinks/follow.ts';
import { type StreamsOptions, serveStreams } from '../../agent/streams/streams.ts';
import { seededRng } from '../../base/core/rng.ts';
import { silentLog } from '../../base/log.ts';
import { systemClock } from '../../base/node/system-clock.ts';
import { wsDial } from '../../base/node/ws-socket.ts';
import type { CellId } from '../../model/ids.ts';
import type { Dispatcher } from '../../server/context.ts';
import { createDispatcher } from '../../server/dispatcher/dispatcher.ts';
import { root } from '../../store/core/keys.ts';

const parts = { clock: systemClock, rng: seededRng(1), log: silentLog };
// Created later, because it needs the API server's store.
let real: Dispatcher | undefined;
const dispatcher = testDispatcher({
  serve: async (...all) => await real?.serve(...all),
  openStream: (...all) => (real as Dispatcher).openStream(...all),
  acceptStream: (...all) => real?.acceptStream(...all),
  sinkReport: (cellId) => real?.sinkReport(cellId),
  isConnected: () => true,
});
const fixture = cliFixture({ dispatcher });
const skep = (line: string) => fixture.skep(line.split(' '));

async function startCell() {
  const { replica, bbs, listening } = fixture.api;
  await fixture.seed({ cells: [knowingCell('a')] });
  real = createDispatcher({ ...parts, replica, bbs, vault: testVault(), clusterId: 'c', server: 's' });
  const directory = mkdtempSync(join(tmpdir(), 'skep-sinks-'));
  const life = new AbortController();
  const own = { ...parts, cellId: 'a' as CellId, dial: wsDial, signal: life.signal };
  const streams = serveStreams(own as unknown as StreamsOptions);
  const live = Promise.withResolvers<void>();
  const links = new Links({
    ...own,
    servers: [listening.address],
    clusterId: undefined,
    onLive: live.resolve,
    onAssignments: () => undefined,
    onMeasure: () => undefined,
    onOpen: (...all) => streams.open(...all),
  });
  const logs = new FakeLogStore();
  const done = followSinks({ ...own, config: own, links, logs }, directory);
  const stop = async (): Promise<void> => {
    life.abort();
    await done;
  };
  onTestFinished(async () => {
    await stop();
    real?.close();
    rmSync(directory, { recursive: true });
  });
  await live.promise;
  const writes = (text: string, application = 'shop') =>
    logs.add(logSource({ application, instanceGuid: application }), [logLine(Date.now(), text)]);
  return { directory, stop, writes };
}

test('a misconfigured sink blocks no other, catches up once fixed, and never reveals its password', async () => {
  const cell = await startCell();
  const syslog = await syslogReceiver();
  const loki = await httpReceiver((response, { url = '' }) =>
    response.writeHead(url.startsWith('/good') ? 204 : 404).end(url),
  );
  const wrong = await skep(`sink add http://ann:s3cret@${loki.host}/s3cret-path --tenant s3cret-team`);
  expect([wrong.code, wrong.err]).toEqual([1, expect.stringMatching(/from host a to loki: .* status 404/)]);
  const added = await skep(`sink add syslog://${syslog.host} --app shop`);
  expect([added.code, added.err]).toEqual([
    0,
    expect.stringMatching(/duplicates.*\n.*accepted the test message from host a/),
  ]);
  cell.writes('for both');
  cell.writes('for Loki', 'blog');
  await eventually(async () => {
    const { out, err } = await skep('sink ls');
    expect(out).toMatch(/^loki .* all logs +failing +0\/1.*\nsyslog .* logs from shop +ok +1\/1/m);
    expect(err).toMatch(/^loki: failing on host a for <1 min: .* status 404/);
    expect(syslog.messages.map(textIn)).toEqual([
      expect.stringContaining('test message for log sink syslog'),
      'for both',
    ]);
  });
  const { client, bbs, signal } = fixture.api;
  const state = JSON.stringify(await client.call('debugState', { query: {} }, { signal }));
  const shown = [wrong.err, state, (await skep('sink ls -o json')).out, await bbs.list(root, { signal })];
  expect(JSON.stringify(shown)).not.toContain('s3cret');
  expect(state).toMatch(/"sink.changed".*"\/skep\/v1\/sink\/loki"/);

  await skep(`sink add http://${loki.host}/good --name loki --replace --no-test`);
  await eventually(() =>
    expect(loki.calls.at(-1)).toMatchObject({
      url: '/good/loki/api/v1/push',
      body: expect.stringMatching(/for both.*for Loki/),
    }),
  );
  await eventually(async () => expect((await skep('sink ls')).out).toMatch(/^loki .* ok +1\/1/m));
  await cell.stop();
  const files = readdirSync(cell.directory).map((name) => readFileSync(join(cell.directory, name), 'utf8'));
  expect(files).toEqual(Array.from({ length: 2 }, () => expect.stringContaining('"confirmed":[["shop",1]')));

  expect((await skep('sink rm loki --yes')).code).toBe(0);
  expect((await bbs.list(root, { signal })).records.filter(({ key }) => key.endsWith('/loki'))).toEqual([]);
});

test.each([
  ['sink add syslog://logs.test', 'sink syslog already sends these logs'],
  ['sink add syslog://other.test --name syslog', 'add --replace'],
  ['sink add syslog://other.test --replace', 'specify the sink to replace'],
  ['sink add http://loki.test --tenant a\nb', 'letters, digits'],
  ['sink rm loki --yes', 'sink "loki" not found'],
  ['sink test loki', 'sink "loki" not found'],
])('rejects %j', async (line, words) => {
  await skep('sink add syslog://logs.test --no-test');
  const { code, err } = await skep(line);
  expect([code === 0, err]).toEqual([false, expect.stringContaining(words)]);
  expect((await skep('sink ls -o name')).out).toBe('syslog\n');
});
