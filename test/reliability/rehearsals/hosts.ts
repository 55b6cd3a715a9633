/**
 * The hosts of scenarios 108 and 109. h1 stores its volumes on ext4, and h2 on XFS. The rig's client acts as the outside
 * world, with a name server, a web server and the alert webhook.
 */

import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { messageOf } from '../../../src/base/core/errors.ts';
import { type CliResult } from '../../kit/e2e-cluster.ts';
import { foundCluster } from '../../kit/host-cluster.ts';
import { buildProgram } from '../../kit/program.ts';
import { type Rig, rigOf } from '../../kit/rig.ts';
import { eventually } from '../../kit/wait.ts';
import { loadImage } from '../hosts/images.ts';
import { platforms, rigName } from '../hosts/rig.ts';
import { Notes } from '../notes.ts';

const checkout = join(import.meta.dirname, '../../..');
export const homes = { ext4: 'h1', XFS: 'h2' } as const;

export interface Fixture {
  readonly rig: Rig;
  readonly notes: Notes;
  /** Runs a shell command on h1 and logs its output. */
  types(line: string): Promise<CliResult & { readonly said: string }>;
  /** Like `types`, but throws on failure. */
  must(line: string): Promise<string>;
  /** Returns the request bodies that the webhook has received. */
  alerts(): Promise<string>;
}

const outside = (address: string): string => `mkdir -p www/cgi-bin; echo outside >www/index.html; touch alerts
printf '#!/bin/sh\\nhead -c $CONTENT_LENGTH >>/root/alerts; echo >>/root/alerts; printf "Content-Type: text/plain\\\\r\\\\n\\\\r\\\\n"\\n' >www/cgi-bin/hook
chmod 755 www/cgi-bin/hook; busybox httpd -p 8000 -h www >/dev/null 2>&1
dnsmasq --no-resolv --address=/outside.test/${address} --log-queries --log-facility=/root/questions --user=root >/dev/null 2>&1`;

/** Sets up an XFS volume disk, creating the loop devices by hand since the hosts have no udev. */
const xfs = `mknod /dev/loop-control c 10 237; for n in $(seq 0 127); do mknod /dev/loop$n b 7 $n; done
truncate -s 3G /var/lib/volumes.img && mkfs.xfs -q /var/lib/volumes.img && mkdir -p /var/lib/skep/volumes &&
mount -o loop /var/lib/volumes.img /var/lib/skep/volumes`;

async function prepare(rig: Rig, built: string): Promise<void> {
  await buildProgram(built);
  await rig.run(['up', '2'], 300_000);
  await rig.run(['weigh', '4']);
  const hosts = Object.values(homes);
  const program = [process.execPath, '/opt/skep/skep.mjs'];
  await rig.must('client', outside(rig.addressOf('client')));
  await rig.must(homes.XFS, xfs);
  for (const host of hosts) {
    cpSync(built, join(rig.rootOf(host) ?? '', 'opt/skep'), { recursive: true });
    await rig.must(host, `echo nameserver ${rig.addressOf('client')} >/etc/resolv.conf`);
  }
  await loadImage('postgres', hosts);
  cpSync(join(import.meta.dirname, 'compose.yaml'), join(rig.rootOf('h1') ?? '', 'root/compose.yaml'));
  await rig.must(
    'h1',
    `printf '#!/bin/sh\\nexec ${program.join(' ')} "$@"\\n' >/usr/local/bin/skep; chmod 755 /usr/local/bin/skep`,
  );
  await foundCluster({ rig, hosts, servers: 1, program });
  await rig.must(
    'h1',
    `skep alert add http://${rig.addressOf('client')}:8000/cgi-bin/hook --name hook && skep alert test hook`,
  );
}

export async function makeHosts(notes: Notes): Promise<Fixture> {
  const rig = rigOf({ name: rigName, env: { RIG_SHARE: checkout, ...platforms } });
  const built = mkdtempSync(join(tmpdir(), 'skep-rehearsals-'));
  const types: Fixture['types'] = async (line) => {
    const result = await rig.shell('h1', line, 600_000);
    const said = result.stderr + result.stdout;
    notes.say([`# ${line}`, ...said.trimEnd().split('\n')].join(`\n${' '.repeat(16)}`));
    return { ...result, said };
  };
  const must: Fixture['must'] = async (line) => {
    const { code, said } = await types(line);
    if (code !== 0) throw new Error(`${line} exits with ${code}`);
    return said;
  };
  await prepare(rig, built).finally(() => rmSync(built, { recursive: true, force: true }));
  return { rig, notes, types, must, alerts: () => rig.must('client', 'cat alerts') };
}

const schema = 'CREATE TABLE IF NOT EXISTS people (id serial PRIMARY KEY, mail text)';

/** `skep up` of compose.yaml as the application `shop-HOME`. */
export const up = (home: string, flags = '', { sql = schema, greeting = 'old' } = {}): string =>
  `HOME_CELL=${home} PORT=1543${home.slice(1)} DB_PASSWORD=s3cret-w0rd SQL='${sql}' GREETING=${greeting} skep up shop-${home} --yes ${flags}`;

export const query = async ({ rig }: Fixture, application: string, sql: string): Promise<string> =>
  (await rig.must('h1', `skep exec ${application}_web -- psql -qAt -v ON_ERROR_STOP=1 -c "${sql}"`)).trim();

/** Waits until no container, directory or record of a rehearsal copy is left. */
export async function isClean({ rig, notes }: Fixture, what: string): Promise<void> {
  const left = async (): Promise<string> => {
    const onHost = `docker ps -a --format '{{.Names}}'; cat /var/lib/skep/volumes/*/set.json; true`;
    const all = await Promise.all(Object.values(homes).map((host) => rig.must(host, onHost)));
    const records = await rig.must(
      'h1',
      'skep ps -o name; skep volumes -o name; skep file ls -o name; skep secret ls -o name',
    );
    return [...all, records]
      .join('\n')
      .split('\n')
      .filter((line) => line.includes('-rehearsal-'))
      .join(' ');
  };
  const rest = await eventually('nothing is left', async () => {
    const found = await left();
    if (found !== '') throw new Error(found);
    return '';
  }).catch(messageOf);
  notes.holds(`${what}: no container, directory, volume or secret of the copy is left`, rest === '', rest);
}
