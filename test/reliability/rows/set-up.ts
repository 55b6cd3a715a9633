/** Scenario 0: the manual's commands, run verbatim, create a cluster that is encrypted throughout. */

import { run } from '../../kit/e2e-cluster.ts';
import { eventually } from '../../kit/wait.ts';
import type { Playable } from '../definition.ts';
import { hosts, servers } from '../hosts/cluster.ts';
import { loadTestImage } from '../hosts/images.ts';
import { installByHand } from '../hosts/install.ts';
import { image } from '../hosts/load.ts';
import { addressOf, must, shell } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';

export const setUp: Playable = {
  id: 0,
  name: 'install-by-hand',
  fault: 'A [manual installation](../start/install.md#install-manually) on five fresh hosts',
  outcome: "All five run containers, three are servers, and Skep's ports accept only TLS 1.3",
  async play(notes) {
    await installByHand(notes);
    await loadTestImage(hosts);
    await checkStatus(notes);
    await checkPorts(notes);
    await checkWork(notes);
  },
};

async function checkStatus(notes: Notes): Promise<void> {
  const status = JSON.parse(await must('h1', 'skep status -o json')) as {
    servers: { health: string }[];
    cells: { present: number };
    problems: string[];
  };
  const voters = status.servers.filter(({ health }) => health === 'leader' || health === 'follower').length;
  notes.holds('skep status: three voters', voters === servers.length, String(voters));
  notes.holds('skep status: five cells', status.cells.present === hosts.length, String(status.cells.present));
  notes.holds('skep status: no problems', status.problems.length === 0, status.problems.join('; '));
}

/** Checks that every externally reachable port except sshd accepts only TLS 1.3, with a cluster certificate. */
async function checkPorts(notes: Notes): Promise<void> {
  const plain: string[] = [];
  const unsafe: string[] = [];
  let count = 0;
  for (const host of hosts) {
    const listening = await must(host, "ss -Hltn 'sport != :22'");
    const ports = listening.split('\n').flatMap((line) => {
      const local = line.trim().split(/\s+/)[3] ?? '';
      const match = /^(.*):(\d+)$/.exec(local);
      // Name servers have service addresses, which no other host reaches.
      const isOwn = ['127.', '198.19.'].some((range) => match?.[1]?.startsWith(range));
      return match === null || isOwn ? [] : [Number(match[2])];
    });
    count += ports.length;
    for (const port of ports) {
      const at = `${addressOf(host)}:${port}`;
      const spoken = await run('sh', ['-c', `openssl s_client -connect ${at} -tls1_3 </dev/null 2>&1`], {
        deadlineMs: 10_000,
      });
      if (!/issuer=.*Skep/.test(spoken.stdout)) unsafe.push(`${at} shows no certificate of the cluster`);
      const old = await run('sh', ['-c', `openssl s_client -connect ${at} -tls1_2 </dev/null 2>&1`], {
        deadlineMs: 10_000,
      });
      if (/issuer=/.test(old.stdout)) unsafe.push(`${at} speaks TLS 1.2`);
      const asked = await run(
        'curl',
        ['-s', '-m', '3', '-o', '/dev/null', '-w', '%{http_code}', `http://${at}/v1/status`],
        { deadlineMs: 10_000 },
      );
      if (/^[23]/.test(asked.stdout)) plain.push(`${at} answers plain HTTP with ${asked.stdout}`);
      const nobody = await run(
        'curl',
        ['-sk', '-m', '3', '-o', '/dev/null', '-w', '%{http_code}', `https://${at}/v1/status`],
        { deadlineMs: 10_000 },
      );
      if (nobody.stdout.startsWith('2')) plain.push(`${at} answers nobody with ${nobody.stdout}`);
    }
  }
  notes.holds(
    `each of ${count} ports of five hosts speaks TLS 1.3 and nothing older`,
    unsafe.length === 0 && count >= 9,
    unsafe.join('; '),
  );
  notes.holds('none answers plain HTTP, or who shows no certificate', plain.length === 0, plain.join('; '));
}

async function checkWork(notes: Notes): Promise<void> {
  await must('h2', `skep run proof ${image} -n 5 -p 80 --memory 16M -- httpd -f -p 80 -h /www`);
  const rows = JSON.parse(await must('h3', 'skep ps proof -o json')) as {
    cellId: string;
    address?: string;
    index: number;
  }[];
  notes.holds(
    'an instance on each of five hosts',
    new Set(rows.map(({ cellId }) => cellId)).size === 5,
    JSON.stringify(rows).slice(0, 200),
  );
  const shown = await must('h1', 'skep ps proof --no-headers');
  const addresses = [...shown.matchAll(/\b10\.0\.0\.\d+:\d+\b/g)].map(([address]) => address);
  const reached = await Promise.all(
    addresses.map((address) =>
      run('curl', ['-fsS', '-m', '5', `http://${address}/`], { deadlineMs: 10_000 }),
    ),
  );
  const good = reached.filter(({ code }) => code === 0).length;
  notes.holds(
    'each is reached at its ADDRESS from another host',
    good === 5,
    `${good} of ${addresses.join(' ')}`,
  );
  const entered = await must('h1', 'skep exec proof/4 -- hostname');
  notes.holds('skep exec into another host', entered.trim() !== '', entered);
  await must('h2', `skep run talk ${image} --memory 16M -- sh -c 'echo said by talk; sleep 100000'`);
  await eventually('skep logs shows what it wrote', async () => {
    if (!(await must('h3', 'skep logs talk')).includes('said by talk')) throw new Error('not yet');
  });
  const refused = await shell('h4', 'skep status');
  notes.holds('a host that is a cell only has no API of its own', refused.code !== 0, refused.stdout);
  await must('h1', 'skep rm proof --yes; skep rm talk --yes');
}
