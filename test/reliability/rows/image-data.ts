/** Scenario 53: PostgreSQL stores its data in the image's `VOLUME`, once inside a mounted volume and once with no mount. */

import { eventually } from '../../kit/wait.ts';
import { imageOf, loadImage } from '../hosts/images.ts';
import { clearAway, types } from '../hosts/operator.ts';
import { must } from '../hosts/rig.ts';
import type { Row, RowDefinition } from '../row.ts';

const folder = '/var/lib/postgresql/data';
const cells = ['h4', 'h5'];
const patienceMs = 120_000;

const ask = (guid: string, sql: string): Promise<string> =>
  eventually(`${guid} answers`, async () => {
    const psql = `env PGPASSWORD=x psql -qAt -h 127.0.0.1 -U postgres -c "${sql}"`;
    return (await must('h1', `skep exec ${guid}/0 -- ${psql}`)).trim();
  });

const tablesOf = (guid: string) => ask(guid, "SELECT count(*) FROM pg_tables WHERE tablename = 'orders'");

async function runs(row: Row, name: string, flags: string): Promise<{ guid: string; host: string }> {
  const guid = `${row.prefix}-${name}`;
  row.replaced.add(guid);
  const place = ['h1', 'h2', 'h3'].map((host) => `--constraint node.hostname!=${host}`).join(' ');
  const database = `${imageOf('postgres')} --pull never -m 512 -e POSTGRES_PASSWORD=x --ready tcp:5432`;
  const said = await types(row, `skep run ${guid} ${database} --app ${row.prefix} ${place} ${flags}`);
  row.holds(`skep run names the directory of ${name}`, said.includes(folder));
  await ask(guid, 'CREATE TABLE IF NOT EXISTS orders (id int)');
  return { guid, host: (await row.instances(guid))[0]?.cellId ?? '' };
}

async function below(row: Row): Promise<void> {
  const { guid, host } = await runs(row, 'below', '-v data:/var/lib/postgresql');
  await types(row, `skep volume move ${row.prefix}/data ${cells.find((one) => one !== host)} --yes`);
  row.holds('the table moves with the volume above it', (await tablesOf(guid)) === '1');
  await clearAway([guid], [`${row.prefix}/data`]);
}

async function loose(row: Row): Promise<void> {
  const { guid, host } = await runs(row, 'loose', '');
  const killedAt = Date.now();
  await must(host, `docker kill $(docker ps -q --filter label=skep.guid=${guid})`);
  await row.startedElsewhere(guid, 0, killedAt, patienceMs);
  row.holds('without a mount, the table survives a crash', (await tablesOf(guid)) === '1');
  await types(row, `skep restart ${guid}`);
  row.holds('and a restart', (await tablesOf(guid)) === '1');

  const start = await row.cutPower(host);
  await row.untilRunning(guid, 1, patienceMs, [host]);
  row.holds('another host replaces it, without the table', (await tablesOf(guid)) === '0');
  await start();
  await row.lab.cluster.whole();
  await eventually('skep status names the data', () =>
    must('h1', `skep status | grep '${guid}/0 in ${folder} on ${host}'`),
  );
  const keptId = async () =>
    (await must('h1', `skep volume kept | awk '$2 == "${guid}/0" { print $1 }'`)).trim();
  await types(row, `skep volume kept ${await keptId()} --to ${row.prefix}/saved`);
  await types(
    row,
    `skep update ${guid} -v saved:${folder} --healthy-for 1s --watch-for 2s --delete-data --yes`,
  );
  row.holds('the data that the lost host kept has the table', (await tablesOf(guid)) === '1');
  await clearAway([guid], [`${row.prefix}/saved`]);
  await types(row, `skep volume kept ${await keptId()} --rm --yes`);
}

export const imageData: RowDefinition = {
  id: 53,
  name: 'image-volume',
  fault: 'PostgreSQL with an anonymous volume crashes, restarts, moves and loses its host',
  outcome: 'A table survives each event, or can be recovered from the lost host',
  hasLoad: false,
  async play(row) {
    await loadImage('postgres', ['h1', ...cells]);
    await below(row);
    await loose(row);
  },
};
