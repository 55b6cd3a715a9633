import { expect, onTestFinished, test } from 'vitest';
import { startApiServer } from '../../../test/kit/api-server.ts';
import { runCli } from '../../../test/kit/cli/cli-run.ts';
import { fakeMembers } from '../../../test/kit/store/fake-members.ts';

test('defrag processes servers one at a time, leader last', async () => {
  const members = fakeMembers('host-a', 'host-b', 'host-c');
  const api = await startApiServer({ members, memberStatuses: () => members.statuses() });
  onTestFinished(() => api.close());
  const run = runCli(['server', 'defrag'], { server: api.socketPath });
  expect({ code: await run.code, err: run.err.text }).toEqual({ code: 0, err: '' });
  expect(run.out.text).toBe(
    'host-b: 3G before, 1M after\nhost-c: 3G before, 1M after\nhost-a: 3G before, 1M after\n',
  );
});

async function removing(name: string, members = fakeMembers('host-a', 'host-b', 'host-c')) {
  const api = await startApiServer({ members, memberStatuses: () => members.statuses() });
  onTestFinished(() => api.close());
  const run = runCli(['server', 'remove', name], { server: api.socketPath });
  return { code: await run.code, err: run.err.text };
}

test('remove rejects an unknown name before prompting and lists the servers', async () => {
  expect(await removing('host-x')).toEqual({
    code: 3,
    err: 'skep: server "host-x" not found\n  hint: did you mean "host-a"? current servers: host-a, host-b, host-c\n',
  });
});

test('remove requires confirmation', async () => {
  const { code, err } = await removing('host-b');
  expect({ code, err }).toMatchObject({ code: 2, err: expect.stringMatching(/Remove server host-b\?/) });
});

/** etcd never started on the second host, so its member has no name. */
function afterFailedJoin() {
  const members = fakeMembers('h1');
  const joining = { id: '2', server: '', learner: true, peerUrls: ['https://10.0.0.2:7402'], clientUrls: [] };
  return {
    ...members,
    list: async () => [...(await members.list({ signal: new AbortController().signal })), joining],
  };
}

test('after a failed join, the hint suggests the joining member instead of a healthy server', async () => {
  const { code, err } = await removing('h2', afterFailedJoin());
  expect(code).toBe(3);
  expect(err).toContain('skep server rm https://10.0.0.2:7402');
  expect(err).not.toContain('did you mean');
});

test('after a failed join, doctor points to the peer port', async () => {
  const members = afterFailedJoin();
  const api = await startApiServer({ members, memberStatuses: () => members.statuses() });
  onTestFinished(() => api.close());
  const run = runCli(['doctor', '--config', '/nowhere/agent.yaml'], { server: api.socketPath });
  await run.code;
  expect(run.out.text).toMatch(/server https:..10.0.0.2:7402\n +warn +join .*\n.*peer port.*skep server rm/);
});
