/** Tests `skep host rm --no-uninstall` with real agents, etcd and Docker. Reliability row 102 covers the SSH part. */
import { expect, onTestFinished } from 'vitest';
import type { Servers } from '../../../src/api/auth/server-shapes.ts';
import { testImage } from '../../kit/e2e-cluster.ts';
import { longTest } from '../../kit/long-run.ts';
import { tlsCluster } from '../../kit/tls-cluster.ts';
import { eventually } from '../../kit/wait.ts';

longTest(
  'removes a running server, then a dead one',
  async () => {
    const cluster = await tlsCluster();
    onTestFinished(() => cluster.close(), 120_000);
    const must = async (words: string, ...more: string[]): Promise<string> => {
      const { code, stdout, stderr } = await cluster.skep([...words.split(' '), ...more], {}, 'b', 300_000);
      expect(code, `${words}: ${stderr}`).toBe(0);
      return stdout;
    };
    const servers = async (): Promise<string> =>
      (JSON.parse(await must('server ls -o json')) as Servers).rows
        .flatMap(({ server, role }) => (role === 'voter' ? server : []))
        .join();
    const join = async (name: string, address: string, role: 'server' | 'cell'): Promise<void> => {
      const file = await cluster.token(role, `token-${name}`);
      const kind = role === 'cell' ? ['--server=auto'] : [];
      cluster.start(name, address, [
        '--join',
        `127.0.0.1:${cluster.ports.api}`,
        '--token-file',
        file,
        ...kind,
      ]);
    };
    await join('b', '127.0.0.2', 'server');
    await join('c', '127.0.0.3', 'server');
    await eventually('three servers vote', async () => expect(await servers()).toBe('a,b,c'));
    const refused = await cluster.skep(['host', 'rm', 'a', '--no-uninstall', '--plan'], {}, 'b');
    expect([refused.code, refused.stdout]).toEqual([4, expect.stringMatching(/^REFUSED: .*3 servers to 2/m)]);

    await must('cell cordon b');
    await must('cell cordon c');
    const program = 'trap "exit 0" TERM; echo start >>/data/starts; sleep 100000 & wait';
    await must(`run db ${testImage} -m 16 -v data:/data -- sh -c`, program);
    await must('cell uncordon b');
    await join('d', '127.0.0.4', 'cell');
    await eventually('d is there', async () => expect(await must('status')).toContain('4 present'));
    await must('cell cordon c');

    await must('host rm a --no-uninstall --yes');
    expect([await servers(), await must('cells -o name')]).toEqual(['b,c,d', 'b\nc\nd\n']);
    await eventually('db has its data', async () =>
      expect(await must('exec db -- cat /data/starts')).toBe('start\nstart\n'),
    );

    await cluster.kill(cluster.agent('c'));
    await eventually('c is lost', async () => expect(await must('cells')).toMatch(/^c .*lost/m));
    await must('host rm c --no-uninstall --yes');
    expect([await servers(), await must('cells -o name')]).toEqual(['b,d', 'b\nd\n']);
  },
  900_000,
);
