/** Scenario 89: `skep why --at` explains an out-of-memory kill after the containers are gone. The scenario prints each report. */
import { timeWord } from '../../../src/api/timeline/story-command.ts';
import type { ClusterEvent } from '../../../src/model/event.ts';
import { eventually } from '../../kit/wait.ts';
import { startReceivers, urls } from '../hosts/alert-receivers.ts';
import { image } from '../hosts/load.ts';
import { clearAway, types } from '../hosts/operator.ts';
import { must, shell } from '../hosts/rig.ts';
import type { Row, RowDefinition } from '../row.ts';

const quickly = '--healthy-for 1s --watch-for 2s --yes';
/** Allocates 1 MiB every 1.5 s, up to CACHE_MB. */
const fills = `awk "BEGIN { for (s = 1; length(s) < 1048576;) s = s s; while (n < $CACHE_MB) { kept[++n] = n s; print \\"cache has \\" n \\" of $CACHE_MB MB\\"; fflush(); system(\\"sleep 1.5\\") } system(\\"sleep 100000\\") }"`;

async function runs(row: Row, name: string, flags: string, program: string): Promise<string> {
  const guid = `${row.prefix}-${name}`;
  row.replaced.add(guid);
  const command = `sh -c 'trap exit TERM; ${program} & wait $!'`;
  await must('h1', `skep run ${guid} ${image} --pull never -m 64 ${flags} -- ${command}`);
  return guid;
}

const firstEvent = (name: string, type: string): Promise<ClusterEvent> =>
  eventually(`${type} of ${name}`, async () => {
    const events = JSON.parse(await must('h1', `skep events ${name} --since 1h -o json`)) as ClusterEvent[];
    const found = events.find((event) => event.type === type);
    if (found === undefined) throw new Error('not yet');
    return found;
  });

function shows(row: Row, page: string, parts: Readonly<Record<string, RegExp>>): void {
  for (const [what, pattern] of Object.entries(parts)) row.holds(what, pattern.test(page));
}

async function killedForMemory(row: Row): Promise<void> {
  const onHost = '--constraint node.hostname==h4';
  const db = await runs(row, 'db', `${onHost} -e CACHE_MB=20`, fills);
  const web = await runs(row, 'web', `${onHost} -e CACHE_MB=4`, fills);
  await types(row, `skep update ${web} -e CACHE_MB=500 --message 'a larger cache' ${quickly}`);
  const { at } = await firstEvent(web, 'instance.crashed');
  await row.untilRunning(web, 1, 60_000);
  await types(row, `skep update ${web} -m 128 ${quickly}`);
  await types(row, `skep update ${web} -e CACHE_MB=8 ${quickly}`);
  const why = `skep why ${web} --at ${timeWord(at)}`;
  const evidence = {
    'the page names the kill and its host': /was OOM-killed at \S+ on h4/,
    'it has the last lines of the killed container': /\| cache has [4-6]\d of 500 MB\n.*\| Killed\n\n/,
    'it has the memory beside the limit of that time': /\n +memory +.*\d\dM.*\n +limit +64M/,
    'it names the neighbour': /-db\/0 +peak memory/,
    'it says that Skep started the instance again': /Skep restarted (it|the instance)/,
  };
  shows(row, await types(row, why), { ...evidence, 'it has the diff': /env CACHE_MB 4 → 500/ });
  await clearAway([web, db], []);
  await eventually('the definitions are gone', async () => {
    if ((await shell('h1', `skep history ${web}`)).code === 0) throw new Error('not yet');
  });
  const page = await types(row, why);
  const parts = [...Object.values(evidence), /env CACHE_MB changed/, /it was removed at/];
  row.count('report sections missing after the removal', parts.filter((one) => !one.test(page)).length, 0);
}

async function notReady(row: Row): Promise<void> {
  const busy = await runs(row, 'busy', "--ready 'cmd,every=2s:test ! -e /tmp/busy' -e CACHE_MB=1", fills);
  await must('h1', `skep exec ${busy}/0 -- touch /tmp/busy`);
  await firstEvent(busy, 'instance.unready');
  shows(row, await types(row, `skep why ${busy} --at now`), {
    'a failing readiness check is on the page': /stopped being ready[^]*0 of 1 instance ready/,
  });
  await types(row, `skep stop ${busy} --yes`);
  shows(row, await types(row, `skep why ${busy} --at now`), { 'so is a stop': /was stopped at \S+ by root/ });
  await clearAway([busy], []);
}

async function hostLost(row: Row): Promise<void> {
  const receivers = await startReceivers();
  try {
    await must('h1', `skep alert add ${urls.webhook} 2>&1`);
    const others = ['h1', 'h2', 'h3'].map((host) => `--constraint node.hostname!=${host}`).join(' ');
    const api = await runs(row, 'api', `${others} -e CACHE_MB=2`, fills);
    const { cellId: host = '' } = await firstEvent(api, 'instance.running');
    shows(row, await types(row, `skep why ${api} --at now`), {
      'a calm time has no crash': /recorded no crash/,
    });
    const start = await row.cutPower(host);
    const story = await eventually('the alert', async () => {
      const command = receivers.hooks.find(({ data }) => data.code === 'cell.lost')?.data.story;
      if (!command) throw new Error('not yet');
      return command;
    });
    await firstEvent('webhook', 'alert.sent');
    shows(row, await types(row, `TZ=Asia/Tokyo ${story}`), {
      'the command of the alert tells of the loss and the alert': /went down at[^]*sent an alert to webhook/,
    });
    shows(row, await types(row, `skep why ${api} --at now`), {
      'the page of a moved service has its replacement': /lost its host[^]*started a replacement on/,
      'it says which lines are away': /\nMissing\n[^]*the host that stores the logs is down/,
    });
    await start();
    await row.lab.cluster.whole();
    await clearAway([api], []);
  } finally {
    await shell('h1', 'skep alert rm webhook --yes');
    receivers.stop();
  }
}

export const history: RowDefinition = {
  id: 89,
  name: 'history',
  fault:
    'A service runs out of memory after an update, is updated twice more and is removed. A host loses power',
  outcome: '`skep why --at` shows the kill, the change, the last log lines and memory usage',
  headline: /report sections missing/,
  hasLoad: false,
  async play(row) {
    await killedForMemory(row);
    await notReady(row);
    await hostLost(row);
  },
};
