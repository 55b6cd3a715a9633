/**
 * Scenarios 41 and 42: a database is repeatedly failed over, moved and restored while it writes a ledger. Two databases run
 * concurrently, one on XFS and one on ext4.
 */
import { messageOf } from '../../../src/base/core/errors.ts';
import { eventually } from '../../kit/wait.ts';
import { outside, timeAfter } from '../checker/periods.ts';
import { imageOf, loadImage } from '../hosts/images.ts';
import { type Dialect, Ledger } from '../hosts/ledger.ts';
import { clearAway, decides, types } from '../hosts/operator.ts';
import { rig } from '../hosts/rig.ts';
import { homes, mountDisks } from '../hosts/storage.ts';
import { call, type Row, type RowDefinition } from '../row.ts';

interface Database extends Dialect {
  readonly image: string;
  /** The trailing arguments of `skep run`. */
  readonly options: string;
}

const mariadb: Database = {
  image: 'mariadb',
  options: `-m 512 -v data:/var/lib/mysql --ready tcp:3306 -- mariadbd --no-defaults --datadir=/var/lib/mysql --skip-name-resolve --innodb-log-file-size=8M`,
  client: ['mariadb', '--no-defaults', '--batch', '--unbuffered', '--skip-column-names', 'test'],
  schema: 'CREATE TABLE ledger (id int PRIMARY KEY, note varchar(200) UNIQUE) ENGINE=InnoDB;',
  check: { sql: 'CHECK TABLE ledger EXTENDED;', sound: /^test\.ledger\tcheck\tstatus\tOK$/ },
};

/** Frequent checkpoints keep both files changing. Stopping the container kills the client. */
const sqlite: Database = {
  image: 'sqlite',
  options: '-v data:/data --init -- sleep 1000000',
  client: [
    'sqlite3',
    '-bail',
    ...['.timeout 10000', '.output /dev/null', 'PRAGMA wal_autocheckpoint = 50', '.output'].flatMap(
      (line) => ['-cmd', line],
    ),
    '/data/ledger.db',
  ],
  schema: 'PRAGMA journal_mode = WAL; CREATE TABLE ledger (id INTEGER PRIMARY KEY, note TEXT UNIQUE);',
  check: { sql: 'PRAGMA journal_mode; PRAGMA integrity_check;', sound: /^wal\nok$/ },
};

const rounds = 10;
const standbyCells = { XFS: 'h2', ext4: 'h3' } as const;

interface Lane {
  readonly row: Row;
  readonly ledger: Ledger;
  readonly db: string;
  readonly volume: string;
  readonly home: string;
  readonly other: string;
}

/** The data lost in one step, after the database has passed its integrity check. */
interface Outcome {
  /** Missing rows that the operator was not warned about. */
  readonly untold: number;
  readonly missing: number;
}

async function outcomeOf({ ledger }: Lane, from = Infinity): Promise<Outcome> {
  const { missing } = await ledger.audit();
  return { untold: outside(missing, { from }).length, missing: missing.length };
}

/** Rejects an older copy. Even with an accurate timestamp, it would prove nothing about the requested one. */
function timeOfCopy(words: string, question: string, askedAt: number): number {
  const at = timeAfter(words, question);
  if (at < askedAt - 1_000) throw new Error(`it offers an older copy: ${question}`);
  return at;
}

/** The old host is only partitioned, so the ledger keeps writing there until the copy starts. */
async function takeOver(lane: Lane): Promise<Outcome> {
  const { row, db, volume, home, other } = lane;
  const askedAt = Date.now();
  await types(row, `skep volume standby ${volume} --host ${other} --now`);
  const back = row.lose(home);
  const cutAt = Date.now();
  await rig('partition', home);
  // The command is rejected until the old host is considered lost.
  await row.wait(7_000);
  const question = await decides(row, `skep volume takeover ${volume}`);
  if (!question.includes('may still be running and writing'))
    throw new Error(`no warning of later writes: ${question}`);
  await row.startedElsewhere(db, 0, cutAt, 60_000);
  await rig('heal', home);
  back();
  return await outcomeOf(lane, timeOfCopy('Writes from', question, askedAt));
}

