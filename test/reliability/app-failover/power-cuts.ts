/** Cuts the power of a real application's host while a client writes. The disk loses all unsynced writes. */
import { eventually } from '../../kit/wait.ts';
import type { Application } from '../apps/application.ts';
import type { Verdict } from '../apps/ledger.ts';
import type { Playable } from '../definition.ts';
import { listVolumes, poll } from '../failover/shop.ts';
import { type Receivers, startReceivers, urls } from '../hosts/alert-receivers.ts';
import { type } from '../hosts/laptop.ts';
import { must, powerCutAt, rig, shell } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { deploy, maxLossMs, resetCluster, waitForProtection, withMirror } from './cluster.ts';
import { recordScreens } from './screens.ts';

interface Scenario {
  readonly id: number;
  readonly name: string;
  readonly title: string;
  readonly project: Application['name'];
  readonly override?: object;
  readonly cuts: number;
  readonly isMirrored?: true;
  readonly recordsScreens?: true;
}

const downtimeMaxMs = 120_000;

const scenarios: readonly Scenario[] = [
  {
    id: 210,
    name: 'power-wordpress',
    title: 'WordPress and MariaDB',
    project: 'wordpress',
    override: { services: { wordpress: { 'x-skep': { routes: ['blog.example.test'] } } } },
    cuts: 3,
    recordsScreens: true,
  },
  {
    id: 211,
    name: 'power-gitea-mirror',
    title: 'Gitea and mirrored PostgreSQL',
    project: 'gitea-postgres',
    override: withMirror,
    cuts: 2,
    isMirrored: true,
  },
  {
    id: 212,
    name: 'power-gitea-copies',
    title: 'Gitea and PostgreSQL with periodic copies',
    project: 'gitea-postgres',
    cuts: 3,
  },
  { id: 213, name: 'power-gitea-sqlite', title: 'Gitea with SQLite', project: 'gitea-sqlite', cuts: 2 },
];

export const powerCutRows = scenarios.map(
  (scenario): Playable => ({
    id: scenario.id,
    name: scenario.name,
    fault: `The host of ${scenario.title} loses power and unsynced writes, ${scenario.cuts} times`,
    outcome: scenario.isMirrored
      ? 'It fails over automatically with every commit, and the alert names the volumes that may not match'
      : 'It fails over automatically to a single instant within the loss limit, and all earlier writes are readable',
    headline: /downtime/,
    async play(notes) {
      await resetCluster(notes);
      const application = await deploy(notes, scenario.project, scenario.override);

      const receivers = await startReceivers();
      try {
        await must('h1', `skep alert add ${urls.mail} --to ops@example.test --name mail`);
        await cutRepeatedly(notes, scenario, application, receivers);
      } finally {
        for (const { at, subject, text } of await receivers.mails())
          notes.say(`alert at ${Math.round((at - notes.startedAt) / 1_000)} s: ${subject}\n${text}`);
        receivers.stop();
        await shell('h1', 'skep alert rm mail --yes');
      }
    },
  }),
);

async function cutRepeatedly(
  notes: Notes,
  { cuts, isMirrored, recordsScreens }: Scenario,
  application: Application,
  receivers: Receivers,
): Promise<void> {
  const failures: number[] = [];

  for (let cut = 1; cut <= cuts; cut += 1) {
    const startedAt = Date.now();
    const host = await prepareCut(notes, application);
    const survivor = host === 'h1' ? 'h2' : 'h1';

    const outage = () => cutPower(notes, application, host);
    await (recordsScreens && cut === 1 ? recordScreens(notes, survivor, application.name, outage) : outage());
    const cutAt = powerCutAt(host);
    failures.push(cutAt);

    await application.stopWriting();
    const verdict = await application.check(failures);
    const period = await reportedLoss(survivor);
    const lost = verdict.lost.filter(({ confirmedAt }) => confirmedAt > startedAt);

    notes.say(`cut ${cut} lost ${lost.length} writes; ${verdict.kept.length} are intact in total`);
    notes.time('period of lost writes', cutAt - (lost[0]?.confirmedAt ?? cutAt), maxLossMs);
    notes.count(
      'writes lost outside the reported period',
      lost.filter(({ confirmedAt }) => confirmedAt < period.from || confirmedAt > period.until).length,
      0,
    );

    const { violations } = verdict;
    if (isMirrored) await checkMirrored(notes, verdict, receivers, period.from);
    else notes.holds('the data is from a single instant', violations.length === 0, violations.join('; '));

    await rig('start', host);
  }
  await waitForProtection();
}

/** Waits until the standby copies have new writes of every kind, and returns the host to cut. */
async function prepareCut(notes: Notes, application: Application): Promise<string> {
  await application.startWriting();
  await application.waitForWrites(Date.now());
  const writtenAt = Date.now();

  const [files] = await poll('the new writes are synced', async () => {
    const copied = (await listVolumes()).filter(({ mirror }) => mirror === undefined);
    const behind = copied.find(
      ({ sets }) => !sets.some(({ kind, at }) => kind === 'standby' && at > writtenAt),
    );
    if (behind !== undefined) throw new Error(JSON.stringify(behind.problems));
    return copied;
  });
  if (files?.home === undefined) throw new Error(`${application.name} has no periodically copied volume`);

  await waitForProtection();
  await type(notes, `skep volumes && skep apps ${application.name}`, 'h1');
  return files.home;
}

async function cutPower(notes: Notes, application: Application, host: string): Promise<void> {
  notes.say(`cutting the power of ${host}`);
  await rig('kill', host, '--drop-writes');

  const servedAt = await application.waitForWrites(Date.now());
  notes.time('downtime', servedAt - powerCutAt(host), downtimeMaxMs);
}

async function reportedLoss(host: string): Promise<{ from: number; until: number }> {
  const periods = (await listVolumes(host)).flatMap(({ sets }) =>
    sets.flatMap((set) => set.lostWrites ?? []),
  );
  const [latest] = periods.sort((a, b) => b.until - a.until);
  if (latest === undefined) throw new Error('no volume reports a failover');
  return latest;
}

async function checkMirrored(
  notes: Notes,
  { lost }: Verdict,
  receivers: Receivers,
  from: number,
): Promise<void> {
  // A push is stored only in files. An attachment or repository that has lost its files must still be listed.
  const commits = lost.filter(
    ({ kind, state }) => kind === 'issue' || (kind !== 'push' && state !== 'unreadable'),
  );
  notes.holds('the database has every commit', commits.length === 0, JSON.stringify(commits));

  const time = new Date(from).toISOString().slice(11, 19);
  const alert = await eventually(`an alert reports the writes lost since ${time}`, async () => {
    const mail = (await receivers.mails()).find(({ text }) => text.includes(time));
    if (mail === undefined) throw new Error('none has arrived');
    return mail.text.replace(/\s+/g, ' ');
  });
  notes.holds(
    'the alert names the mismatch',
    /gitea\.folder.*may not match \S+postgres\.folder/.test(alert),
    alert,
  );
}
