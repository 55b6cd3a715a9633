/** Scenario 82: faults trigger alerts to a mail server and a webhook. The scenario prints each email. */

import { within } from '../../kit/wait.ts';
import { type Hook, type Receivers, startReceivers, urls } from '../hosts/alert-receivers.ts';
import { servers, signalAgent, startAgent } from '../hosts/cluster.ts';
import { image } from '../hosts/load.ts';
import { clearAway, types } from '../hosts/operator.ts';
import { must, shell } from '../hosts/rig.ts';
import type { Row, RowDefinition } from '../row.ts';

const password = 'hunter2-0f-the-row';
const firstWithinMs = 60_000;
/** A new leader waits two minutes before it resolves any alert. */
const endWithinMs = 200_000;
const quickly = '--healthy-for 1s --watch-for 2s --yes';
const serves = `sh -c 'trap exit TERM; sleep 100000 & wait'`;

interface Scene {
  readonly row: Row;
  readonly receivers: Receivers;
  /** The messages that the scenario expected. */
  readonly expected: Set<Hook>;
}

/**
 * Waits for a message in both receivers, prints the mail, and times the slower of them.
 * @param problem its code and subject
 */
async function arrives(
  scene: Scene,
  what: string,
  from: number,
  state: string,
  problem: string,
): Promise<Hook> {
  const { row, receivers, expected } = scene;
  const limitMs = state === 'firing' ? firstWithinMs : endWithinMs;
  const { hook, mail } = await within(limitMs + 60_000, `${state} ${problem}`, async () => {
    const hook = receivers.hooks.find(
      ({ at, type, data }) =>
        at > from && type === `alert.${state}` && `${data.code} ${data.subject}`.trim() === problem,
    );
    const mail = (await receivers.mails()).find(
      ({ at, subject }) =>
        at > from &&
        subject.endsWith(`: ${hook?.data.title}`) &&
        subject.includes('Resolved') === (state === 'resolved'),
    );
    if (hook !== undefined && mail !== undefined) return { hook, mail };
    throw new Error(`got ${receivers.hooks.map(({ type, data }) => `${type} ${data.title}`).join('; ')}`);
  });
  expected.add(hook);
  const lines = [`Subject: ${mail.subject}`, ...mail.text.trimEnd().split('\n').slice(1)];
  row.say(lines.map((line) => `| ${line.replaceAll(row.prefix, 'APP')}`).join(`\n${' '.repeat(14)}`));
  row.time(
    `${what} → ${state === 'firing' ? 'mail and webhook' : 'resolved'}`,
    Math.max(hook.at, mail.at) - from,
    limitMs,
  );
  return hook;
}

async function runs(row: Row, name: string, flags: string, command = serves): Promise<string> {
  const guid = `${row.prefix}-${name}`;
  row.replaced.add(guid);
  await must('h1', `skep run ${guid} ${image} --pull never -m 16 --app ${row.prefix} ${flags} -- ${command}`);
  return guid;
}

async function quietChanges({ row, receivers }: Scene, web: string): Promise<void> {
  const before = receivers.hooks.length;
  await types(row, 'skep cell drain h4 --yes');
  await types(row, `skep update ${web} -e COLOUR=blue ${quickly}`);
  await row.wait(30_000);
  await types(row, 'skep cell undrain h4');
  row.count('messages about a drain and a good update', receivers.hooks.length - before, 0);
}

/** Each step returns a function that waits for its alert to resolve, so the next fault can start right away. */
async function powerCut(scene: Scene): Promise<() => Promise<unknown>> {
  const { row } = scene;
  const host = await row.leader();
  const pinned = await runs(row, 'pinned', `--constraint node.hostname==${host}`);
  const cutAt = Date.now();
  const start = await row.cutPower(host);
  const { data } = await arrives(
    scene,
    "the leader's host loses power",
    cutAt,
    'firing',
    `cell.lost ${host}`,
  );
  row.holds('the message names the service that is down', data.affected.join().includes(pinned));
  const startedAt = Date.now();
  await start();
  await row.lab.cluster.whole();
  return () => arrives(scene, 'the host has power again', startedAt, 'resolved', `cell.lost ${host}`);
}

async function crash(scene: Scene): Promise<() => Promise<unknown>> {
  const { row } = scene;
  await must('h1', `printf ${password} | skep secret set ${row.prefix}-pw`);
  const fatal = `echo "FATAL: <b>@channel</b> login with $(cat /run/secrets/pw) refused"; exit 3`;
  const flags = `--secret ${row.prefix}-pw:/run/secrets/pw -v flag:/flag --constraint node.hostname==h5`;
  const api = await runs(row, 'api', flags, `sh -c 'until [ -e /flag/broken ]; do sleep 1; done; ${fatal}'`);
  const brokenAt = Date.now();
  await shell('h1', `skep exec ${api}/0 -- touch /flag/broken`);
  const { data } = await arrives(scene, 'a service crashes', brokenAt, 'firing', `lrp.unhealthy ${api}`);
  const said = JSON.stringify([data, await scene.receivers.mails()]);
  row.holds(
    'it has the last line, without the secret',
    data.lastLines.join().includes('FATAL') && !said.includes(password),
  );
  const mendedAt = Date.now();
  await types(row, `skep update ${api} ${quickly} -- ${serves}`);
  return () => arrives(scene, 'an update mends the service', mendedAt, 'resolved', `lrp.unhealthy ${api}`);
}

