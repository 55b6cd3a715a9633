import { expect, onTestFinished, test } from 'vitest';
import { startApiServer } from '../../../test/kit/api-server.ts';
import { runCli } from '../../../test/kit/cli/cli-run.ts';
import { fakeMembers } from '../../../test/kit/store/fake-members.ts';
import { eventually } from '../../../test/kit/wait.ts';
import { serverWords } from '../../model/host-features.ts';
import { emptyQuorum, type Quorum } from '../../model/quorum.ts';
import { encode } from '../../store/core/codec.ts';
import { leaderKey, quorumKey, revokedKey, serverKey } from '../../store/core/keys.ts';

/** Starts a removal. The test acts as the leader. */
async function removing(...words: string[]) {
  const members = fakeMembers('host-a', 'host-b', 'host-c');
  members.silent.add('host-c');
  const api = await startApiServer({ members, memberStatuses: () => members.statuses() });
  const run = runCli([...words, 'host-c', '--yes'], { server: api.socketPath });
  onTestFinished(async () => {
    run.signal('SIGINT');
    await run.code;
    await api.close();
  });
  const request = () =>
    eventually('the request is stored', async () => {
      const change = api.replica.state.quorum?.value.change;
      if (change === undefined) throw new Error(run.err.text);
      return change;
    });
  const store = (record: Partial<Quorum>) =>
    api.seed({ puts: [{ key: quorumKey, value: encode('quorum', { ...emptyQuorum, ...record }) }] });
  return { run, request, store, api, members };
}

test('host rm repeats a request that an older leader has dropped', async () => {
  const { request, store } = await removing('host', 'rm', '--no-uninstall');
  const first = await request();
  await store({});
  expect((await request()).at).toBeGreaterThan(first.at);
});

test.each(['host rm --no-uninstall', 'server remove'])(
  '%s reports what the leader is waiting for and why it gave up',
  async (command) => {
    const { run, request, store } = await removing(...command.split(' '));
    const change = await request();
    await store({ change, next: { text: 'etcd says no' } });
    await eventually('it says why', async () => expect(run.err.text).toContain('etcd says no'));
    await store({ last: { ...change, endedAt: change.at, isDone: false, outcome: 'it still says no' } });
    expect(await run.code).toBe(4);
    expect(run.err.text).toContain('host-c is still a server: it still says no');
  },
);

test.each(['host rm --no-uninstall', 'server rm'])(
  '%s waits for each etcd to restart after the revocation',
  async (words) => {
    const { run, request, store, api, members } = await removing(...words.split(' '));
    const put = (key: string, value: object) =>
      api.seed({ puts: [{ key, value: JSON.stringify({ v: 1, ...value }) }] });
    const server = {
      server: 'host-a',
      apiAddress: '',
      memberId: 'id-host-a',
      version: '',
      startedAt: 1,
      knows: serverWords,
    };
    const change = await request();
    await put(leaderKey, { server: 'host-a', raftTerm: 1, since: 0 });
    await put(serverKey('host-a'), server);
    await put(revokedKey('0A'), { serial: '0A', storeSerial: '0B', name: 'host-c', at: 1, by: 'ann' });
    await members.remove('host-c', api);
    await store({ last: { ...change, isDone: true, outcome: 'removed', endedAt: change.at } });
    await eventually('it waits', async () => expect(run.err.text).toContain('etcd is restarting on host-a'));
    await put(serverKey('host-a'), { ...server, settledSerials: ['0B'] });
    expect(await run.code).toBe(0);
  },
);
