/** Tests downloads, setup steps and uploads from the CLI, on two hosts with service DNS and network rules. */
import { expect } from 'vitest';
import { testImage } from '../../kit/e2e-cluster.ts';
import { longTest } from '../../kit/long-run.ts';
import { type NetworkHosts, networkHosts } from '../../kit/networking/network-hosts.ts';
import { eventually } from '../../kit/wait.ts';

const on = (host: string) => ['--constraint', `node.hostname == ${host}`];

/** Serves two versions of a program, accepts uploads, and redirects to the host in the query string. */
const fileServer = `cd /www; mkdir cgi-bin
for v in 1 2; do echo "echo version $v; exec sleep 1000" >run.sh; tar czf $v.tgz run.sh; done
printf '#!/bin/sh\\necho "got $(head -c $CONTENT_LENGTH)" >/www/got; echo\\n' >cgi-bin/up
printf '#!/bin/sh\\nprintf "Status: 302 Found\\\\r\\\\nLocation: http://$QUERY_STRING/\\\\r\\\\n\\\\r\\\\n"\\n' >cgi-bin/to
chmod +x cgi-bin/*; exec httpd -f -p 80`;

const shows = (net: NetworkHosts, words: string, text: string) =>
  eventually(`skep ${words} says ${text}`, async () =>
    expect((await net.skep(words.split(' '))).stdout).toContain(text),
  );

async function reachesOnlyWhatItMay(net: NetworkHosts): Promise<void> {
  const cluster = net.rig.addressOf('h1');
  const said = async (name: string, app: string, url: string) => {
    const source = app === 'walled' ? ['--like', app] : [testImage, '--app', app];
    const flags = [...source, ...on('h2'), '--download', `${url}:/app`];
    const { stdout, stderr } = await net.skep(['task', 'run', name, ...flags, '--', 'ls', '/app']);
    return `${stdout}${stderr}`;
  };
  const outside = `${net.rig.addressOf('client')}:8091`;
  await net.rig.must('client', 'timeout 600 busybox httpd -f -p 8091 -h /mnt >/dev/null 2>&1 &');
  await net.insist(['run', 'walled', testImage, '--instances', '0', '--app', 'shop', '--egress', 'none']);
  const results = await Promise.all([
    said('own', 'shop', 'http://files/1.tgz'),
    said('other', 'bank', 'http://files.shop.skep.internal/1.tgz?s3cret'),
    said('api', 'walled', `http://files/cgi-bin/to?${cluster}:7400`),
    said('limited', 'walled', `http://files/cgi-bin/to?${outside}`),
    said('free', 'shop', `http://files/cgi-bin/to?${outside}`),
  ]);
  expect(results).toEqual([
    expect.stringContaining('run.sh'),
    expect.stringContaining('cannot connect to files.shop.skep.internal'),
    expect.stringContaining(`cannot connect to ${cluster}:7400`),
    expect.stringContaining(`cannot connect to ${outside}`),
    expect.stringContaining(`${outside} responded with status 404`),
  ]);
  expect(results.join()).not.toContain('s3cret');
}

async function survivesTheAgent(net: NetworkHosts): Promise<void> {
  const waits = 'echo set-up; until [ -e /tmp/go ]; do sleep 0.2; done';
  const flags = [
    '-d',
    '--app',
    'shop',
    ...on('h2'),
    '--stop-grace',
    '1s',
    '--workdir',
    '/app',
    '--setup',
    waits,
  ];
  await net.insist([
    'run',
    'web',
    testImage,
    ...flags,
    '--download',
    'http://files/1.tgz:/app',
    '--',
    'sh',
    'run.sh',
  ]);
  for (const words of ['ps', 'why web']) await shows(net, words, 'set-up step 2 (run sh)');
  await net.signalAgent('h2', 'KILL');
  await net.rig.must('h2', 'docker exec $(docker ps -qf label=skep.guid=web) touch /tmp/go');
  await net.startAgent('h2');
  await shows(net, 'logs web', 'version 1');
  expect((await net.insist(['logs', 'web'])).match(/set-up/g)).toHaveLength(1);
}

async function updatesAndUploads(net: NetworkHosts): Promise<void> {
  const update = (file: string) => [
    'update',
    'web',
    '-y',
    '--no-setup',
    '--download',
    `http://files/${file}:/app`,
  ];
  const broken = await net.skep(update('3.tgz'));
  expect(broken.code).not.toBe(0);
  expect(broken.stdout + broken.stderr).toContain('files responded with status 404');
  await net.insist(update('2.tgz'));
  const upload = ['--upload', '/app/run.sh=http://files/cgi-bin/up', '--time-limit', '5m'];
  await net.insist(['task', 'run', '--like', 'web', ...upload, '--', 'true']);
  await shows(net, 'exec files -- cat /www/got', 'got echo version 2');
  const late = await net.skep([
    'task',
    'run',
    'late',
    testImage,
    '--time-limit',
    '1s',
    '--setup',
    'sleep 1000',
  ]);
  expect([late.code, late.stderr]).toEqual([1, expect.stringContaining('time limit')]);
}

longTest(
  'runs a program from an archive that only its application can reach, and setup survives a killed agent',
  async () => {
    const net = await networkHosts({ servers: 1, count: 2 });
    try {
      const flags = ['--app', 'shop', '--expose', '80', '--check', 'tcp:80', ...on('h1')];
      await net.insist(['run', 'files', testImage, ...flags, '--', 'sh', '-c', fileServer]);
      await reachesOnlyWhatItMay(net);
      await survivesTheAgent(net);
      await updatesAndUploads(net);
    } finally {
      await net.remove();
    }
  },
  900_000,
);
