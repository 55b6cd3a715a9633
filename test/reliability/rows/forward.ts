/** Scenario 103: psql and pg_dump on a user's machine through `skep forward`, and a dump through `skep cp`. */
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { run } from '../../kit/e2e-cluster.ts';
import { skepProgram } from '../../kit/program.ts';
import { eventually } from '../../kit/wait.ts';
import { imageOf, loadImage } from '../hosts/images.ts';
import { clearAway, types } from '../hosts/operator.ts';
import { must, rootOf } from '../hosts/rig.ts';
import type { Row, RowDefinition } from '../row.ts';

const home = 'h4';
const rows = 200_000;

/** A user's machine with a context. `types` runs and logs a command there, and throws on an unexpected exit status. */
function laptop(row: Row) {
  const directory = mkdtempSync(join(tmpdir(), 'skep-laptop-'));
  const login = { PGHOST: '127.0.0.1', PGPORT: '15432', PGUSER: 'postgres', PGPASSWORD: 'secret' };
  const env = { ...process.env, ...login, XDG_CONFIG_HOME: directory, SKEP_CONTEXT: 'ann' };
  async function typesHere(command: string, status = 0): Promise<string> {
    const script = `cd ${directory}; skep() { ${skepProgram.join(' ')} "$@"; }; exec 2>&1; ${command}`;
    const { code, stdout } = await run('sh', ['-c', script], { env, deadlineMs: 180_000 });
    row.say(
      [`laptop$ ${command}`, ...stdout.trimEnd().split('\n')]
        .join(`\n${' '.repeat(16)}`)
        .replaceAll(row.prefix, 'APP'),
    );
    if (code !== status) throw new Error(`${command}: status ${code}: ${stdout.slice(-1_000)}`);
    return stdout.trim();
  }
  return { directory, env, types: typesHere };
}
type Laptop = ReturnType<typeof laptop>;

async function throughFaults(row: Row, here: Laptop, db: string): Promise<void> {
  const counts = async (what: string): Promise<void> => {
    const found = Number(await here.types(`psql -Atc 'SELECT count(*) FROM notes'`));
    row.count(`rows that psql lacks ${what}`, rows - found, 0);
  };
  await here.types(
    `psql -c 'CREATE TABLE notes AS SELECT n, md5(n::text) FROM generate_series(1, ${rows}) n'`,
  );
  await here.types(
    'pg_dump -f dump.sql && createdb again && psql -q -o /dev/null -v ON_ERROR_STOP=1 -f dump.sql again',
  );
  const sum = `-Atc "SELECT md5(string_agg(md5, '' ORDER BY n)) FROM notes"`;
  const sums = (await here.types(`psql ${sum} && psql ${sum} again`)).split('\n');
  row.holds('a database from the dump has the same rows', sums.length === 2 && sums[0] === sums[1]);
  await here.types(
    `skep cp dump.sql ${db}:/var/lib/postgresql/data && skep cp ${db}:/var/lib/postgresql/data/dump.sql back.sql && cmp dump.sql back.sql`,
  );

  await here.types(`skep restart ${db} --yes`);
  await counts('after the instance was replaced');

  const server = (await here.types('skep ctx show -o json')).match(/\d+\.\d+\.\d+\.1(\d):7400/)?.[1];
  const waiting = here.types(`psql -c 'SELECT pg_sleep(150)'`, 2);
  await eventually('the long query runs', async () => {
    const { stdout } = await run(
      'psql',
      ['-Atc', "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'"],
      { env: here.env, deadlineMs: 20_000 },
    );
    if (stdout === '') throw new Error('it does not');
  });
  const start = await row.cutPower(`h${server}`);
  try {
    row.holds(
      'an open connection ends with an error when its server loses power',
      /connection/.test(await waiting),
    );
    await counts('while that server is off');
  } finally {
    await start();
  }
  await row.lab.cluster.whole();
}

export const forward: RowDefinition = {
  id: 103,
  name: 'forward',
  fault: 'The instance behind `skep forward` is replaced, and the server loses power',
  outcome: '`psql` and `pg_dump` receive all rows',
  packages: ['postgresql-client'],
  hasLoad: false,
  async play(row) {
    const [db, volume] = [`${row.prefix}-db`, `${row.prefix}/data`];
    row.replaced.add(db);
    await loadImage('postgres', ['h1', home]);
    await types(row, `skep volume create ${volume} --host ${home}`);
    await types(
      row,
      `skep run ${db} ${imageOf('postgres')} --app ${row.prefix} --pull never -m 512 -e POSTGRES_PASSWORD=secret --ready tcp:5432 -v data:/var/lib/postgresql/data`,
    );
    const here = laptop(row);
    for (const [name, roles] of [
      ['ann', '--console'],
      ['bob', ''],
    ]) {
      await must(
        'h1',
        `rm -f ${name}.json; skep user add ${row.prefix}-${name} --role operator ${roles} --file ${name}.json`,
      );
      await here.types(`SKEP_CONTEXT= skep ctx add --name ${name} ${rootOf('h1')}/root/${name}.json`);
    }
    for (const words of [`forward ${db} 15432:5432`, `cp ${db}:/etc/hosts .`])
      await here.types(`skep --context bob ${words}`, 8);
    const [command, ...program] = skepProgram;
    const child = spawn(command, [...program, 'forward', db, '15432:5432'], { env: here.env });
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (text: Buffer) => row.say(`skep forward: ${text.toString().trim()}`));
    try {
      await eventually('PostgreSQL answers', async () => {
        const { code, stdout } = await run('pg_isready', [], { env: here.env, deadlineMs: 20_000 });
        if (code !== 0) throw new Error(stdout);
      });
      await throughFaults(row, here, db);
      const audit = await here.types(`skep audit | grep 'requested '`);
      row.holds(
        'the audit log has the forward and both copies',
        ['forward connections', 'copy files to', 'from the container'].every((words) =>
          audit.includes(words),
        ),
      );
    } finally {
      child.kill();
      rmSync(here.directory, { recursive: true });
    }
    await clearAway([db], [volume]);
  },
};
