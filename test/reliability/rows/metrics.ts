/** Scenario 90: metric history for a container that burns CPU and runs out of memory, for its volume and for a route. */
import { spawnSync } from 'node:child_process';
import { Readable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import type { MetricHistory } from '../../../src/api/metrics/history-shapes.ts';
import { metricsPath } from '../../../src/api/paths.ts';
import { eventually } from '../../kit/wait.ts';
import { image } from '../hosts/load.ts';
import { clearAway, types } from '../hosts/operator.ts';
import { addressOf, must, shell } from '../hosts/rig.ts';
import { call, type Row, type RowDefinition } from '../row.ts';

const mb = 2 ** 20;
const route = 'metrics.test';
const partial = 'test $? -ne 0';

/** Allocates 1 MB per second that the kernel cannot reclaim. */
const greedy = `(while :; do :; done) &
while head -c 1000000 /dev/zero >>/dev/shm/ballast; do sleep 1; done; exit 1`;
const failing = `mkdir /www/cgi-bin; echo ok >/www/index.html
printf "#!/bin/sh\\necho Status: 500; echo" >/www/cgi-bin/bad; chmod +x /www/cgi-bin/bad; exec httpd -f -p 80 -h /www`;

const top = async (words: string): Promise<MetricHistory> =>
  JSON.parse((await shell('h1', `skep top ${words} -o json`)).stdout) as MetricHistory;

async function countsRequests(row: Row, web: string): Promise<void> {
  await types(row, `skep route add ${route} ${web} --port 80 --https off`);
  const ask = (host: string, path: string, times: number) =>
    must(
      'h4',
      `for i in $(seq ${times}); do curl -so /dev/null -H 'Host: ${route}' ${addressOf(host)}${path}; done`,
    );
  await row.wait(5_000);
  await ask('h1', '/', 30);
  await ask('h2', '/cgi-bin/bad', 7);
  await row.wait(5_000);
  await must('h1', 'kill -s USR2 $(pgrep --oldest --full /var/lib/skep/proxy/master[.]sock)');
  await row.wait(3_000);
  await ask('h1', '/', 13);
  await row.wait(5_000);
  await types(row, 'skep top --routes');
  const { requests, errors } = (await top(`--routes ${route}`)).series[0]?.total ?? {};
  row.holds(
    'two edge hosts count 50 requests and 7 errors, across a reload',
    requests === 50 && errors === 7,
  );
  const scrape = row.lab.cluster.client('h1').download(metricsPath, call());
  const text = Buffer.concat(await Readable.from(scrape).toArray()).toString();
  row.say(
    text
      .split('\n')
      .filter((line) => /^skep_(lrp|route)/.test(line))
      .join('\n'),
  );
  row.holds(
    'Prometheus gets the requests of h1',
    text.includes(`skep_route_requests_total{route="${route}"} 43`),
  );
  const lint = spawnSync('promtool', ['check', 'metrics'], { input: text, encoding: 'utf8' });
  row.holds('promtool accepts /metrics', lint.status === 0, lint.stderr);
}

/** Checks that the terminal UI shows charts in a real 80×24 terminal. */
async function showsCharts(row: Row, guid: string): Promise<void> {
  const tmux = (...words: string[]): string =>
    spawnSync('tmux', ['-u', '-L', row.prefix, ...words], { encoding: 'utf8' }).stdout;
  const shows = (pattern: RegExp): Promise<string> =>
    eventually(`the screen shows ${pattern}`, async () => {
      const screen = tmux('capture-pane', '-p');
      if (!pattern.test(screen)) throw new Error(screen);
      return screen;
    });
  const rig = fileURLToPath(new URL('../../rig/rig.sh', import.meta.url));
  tmux('new', '-d', '-x', '80', '-y', '24', `${rig} exec h1 skep ui`);
  try {
    await shows(/greedy/);
    tmux('send', `:metrics ${guid}`, 'Enter');
    for (const span of ['hour', 'day', 'month']) {
      row.say(`\n${await shows(new RegExp(`\\[${span}\\][^]*memory[^]*update +U[^]*crash +C[^]*lost +L`))}`);
      tmux('send', 'Tab');
    }
  } finally {
    tmux('kill-server');
  }
}

async function play(row: Row): Promise<void> {
  const [guid, web, volume] = [`${row.prefix}-greedy`, `${row.prefix}-web`, `${row.prefix}/data`];
  for (const one of [guid, web]) row.replaced.add(one);
  const common = `${image} --pull never --stop-grace 1s --app ${row.prefix}`;
  await types(
    row,
    `skep run ${web} ${common} -m 16 --expose 80 --check tcp:80 -v data:/data --constraint node.hostname==h4 -- sh -c 'head -c 5000000 /dev/zero >/data/file; ${failing}'`,
  );
  await types(
    row,
    `skep run ${guid} ${common} -m 48 --cpus 0.2 --constraint node.hostname==h5 -- sh -c '${greedy}'`,
  );
  await countsRequests(row, web);
  const crashed = await eventually('the history has the crash', async () => {
    const { series } = await top(`${guid} --every 1m`);
    if (!series[0]?.total.restarts) throw new Error(JSON.stringify(series));
    return series[0];
  });
  const { memoryBytes = 0, memoryLimitBytes, cpuPeakPercent = 0 } = crashed.total;
  row.holds('the memory grew towards its limit', memoryBytes > 24 * mb && memoryLimitBytes === 48 * mb);
  row.holds('the CPU was near its limit of 20 %', cpuPeakPercent > 8 && cpuPeakPercent < 25);

  const elsewhere = '--constraint node.hostname==h4';
  await types(row, `skep update ${guid} -m 256 ${elsewhere} --healthy-for 1s --watch-for 2s --yes`);
  await row.wait(65_000);
  const start = await row.cutPower('h5');
  await eventually('the answer names h5', () =>
    must('h1', `skep top ${guid} --since 1h 2>&1 | grep 'h5 has been down'`),
  );
  await types(row, `skep top ${guid} --every 1m; ${partial}`);
  await start();
  await row.lab.cluster.whole();
  const [whole] = (await top(`${guid} --every 1m`)).series;
  row.holds(
    'one series goes on across the update, two cells and a power cut',
    whole?.cells.join() === 'h4,h5' && (whole.total.restarts ?? 0) > 0,
  );
  const at = new Date(crashed.points.find(({ restarts }) => restarts)?.at ?? 0).toISOString();
  for (const words of [`${guid} --every 1m`, `--host h5 --at ${at}`, '--since 1h', '--volumes'])
    await types(row, `skep top ${words}`);
  row.holds(
    'the volume has its size',
    ((await top(`--volumes ${volume}`)).series[0]?.total.sizeBytes ?? 0) >= 5e6,
  );
  await showsCharts(row, guid);
  await must('h1', `skep route rm -y ${route}`);
  await clearAway([guid, web], [volume]);
  row.holds('a removed LRP keeps its history', (await top(`${guid} --since 1h`)).series.length === 1);
}

export const metrics: RowDefinition = {
  id: 90,
  name: 'metrics',
  fault: 'A busy container runs out of memory and moves, then its old host loses power',
  outcome:
    'Metrics form one series, two edge hosts count each request once across a reload, and promtool accepts `/metrics`',
  packages: ['prometheus'],
  hasLoad: false,
  play,
};
