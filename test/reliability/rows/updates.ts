/** Scenarios 33 and 34: instances are replaced under load, and new definitions fail in various ways. */
import type { DesiredLrpInput, UpdatedFields } from '../../../src/model/desired-lrp.ts';
import type { CellId, ProcessGuid } from '../../../src/model/ids.ts';
import { type HttpLoad, readyOf, startHttpLoad } from '../../kit/routes/http-load.ts';
import { hosts } from '../hosts/cluster.ts';
import { image } from '../hosts/load.ts';
import { must } from '../hosts/rig.ts';
import { call, type Row, type RowDefinition } from '../row.ts';

const count = 6;
/** Realistic timings for a team that deploys several times a day. */
const policy = { steadyMs: 1_000, watchMs: 25_000, timeoutMs: 60_000 } as const;

const httpd = (guid: string): DesiredLrpInput => ({
  guid,
  instances: count,
  image,
  memoryMb: 16,
  ports: [80],
  checks: [{ kind: 'tcp', port: 80 }],
  startTimeoutMs: 15_000,
  action: { kind: 'run', args: ['httpd', '-f', '-p', '80', '-h', '/www'] },
});

interface Service {
  readonly guid: ProcessGuid;
  readonly load: HttpLoad;
}

async function serve(row: Row, name: string): Promise<Service> {
  const guid = `${row.prefix}-${name}` as ProcessGuid;
  const client = row.lab.cluster.client('h1');
  const askedAt = Date.now();
  const { revision } = await client.call('desireLrp', { body: httpd(guid) }, call());
  row.writes.push({ guid, kind: 'lrp', instances: count, askedAt, outcome: 'acknowledged', revision });
  await row.untilRunning(guid, count, 60_000);
  row.replaced.add(guid);
  return { guid, load: startHttpLoad(async () => readyOf(await row.instances(guid))) };
}

/**
 * Waits until the update or restart has ended and each index has one container.
 * @returns the reason for a rollback, if any
 */
async function settled(row: Row, { guid }: Service, withinMs: number): Promise<string | undefined> {
  let problem: string | undefined;
  await row.took('it has ended', Date.now(), withinMs, async () => {
    const { rollout } = await row.lab.cluster.client('h1').call('getLrp', { params: { guid } }, call());
    if (rollout?.endedAt === undefined) throw new Error(JSON.stringify(rollout));
    problem = rollout.problem?.text;
    const rows = await row.instances(guid);
    if (rows.length !== count) throw new Error(`${rows.length} instances are left`);
  });
  return problem;
}

const update = (
  row: Row,
  { guid }: Service,
  body: { readonly change?: UpdatedFields; readonly to?: number },
) =>
  row.lab.cluster
    .client('h1')
    .call('startUpdate', { params: { guid }, body: { ...body, ...policy } }, call(30_000));

async function drain(row: Row, id: CellId, service: Service): Promise<void> {
  const client = row.lab.cluster.client('h1');
  await client.call('drainCell', { params: { id }, body: {} }, call());
  await row.took(`${id} is empty`, Date.now(), 60_000, async () => {
    const left = (await row.instances(service.guid)).filter(({ cellId }) => cellId === id);
    if (left.length > 0) throw new Error(`${left.length} are left`);
  });
  await client.call('undrainCell', { params: { id } }, call());
}

export const replaced: RowDefinition = {
  id: 33,
  name: 'updates',
  fault: 'An update, rollback, restart and drain under load',
  outcome: 'No request fails, and the number of ready instances never drops',
  headline: /failed requests/,
  // The drain would also replace the background load's instances.
  hasLoad: false,
  async play(row) {
    const service = await serve(row, 'web');
    const from = Date.now();
    await update(row, service, { change: { env: [{ name: 'COLOUR', value: 'blue' }] } });
    row.holds('the update ends well', (await settled(row, service, 180_000)) === undefined);
    row.time(`update of ${count} instances, watched for 25 s`, Date.now() - from, 120_000);
    await update(row, service, { to: 1 });
    row.holds('the rollback ends well', (await settled(row, service, 180_000)) === undefined);
    const restart = { lrps: [{ guid: service.guid }] };
    await row.lab.cluster.client('h2').call('restart', { body: restart }, call());
    row.holds('the restart ends well', (await settled(row, service, 180_000)) === undefined);
    await drain(row, 'h4' as CellId, service);
    await service.load.stop();
    const { asked, failed, least } = service.load;
    row.say(`${asked} requests; ${failed.slice(0, 5).join('; ')}`);
    row.count('failed requests', failed.length, 0);
    row.count('instances that were ready at any time', least, count, true);
  },
};