async function moveHome(lane: Lane): Promise<Outcome> {
  const { row, volume, home } = lane;
  await eventually(`${home} is back`, async () => {
    const { rows } = await row.lab.cluster.client('h1').call('listCells', { query: {} }, call());
    if (!rows.some(({ presence }) => presence.cellId === home)) throw new Error('it is away');
  });
  await types(row, `skep volume move ${volume} ${home}`);
  return await outcomeOf(lane);
}

async function restore(lane: Lane): Promise<Outcome> {
  const { row, volume } = lane;
  const askedAt = Date.now();
  await types(row, `skep volume backup ${volume}`);
  const question = await decides(row, `skep volume restore ${volume}`);
  return await outcomeOf(lane, timeOfCopy('All writes since', question, askedAt));
}

async function playLane(row: Row, database: Database, type: keyof typeof homes): Promise<void> {
  const app = `${row.prefix}-${type.toLowerCase()}`;
  const [db, volume, home, other] = [`${app}-db`, `${app}/data`, homes[type], standbyCells[type]];
  const ledger = new Ledger(row.lab.engines, db, database);
  const lane = { row, ledger, db, volume, home, other };
  row.replaced.add(db);
  await loadImage(database.image, [home, other]);
  await types(row, `skep volume create ${volume} --host ${home}`);
  await types(row, `skep run ${db} ${imageOf(database.image)} --app ${app} --pull never ${database.options}`);
  const steps = { takeovers: takeOver, moves: moveHome, restores: restore };
  const outcomes = new Map(Object.keys(steps).map((name) => [name, [] as Outcome[]]));
  try {
    await ledger.start();
    await types(
      row,
      `skep volume backup-config ${volume} --to /var/backups/skep/${app} --schedule never >/dev/null`,
    );
    for (let round = 1; round <= rounds; round++) {
      for (const [name, step] of Object.entries(steps)) outcomes.get(name)?.push(await step(lane));
      row.say(`${type}, round ${round}: ${JSON.stringify([...outcomes.values()].map((all) => all.at(-1)))}`);
    }
  } catch (error) {
    // Report it now, because the other lane may keep running for minutes.
    row.say(`${type} broke off: ${messageOf(error)}`);
    throw error;
  } finally {
    await ledger.stop();
  }
  for (const [name, all] of outcomes) {
    // A takeover or restore that loses no rows cannot have used the copy.
    const good = all.filter(({ untold, missing }) => untold === 0 && (name === 'moves' || missing > 0));
    row.count(
      `${type}: ${name} with a sound database and every row that was promised`,
      good.length,
      rounds,
      true,
    );
  }
  row.count(`${type}: acknowledged rows`, ledger.acknowledged, 60 * rounds, true);
  await clearAway([db], [volume]);
}

async function playLanes(row: Row, database: Database): Promise<void> {
  await mountDisks();
  await loadImage(database.image, []);
  const ends = await Promise.allSettled([playLane(row, database, 'XFS'), playLane(row, database, 'ext4')]);
  for (const end of ends) if (end.status === 'rejected') throw end.reason;
}

export const mariadbCopies: RowDefinition = {
  id: 41,
  name: 'mariadb',
  fault: 'MariaDB is failed over, moved and restored ten times each, on XFS and ext4',
  outcome: 'Integrity checks pass, and no row is lost outside the reported periods',
  hasLoad: false,
  play: (row) => playLanes(row, mariadb),
};

export const sqliteCopies: RowDefinition = {
  id: 42,
  name: 'sqlite',
  fault: 'SQLite in WAL mode is failed over, moved and restored in the same way',
  outcome: 'Integrity checks pass, and no row is lost outside the reported periods',
  hasLoad: false,
  play: (row) => playLanes(row, sqlite),
};
