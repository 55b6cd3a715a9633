/** Scenario 40: PostgreSQL keeps a ledger through everything that can happen to its volume. */
import { outside, type Period, timeAfter } from '../checker/periods.ts';
import { signalAgent, startAgent } from '../hosts/cluster.ts';
import { imageOf, loadImage } from '../hosts/images.ts';
import { type Dialect, type Entry, Ledger } from '../hosts/ledger.ts';
import { clearAway, decides, types } from '../hosts/operator.ts';
import { must, rig } from '../hosts/rig.ts';
import { homes, mountDisks } from '../hosts/storage.ts';
import type { Row, RowDefinition } from '../row.ts';

const dialect: Dialect = {
  client: [
    'psql',
    '-qAt',
    '-v',
    'ON_ERROR_STOP=1',
    'host=db user=postgres connect_timeout=2 tcp_user_timeout=3000',
  ],
  schema: `BEGIN; CREATE EXTENSION amcheck; CREATE TABLE ledger (id int PRIMARY KEY, note text UNIQUE); COMMIT;`,
  check: {
    sql: `SELECT count(*) FROM verify_heapam('ledger');
SELECT bt_index_check('ledger_pkey', true), bt_index_check('ledger_note_key', true);`,
    sound: /^0\n\|$/,
  },
};

interface Scene {
  readonly row: Row;
  readonly ledger: Ledger;
  readonly db: string;
  readonly volume: string;
}

const first = homes.XFS;
const second = homes.ext4;
const third = 'h3';

async function isWhole({ row, ledger }: Scene, what: string): Promise<void> {
  row.count(`acknowledged rows that are missing: ${what}`, (await ledger.audit()).missing.length, 0);
}

/** The step must lose rows, or it would prove nothing about the message. */
async function lostOnly({ row, ledger }: Scene, what: string, period: Period): Promise<readonly Entry[]> {
  const { missing } = await ledger.audit();
  row.count(`rows that ${what} leaves out`, missing.length, 20, true);
  row.count(
    `of ${missing.length} rows that ${what} leaves out, outside the stated period`,
    outside(missing, period).length,
    0,
  );
  row.time(
    'its begin → the first missing row',
    (missing[0]?.acknowledgedAt ?? Infinity) - period.from,
    15_000,
  );
  return missing;
}

async function kills(scene: Scene): Promise<void> {
  const { row, ledger, db } = scene;
  const killedAt = Date.now();
  await must(first, `docker kill $(docker ps -q --filter label=skep.guid=${db})`);
  await row.startedElsewhere(db, 0, killedAt, 60_000);
  await isWhole(scene, 'the container is killed');

  await signalAgent(first, 'KILL', false);
  // Long enough for the cell to be considered lost.
  await row.wait(12_000);
  await ledger.grows();
  await startAgent(first);
  await row.lab.cluster.whole();
  await isWhole(scene, 'the agent is killed');

  await rig('kill-docker', first);
  await ledger.grows(100);
  await rig('start-docker', first);
  await row.lab.cluster.whole();
  await isWhole(scene, 'dockerd is killed');

  const start = await row.cutPower(first);
  await row.wait(12_000);
  await types(row, `skep why ${db}`);
  await start();
  await isWhole(scene, 'the host loses its power');
  const starts = row.lab.engines.events.filter(({ guid, action }) => guid === db && action === 'start');
  row.count('starts on another host meanwhile', starts.filter(({ host }) => host !== first).length, 0);
  row.count('starts beyond the first, the kill and the power cut', starts.length - 3, 0);
}

async function updateAndUndo(scene: Scene): Promise<void> {
  const { row, ledger, db } = scene;
  await types(row, `skep update ${db} --healthy-for 1s --watch-for 2s --yes -- postgres -c cluster_name=new`);
  await isWhole(scene, 'an update');
  const updated = await ledger.ask('SHOW cluster_name;');
  const question = await decides(row, `skep rollback ${db} --data`);
  await lostOnly(scene, 'the undo', { from: timeAfter('rolled back to', question) });
  const undone = await ledger.ask('SHOW cluster_name;');
  row.holds(
    'the undo returns to the old definition',
    updated === 'new\n' && undone === '\n',
    updated + undone,
  );
}

async function takeOver(scene: Scene): Promise<void> {
  const { row, ledger, db, volume } = scene;
  await types(row, `skep volume standby ${volume} --host ${third} --now`);
  await ledger.grows(100);
  const start = await row.cutPower(second);
  const cutAt = Date.now();
  await row.wait(10_000);
  const why = await types(row, `skep why ${db}`);
  row.holds('skep why offers the takeover', why.includes(`skep volume takeover ${volume}`));
  const question = await decides(row, `skep volume takeover ${volume}`);
  const period = { from: timeAfter('Writes from', question), until: timeAfter('was lost at', question) };
  const lost = await lostOnly(scene, 'the takeover', period);

  await start();
  await row.lab.cluster.whole();
  await ledger.grows(100);
  await isWhole(scene, 'the old home returns');
  const starts = row.lab.engines.events.filter(
    ({ guid, action, at }) => guid === db && action === 'start' && at > cutAt,
  );
  row.holds('nothing starts on the old data', starts.map(({ host }) => host).join() === third);
  await types(row, `skep volume show ${volume}`);

  const [, aside] = /retains it separately as (\S+)\. /.exec(question) ?? [];
  await decides(row, `skep volume use ${volume} ${aside}`);
  const { present, missing } = await ledger.audit();
  const gone = [
    ...lost.filter(({ id }) => !present.has(id)),
    ...missing.filter(({ sentAt }) => sentAt < cutAt),
  ];
  row.count('rows of the old home that are not in the set kept aside', gone.length, 0);
}

export const postgresLedger: RowDefinition = {
  id: 40,
  name: 'postgres',
  fault:
    "PostgreSQL's container, agent, Docker and host fail. It is updated, rolled back, moved and failed over",
  outcome: 'The rollback and failover lose only rows from the reported periods',
  headline: /outside the stated period/,
  hasLoad: false,
  async play(row) {
    const [db, client, volume] = [`${row.prefix}-db`, `${row.prefix}-client`, `${row.prefix}/data`];
    row.replaced.add(db).add(client);
    await mountDisks();
    await loadImage('postgres', ['h1', first, second, third]);
    const both = `${imageOf('postgres')} --app ${row.prefix} --pull never`;
    await types(row, `skep volume create ${volume} --host ${first}`);
    await types(
      row,
      `skep run ${db} ${both} --service db -m 512 -e POSTGRES_PASSWORD=ledger --ready tcp:5432 -v data:/var/lib/postgresql/data --standby`,
    );
    await types(
      row,
      `skep run ${client} ${both} -e PGPASSWORD=ledger --constraint node.hostname==h1 --init -- sleep 1000000`,
    );
    const ledger = new Ledger(row.lab.engines, client, dialect);
    const scene = { row, ledger, db, volume };
    try {
      await ledger.start();
      await kills(scene);
      await updateAndUndo(scene);
      await types(row, `skep volume move ${volume} ${second}`);
      await isWhole(scene, 'a move');
      await takeOver(scene);
    } finally {
      await ledger.stop();
    }
    row.count('acknowledged rows', ledger.acknowledged, 500, true);
    await clearAway([db, client], [volume]);
  },
};
