/** Tests application-scoped users against a TLS server. */
import { expect, test } from 'vitest';
import { accessCluster } from '../../../test/kit/access-cluster.ts';
import { because, noRoot } from '../../../test/kit/skips.ts';
import { serverWords } from '../../model/host-features.ts';

async function withUser() {
  const { skep, server, put } = await accessCluster();
  const older = server.replica.state.servers.get('host-a')?.value;
  await put('/skep/v1/server/host-a', { ...older, knows: serverWords });
  const { out } = await skep(['user', 'add', 'ci', '--app', 'shop'], true);
  return { skep, env: { SKEP_CONTEXT_DATA: out } };
}

test.skipIf(because(noRoot))(
  'grant reports an invalid flag and warns about an unknown application',
  async () => {
    const { skep } = await withUser();
    const grant = (name: string, port: string) => skep(['user', 'grant', name, '--port', port], true);
    expect(await grant('shop', '99999')).toMatchObject({
      code: 2,
      err: expect.stringContaining('skep: --port: must be a port'),
    });
    expect(await grant('shop', '80')).toMatchObject({
      code: 0,
      err: expect.not.stringContaining('does not exist'),
    });
    expect(await grant('shpo', '80')).toMatchObject({
      code: 0,
      err: expect.stringMatching(/application shpo does not exist.*did you mean "shop"/s),
    });
  },
);

test.skipIf(because(noRoot))('the terminal UI exits immediately for an application-scoped user', async () => {
  const { skep, env } = await withUser();
  for (const words of [['ui'], ['ui', '--plain']])
    expect(await skep(words, false, env)).toMatchObject({
      code: 8,
      err: expect.stringContaining('ci is restricted to shop'),
    });
});

test.skipIf(because(noRoot))(
  'doctor rejects an application-scoped user without blaming the agent',
  async () => {
    const { skep, env } = await withUser();
    expect(await skep(['doctor'], false, env)).toMatchObject({ code: 8, out: '' });
  },
);

test.skipIf(because(noRoot))('a permission error suggests the least privilege needed', async () => {
  const { skep, env } = await withUser();
  expect((await skep(['export', 'shpo'], false, env)).err).toContain('other applications');
  const { out } = await skep(['user', 'add', 'eye', '--app', 'shop', '--role', 'viewer'], true);
  const { err } = await skep(['export', 'shop'], false, { SKEP_CONTEXT_DATA: out });
  expect(err).toContain('--app shop --role operator');
});

test.skipIf(because(noRoot))('an application-scoped user cannot back up, restore or move it', async () => {
  const { skep, env } = await withUser();
  for (const line of [
    'backup',
    'backup ls shop',
    'restore shop',
    'restore shop --at 1h',
    'move shop',
    'drill shop',
  ])
    expect(await skep(line.split(' '), false, env), line).toMatchObject({
      code: 8,
      err: expect.stringContaining('ci is restricted to shop'),
    });
});
