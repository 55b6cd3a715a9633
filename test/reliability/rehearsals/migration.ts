/** Scenario 108: a PostgreSQL migration that fails only on real data. The live service stays up throughout. */

import type { Rehearsal } from '../../../src/model/rehearsal.ts';
import { eventually } from '../../kit/wait.ts';
import type { Playable } from '../definition.ts';
import { type Fixture, homes, isClean, makeHosts, query, up } from './hosts.ts';

export const rehearsalRow: Playable = {
  id: 108,
  name: 'rehearsal',
  fault: 'A migration that fails only on real PostgreSQL data is rehearsed on ext4 and XFS during writes',
  outcome: 'The report shows the error, no request or row is lost, and the test copy stays isolated',
  headline: /pause of the live/,
  play: async (notes) => play(await makeHosts(notes)),
};

const seeded = 200_000;
const unique = 'CREATE UNIQUE INDEX one_mail ON people (mail)';
const destructive = 'DELETE FROM people; ALTER TABLE people ADD COLUMN age int';

/** Each request is a new connection that adds a row. */
const writer = `i=0; while [ ! -e /tmp/stop ]; do i=$((i+1))
if psql -qAt -v ON_ERROR_STOP=1 -c "INSERT INTO people (mail) VALUES (\\$\\$live-$i\\$\\$)"; then echo ok; else echo FAILED; fi; sleep 0.05; done`;

const newest = async ({ rig }: Fixture, application: string): Promise<Rehearsal> =>
  JSON.parse(await rig.must('h1', `skep rehearsal show ${application} -o json`)) as Rehearsal;

async function fails(fixture: Fixture, type: string, home: string): Promise<void> {
  const { notes, types } = fixture;
  const { code, said } = await types(up(home, '--rehearse', { sql: unique }));
  notes.holds(
    `${type}: the rehearsal fails, and shows the error of PostgreSQL`,
    code === 1 && /migrate +FAILED/.test(said) && said.includes('(mail)=(twice) is duplicated'),
  );
  notes.holds(
    `${type}: it says room and pause first`,
    /Disk space required on h\d: .*\nSkep will pause shop-h\d_db for at most 15s/.test(said),
  );
  const [volume] = (await newest(fixture, `shop-${home}`)).volumes;
  const how = type === 'XFS' ? 'snapshot' : 'copy';
  notes.holds(`${type}: the data is a ${how}`, volume?.from?.how === how);
  notes.time(`${type}: pause of the live database`, volume?.pauseMs ?? Infinity, 15_000);
}

/** Each path is also tried from the live service, to expose probes that could never succeed. */
async function isSealed({ rig, notes }: Fixture, real: string, copy: string): Promise<void> {
  const asks = (host: string, port: number) => `pg_isready -t 5 -h ${host} -p ${port}`;
  const addressOf = async (application: string) =>
    (await rig.must('h1', `skep exec ${application}_web -- nslookup -type=a db.${application}.skep.internal`))
      .match(/\d+\.\d+\.\d+\.\d+/g)
      ?.at(-1) ?? '';
  const ways = (who: string, address: string) => ({
    'the real service at its address': asks(address, 5432),
    'its published port on h1': asks(rig.addressOf('h1'), 15_432),
    'its published port on h2': asks(rig.addressOf('h2'), 15_432),
    'a web server outside': `sh -c 'printf "GET / HTTP/1.0\\r\\n\\r\\n" | nc -w 5 ${rig.addressOf('client')} 8000 | grep outside'`,
    'a name outside': `nslookup -type=a ${who}.outside.test`,
    "a name outside, through Docker's own server": `nslookup -type=a ${who}.outside.test 127.0.0.11`,
  });
  const address = await addressOf(real);
  const works = async (application: string, command: string) =>
    (await rig.shell('h1', `skep exec ${application}_web -- ${command}`)).code === 0;
  for (const [what, command] of Object.entries(ways('real', address))) {
    const fromCopy = ways('copy', address)[what as keyof ReturnType<typeof ways>];
    const [isOpen, leaks] = [await works(real, command), await works(copy, fromCopy)];
    notes.holds(
      `the real application reaches ${what}, and the copy does not`,
      isOpen && !leaks,
      `${isOpen} ${leaks}`,
    );
  }
  const questions = await rig.must('client', 'cat questions');
  notes.holds(
    'no question of the copy reaches the name server outside',
    /real\.outside/.test(questions) && !/copy\.outside/.test(questions),
  );
}

async function passes(fixture: Fixture, home: string): Promise<void> {
  const { rig, notes, types, must } = fixture;
  const real = `shop-${home}`;
  const { code, said } = await types(
    up(home, '--rehearse --keep 20m', { sql: destructive, greeting: 'new' }),
  );
  notes.holds(
    'a migration that works passes, with its time',
    code === 0 && /migrate +completed in \d/.test(said),
  );
  const { name } = await newest(fixture, real);
  const greeting = (application: string) => rig.must('h1', `skep exec ${application}_web -- cat /greeting`);
  notes.holds(
    'only the copy has the changed file',
    `${await greeting(real)} ${await greeting(name)}` === 'old new',
  );
  notes.holds(
    'the kept copy has the migrated data',
    (await query(fixture, name, 'SELECT count(age) + count(*) FROM people')) === '0',
  );
  await isSealed(fixture, real, name);
  await must(`skep rehearsal rm ${name} --yes`);
}

async function play(fixture: Fixture): Promise<void> {
  const { rig, notes, must } = fixture;
  for (const [type, home] of Object.entries(homes)) {
    const real = `shop-${home}`;
    await must(up(home));
    await query(fixture, real, `BEGIN; ${unique}; ROLLBACK`);
    await query(
      fixture,
      real,
      `INSERT INTO people (mail) SELECT 'p' || n FROM generate_series(3, ${seeded}) n`,
    );
    await query(fixture, real, "INSERT INTO people (mail) VALUES ('twice'), ('twice')");
    const instances = () => rig.must(home, `docker ps -q --filter label=skep.guid=${real}_db`);
    const before = await instances();
    const writing = rig.shell('h1', `skep exec ${real}_web -- sh -c '${writer}'`, 900_000);
    await eventually('the client writes', async () => {
      if (Number(await query(fixture, real, 'SELECT count(*) FROM people')) <= seeded)
        throw new Error('not yet');
    });
    await fails(fixture, type, home);
    if (type === 'XFS') await passes(fixture, home);
    await rig.must('h1', `skep exec ${real}_web -- touch /tmp/stop`);
    const answers = (await writing).stdout.trim().split('\n');
    const good = answers.filter((one) => one === 'ok').length;
    notes.count(`${type}: requests to the real database`, good, 20, true);
    notes.count(`${type}: of those, failed`, answers.length - good, 0);
    const rows = Number(await query(fixture, real, 'SELECT count(*) FROM people'));
    notes.count(`${type}: rows that are missing or too many`, Math.abs(seeded + good - rows), 0);
    notes.holds(`${type}: the real database was never restarted`, (await instances()) === before);
    await isClean(fixture, type);
  }
  await must('skep rehearsal ls; skep status');
  const alerts = await fixture.alerts();
  notes.holds(
    'the webhook has its test message, and no alert names a copy',
    alerts !== '' && !alerts.includes('-rehearsal-'),
  );
}