/** An image whose executable is just an ELF header for another CPU architecture. */
const foreign = 'skep-test/foreign:1';
const makeForeign = `d=$(mktemp -d) && printf '\\177ELF\\002\\001\\001\\000\\000\\000\\000\\000\\000\\000\\000\\000\\002\\000\\267\\000' >$d/run &&
  head -c 4096 /dev/zero >>$d/run && chmod 755 $d/run && tar -C $d -c run | docker import - ${foreign} && rm -r $d`;

const script = (text: string): UpdatedFields => ({ action: { kind: 'run', args: ['sh', '-c', text] } });

interface BadUpdate {
  readonly name: string;
  readonly change: UpdatedFields;
  readonly says: RegExp;
  /** How many instances must stay ready throughout. Defaults to all of them. */
  readonly readyMin?: number;
}

const bad: readonly BadUpdate[] = [
  { name: 'crashes at once', change: script('exit 3'), says: /crashed: exited with status 3/i },
  {
    name: 'crashes after 20 s',
    change: script('httpd -p 80 -h /www; sleep 20; exit 4'),
    says: /crashed: exited with status 4/i,
    // These crashes overlap whenever Docker is slower during the rollback than it was during the update.
    readyMin: count / 2,
  },
  {
    name: 'one instance crashes after 20 s',
    change: script('httpd -p 80 -h /www; [ $INSTANCE_INDEX = 0 ] || sleep 1000; sleep 20; exit 5'),
    says: /crashed: exited with status 5/i,
    readyMin: count - 1,
  },
  { name: 'is never healthy', change: script('sleep 1000'), says: /crashed: .*healthy|not ready within/ },
  {
    name: 'has an image that does not exist',
    change: { image: 'localhost:1/skep-test/missing:1' },
    says: /missing/,
  },
  {
    name: 'has an image for another CPU architecture',
    change: { image: foreign, action: { kind: 'run', args: ['/run'] } },
    says: /exec format error|CPU architecture/,
  },
];

export const badUpdates: RowDefinition = {
  id: 34,
  name: 'bad-updates',
  fault:
    'An update crashes immediately or after 20 s, stays unhealthy, or has a missing or incompatible image',
  outcome: 'All instances roll back, and the cause is reported',
  headline: /failed requests/,
  async play(row) {
    for (const host of hosts) await must(host, makeForeign);
    const service = await serve(row, 'web');
    for (const { name, change, says, readyMin = count } of bad) {
      service.load.least = count;
      await update(row, service, { change });
      const problem = await settled(row, service, 240_000);
      row.holds(`${name}: the reason is clear`, says.test(problem ?? ''), problem ?? 'no reason');
      const { desired } = await row.lab.cluster
        .client('h1')
        .call('getLrp', { params: { guid: service.guid } }, call());
      const running = await row.instances(service.guid);
      const isBack = desired.generation === 1 && running.every(({ definition = 1 }) => definition === 1);
      row.holds(`${name}: the old definition runs everywhere`, isBack);
      row.count(`${name}: fewest ready instances`, service.load.least, readyMin, true);
    }
    await service.load.stop();
    const { asked, failed } = service.load;
    // A new instance that crashes after becoming ready fails its own requests. Old instances must not fail any.
    const others = failed.filter((text) => text.includes('of definition 1 '));
    row.say(`${asked} requests; ${others.slice(0, 5).join('; ')}`);
    row.count('failed requests to the old definition', others.length, 0);
  },
};