async function failedBackup(scene: Scene, volume: string): Promise<() => Promise<unknown>> {
  const { row } = scene;
  const backup = `skep volume backup ${volume}`;
  const configure = `skep volume backup-config ${volume}`;
  await must('h1', `${configure} --to /var/backups/skep/${row.prefix} --schedule never`);
  const failedAt = Date.now();
  await shell('h1', `${configure} --before 'echo the database does not answer; exit 1'; ${backup}`);
  await arrives(scene, 'a backup fails', failedAt, 'firing', `volume.backup ${volume}`);
  const mendedAt = Date.now();
  await must('h1', `${configure} --before true && ${backup}`);
  return () => arrives(scene, 'a backup works again', mendedAt, 'resolved', `volume.backup ${volume}`);
}

async function lostMajority(scene: Scene): Promise<void> {
  const { row, receivers } = scene;
  const restart = async (): Promise<void> => {
    await signalAgent('h1', 'KILL');
    await row.wait(500);
    await startAgent('h1');
  };
  const cutAt = Date.now();
  const starts = await Promise.all(['h2', 'h3'].map((host) => row.cutPower(host)));
  // Restart, so that the server has to read the channels from disk.
  await restart();
  await arrives(
    scene,
    'two of three servers lose power, and the third restarts',
    cutAt,
    'firing',
    'quorum.lost',
  );
  await restart();
  await row.wait(45_000);
  row.count('heartbeats without a majority', receivers.pings.filter((at) => at > cutAt + 2_000).length, 0);
  const startedAt = Date.now();
  await Promise.all(starts.map((start) => start()));
  await arrives(scene, 'the servers have power again', startedAt, 'resolved', 'quorum.lost');
  row.count('heartbeats since then', receivers.pings.filter((at) => at > startedAt).length, 1, true);
}

async function play(scene: Scene): Promise<void> {
  const { row, receivers, expected } = scene;
  const web = await runs(row, 'web', '-n 5');
  const volume = `${row.prefix}/data`;
  await runs(row, 'db', '-v data:/data --constraint node.hostname==h5');
  await types(row, `skep alert add ${urls.mail} --to ops@example.test`);
  const [key = ''] =
    /whsec_\S+/.exec(await must('h1', `skep alert add ${urls.webhook} --log-lines 2>&1`)) ?? [];
  await types(row, `skep alert add --heartbeat ${urls.heartbeat}`);
  for (const test of receivers.hooks) expected.add(test);
  await quietChanges(scene, web);
  const ends = [await powerCut(scene), await crash(scene), await failedBackup(scene, volume)];
  await types(row, 'skep alert ls');
  for (const end of ends) await end();
  await lostMajority(scene);
  const others = receivers.hooks.filter((hook) => !expected.has(hook));
  for (const { type, data } of others) row.say(`also: ${type} ${data.title}`);
  row.count('other or repeated messages to the webhook', others.length, 0);
  row.count('other or repeated mails', (await receivers.mails()).length - expected.size, 0);
  row.holds(
    'each webhook is signed',
    receivers.hooks.every((hook) => hook.isSignedBy(key)),
  );
  const copies = await Promise.all(
    servers.map((server) => must(server, 'cat /var/lib/skep/pki/alerts.json')),
  );
  row.holds('no copy on a disk shows a URL', !copies.join().includes('://'));
  await removeChannels();
  const guids = ['db', 'api'].map((name) => `${row.prefix}-${name}`);
  await clearAway(guids, [volume, `${row.prefix}/flag`]);
  await must('h1', `skep secret rm ${row.prefix}-pw --yes`);
}

const removeChannels = () =>
  shell('h1', 'for name in mail webhook heartbeat; do skep alert rm $name --yes; done');

export const alerts: RowDefinition = {
  id: 82,
  name: 'alerts',
  fault: 'The leader loses power, a service crashes, a backup fails and quorum is lost',
  outcome:
    'Email and webhook channels get one alert and one resolution for each. A drain and an update send none',
  headline: /mail and webhook/,
  packages: ['python3-aiosmtpd'],
  hasLoad: false,
  async play(row) {
    const receivers = await startReceivers();
    try {
      await play({ row, receivers, expected: new Set() });
    } catch (error) {
      await removeChannels();
      throw error;
    } finally {
      receivers.stop();
    }
  },
};
