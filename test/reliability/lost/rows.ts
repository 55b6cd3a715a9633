/** Scenarios 130 and 131: a cluster is restored from backup onto new hosts, from a different laptop. */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { eventually } from '../../kit/wait.ts';
import type { Playable } from '../definition.ts';
import { addHosts, attempt, laptop, type } from '../hosts/laptop.ts';
import { addressOf, must, rig, shell } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { makeHosts } from '../upkeep/world.ts';
import { drill } from './drill.ts';
import { checkShop, giveNames, loseLaptop, openShop, placeOrders, secret, visit } from './shop.ts';

const passphrase = 'five words that nobody guesses';
/** A backup at 03:00 would change the target while a scenario is checking it. */
const noNightly = '--schedule never';

/** Maps the guide's host names to rig hosts. */
const named = {
  'host-a': 'h1',
  'host-b': 'h2',
  'host-c': 'h3',
  'host-d': 'h4',
  'new-a': 'h5',
  'new-b': 'h6',
  spare: 'h5',
};
const page = readFileSync(new URL('../../../docs/guides/disaster-recovery.md', import.meta.url), 'utf8');

/** Returns the commands under a heading of the guide, each with the machine named in its prompt. */
export function commandsOf(
  heading: string,
  at = 'now',
): { readonly host: string; readonly command: string }[] {
  const section = page.split(/^## /m).find((text) => text.startsWith(`${heading}\n`)) ?? '';
  const inRig = section.replace(
    /\b(host-[a-d]|new-[ab]|spare)\b/g,
    (name) => named[name as keyof typeof named],
  );
  const lines = [...inRig.matchAll(/^```sh\n([^]*?)\n```/gm)].flatMap(([, block = '']) => block.split('\n'));
  if (lines.length === 0) throw new Error(`the page has no commands below "${heading}"`);
  return lines.map((line) => {
    const [, prompt = '', command] = /^(\w+)\$ (.+)$/.exec(line) ?? [];
    if (command === undefined) throw new Error(`this line has no prompt: ${line}`);
    return {
      host: prompt === 'laptop' ? laptop : prompt,
      command: command.replace('--at 14:04', `--at ${at}`),
    };
  });
}

export async function follow(notes: Notes, heading: string, at?: string): Promise<void> {
  for (const { host, command } of commandsOf(heading, at)) {
    await type(notes, command, host);
    // A user would also wait until the host is ready.
    if (command === 'systemctl start skep')
      await eventually('a server leads', () => must(host, `skep cells | grep -E '^${host} +ready'`));
  }
}

export const thingsAreLost: Playable = {
  id: 130,
  name: 'things-are-lost',
  fault:
    'The [disaster recovery guide](../guides/disaster-recovery.md): a drill, then the loss of a host, quorum and finally all machines',
  outcome:
    'The drill changes nothing. One command restores all rows, secrets and the certificate over SFTP to two new hosts, and restic alone can read the data',
  packages: ['jq'],
  async play(notes) {
    const [nas, hosts] = ['h7', [...new Set(Object.values(named))]];
    await makeHosts(7);
    giveNames([laptop, ...hosts], { nas });
    await addHosts(notes, ['h1', 'h2', 'h3']);
    // Start the database on the host that fails first.
    await type(notes, 'skep volume create shop/data --host h1');
    await openShop(notes, 'h2');
    await placeOrders(100_000);
    await backUpOverSftp(notes, nas);
    const first = await visit('h2');
    await drill(
      notes,
      { living: ['h1', 'h2', 'h3'], spare: 'h5', nas },
      commandsOf('Test a full restore'),
      first,
    );

    await rig('kill', 'h1');
    await eventually('h1 is lost', () => must('h2', "skep cells | grep -E '^h1 +lost'"));
    await follow(notes, 'Replace a failed host');
    notes.holds('without a host, the shop has its rows', (await visit('h2')).page === first.page);
    await Promise.all([rig('kill', 'h3'), rig('kill', 'h4')]);
    await follow(notes, 'Recover from loss of quorum');
    await placeOrders(23);
    const last = await visit('h2');
    notes.holds(
      'without a majority, the shop takes orders again',
      last.page.startsWith('orders=100023 '),
      last.page,
    );
    await type(notes, 'skep backup now');

    await rig('kill', 'h2');
    const lostAt = Date.now();
    await loseLaptop(['passphrase', 'backup-key']);
    await restoreAsThePageSays(notes);
    await checkShop(notes, ['h5', 'h6'], last, lostAt);
    await readWithoutSkep(notes);
  },
};

export async function backUpOverSftp(notes: Notes, nas: string): Promise<void> {
  await must(laptop, `echo ${passphrase} >passphrase; ssh-keygen -q -t ed25519 -N '' -f backup-key`);
  await must(nas, 'useradd -m -d /srv/backups -p "*" bak && install -d -o bak /srv/backups/.ssh');
  await must(
    laptop,
    "ssh nas 'cat >/srv/backups/.ssh/authorized_keys' <backup-key.pub; ssh-keyscan nas >nas.pub",
  );
  const login = '--ssh-key backup-key --host-key nas.pub --passphrase-file passphrase';
  await type(notes, `skep backup to sftp:bak@nas:/srv/backups/shop ${login} ${noNightly} --yes`);
}

/** Unlike the guide's shop, this one has a placement constraint. */
async function restoreAsThePageSays(notes: Notes): Promise<void> {
  for (const { command } of commandsOf('Restore the whole cluster')) {
    if (!command.includes('--restore')) {
      await type(notes, command);
      continue;
    }
    const plan = await type(notes, `${command} --plan`);
    notes.holds('the plan names the constraint, and how to map it', plan.includes('--map h2=h5'));
    const left = await must(
      'h5',
      'ls -d /opt/skep /var/lib/skep /var/tmp/skep-* /usr/bin/restic 2>/dev/null; true',
    );
    notes.holds('the plan leaves nothing on the host', left === '', left);
    const from = Date.now();
    await type(notes, `${command} --map h2=h6`);
    notes.time('one command → all services run on two bare hosts', Date.now() - from, 900_000);
  }
}

export async function readWithoutSkep(notes: Notes): Promise<void> {
  await must(
    laptop,
    "scp -q h5:/usr/bin/restic /usr/local/bin/; printf 'Host nas\\nIdentityFile ~/backup-key\\n' >>.ssh/config",
  );
  await putProgram('/usr/bin/jq');
  const lines = commandsOf('Read backups without Skep').map(({ command }) => command);
  await type(notes, `set -e\n${lines.join('\n')}`);
  const found = await shell(
    laptop,
    'test -s restored/*/PG_VERSION && tar -tf image.tar | grep -qx manifest.json',
  );
  notes.holds('plain restic reads a volume and an image', found.code === 0, found.stderr);
}

/** The laptop cannot install packages, so copy the program and its libraries from this machine. */
async function putProgram(path: string): Promise<void> {
  const libraries = execFileSync('ldd', [path], { encoding: 'utf8' }).match(/\/\S*\/lib(jq|onig)\S+/g) ?? [];
  for (const file of [path, ...libraries]) await rig('put', laptop, file, file);
}

const s3Login = 'AWS_ACCESS_KEY_ID=shop AWS_SECRET_ACCESS_KEY=the-secret-of-the-bucket';
const rclone = process.env['SKEP_RCLONE'] ?? '/var/tmp/skep-rclone/bin/rclone';

export const lostWithS3: Playable = {
  id: 131,
  name: 'restore-from-s3',
  fault:
    "A mesh cluster and the admin's machine are lost. An S3 restore is interrupted three times, a volume is damaged and an old host returns",
  outcome:
    'The restore resumes, no service starts with an empty volume, no secret appears in `ps`, and the old host cannot rejoin or write backups',
  async play(notes) {
    await makeHosts(4);
    const target = await serveS3('h4');
    await type(notes, 'skep host add root@h1 --mesh --yes');
    await openShop(notes, 'h1');
    await placeOrders(100_000);
    await must(laptop, `echo ${passphrase} >passphrase`);
    await type(notes, `${s3Login} skep backup to ${target} ${noNightly} --passphrase-file passphrase --yes`);
    const before = await visit('h1');
    const { id } = JSON.parse(await must(laptop, 'skep volume show shop/queue -o json')) as { id: string };
    await loseLaptop(['passphrase']);

    const restore = `env ${s3Login} skep host add --restore ${target} --passphrase-file passphrase --map h1=h3 --yes root@h2 root@h3`;
    const living = await attempt(notes, restore);
    notes.holds(
      'it stops while the old cluster answers',
      living.code === 4 && living.output.includes('still responding'),
    );
    await rig('kill', 'h1');
    const lostAt = Date.now();
    const packs = `/srv/s3/backups/skep/volumes/${id}/data`;
    await must(
      'h4',
      `cp -a ${packs} /srv/packs; for pack in $(find ${packs} -type f); do shred -x -n 1 $pack; done`,
    );
    await watchCommandLines(
      ['h2', 'h3'],
      async () => {
        for (const [moment, isNow] of Object.entries(moments)) await cutAt(notes, restore, moment, isNow);
        await withDamagedVolume(notes, restore);
      },
      notes,
    );
    await must('h4', `cp -a /srv/packs/. ${packs}`);
    await type(notes, restore);
    await checkShop(notes, ['h2', 'h3'], before, lostAt);
    await letOldHostReturn(notes);
  },
};

/** Uses rclone from conda-forge, because Debian 12's has no S3 server. Returns the backup target. */
async function serveS3(host: string): Promise<string> {
  const create = ['micromamba', 'create', '-qy', '-p', '/var/tmp/skep-rclone', '-c', 'conda-forge', 'rclone'];
  if (!existsSync(rclone)) execFileSync('nsenter', [`--net=/proc/${process.ppid}/ns/net`, ...create]);
  await rig('put', host, rclone, '/usr/local/bin/rclone');
  await must(host, 'mkdir -p /srv/s3/backups');
  const address = `${addressOf(host)}:9000`;
  const serve = `rclone serve s3 /srv/s3 --addr ${address} --auth-key shop,the-secret-of-the-bucket`;
  await rig('spawn', host, 's3', ...serve.split(' '));
  await eventually('the S3 server answers', () => must(laptop, `curl -s http://${address}/`));
  return `s3:http://${address}/backups/skep`;
}

async function watchCommandLines(hosts: readonly string[], work: () => Promise<void>, notes: Notes) {
  const patterns = [passphrase, 'the-secret-of-the-bucket', secret].map(
    (word) => `[${word[0]}]${word.slice(1)}`,
  );
  const watch = `while :; do grep -lsaE '${patterns.join('|')}' /proc/[0-9]*/cmdline; sleep 0.3; done`;
  for (const host of hosts) await rig('spawn', host, 'lines', 'sh', '-c', watch);
  await work();
  for (const host of hosts) {
    const seen = await must(host, 'kill $(cat /run/lines.pid); cat /var/log/lines.log');
    notes.holds(`no command line on ${host} had a secret`, seen === '', seen);
  }
}

/** The points at which to interrupt the restore, each with a command that detects it. */
const moments = {
  'in the installation': "grep -q 'step 4/' said",
  'while the store is replaced': 'ssh h2 grep -qs Replacing /var/cache/skep-host-add/log',
  'while an image loads': "grep -q 'Loading image' said && sleep 2",
};

/** Kills the command, as if the laptop had lost power. */
async function cutAt(notes: Notes, command: string, moment: string, isNow: string): Promise<void> {
  const wait = `while kill -0 $pid && ! { ${isNow}; }; do sleep 0.2; done`;
  const line = `: >said; setsid ${command} >said 2>&1 & pid=$!; ${wait}; kill -s KILL -- -$pid && tail -n 3 said`;
  notes.holds(`it is cut ${moment}`, (await attempt(notes, line)).code === 0);
}

async function withDamagedVolume(notes: Notes, restore: string): Promise<void> {
  const { code, output } = await attempt(notes, restore);
  notes.holds('it names the damaged volume', code === 9 && output.includes('Volume shop/queue has no data'));
  const rows = await must(laptop, "skep exec shop_db -- psql -U postgres -Atc 'SELECT count(*) FROM orders'");
  notes.holds('the other volume is back', rows.trim() === '100000', rows);
  const started = await must('h3', 'docker ps -a --format {{.Names}}');
  notes.holds('Redis has not started on an empty volume', !started.includes('redis'), started);
}

async function letOldHostReturn(notes: Notes): Promise<void> {
  await rig('start', 'h1');
  await eventually('the old cluster runs', () => must('h1', "skep cells | grep -E '^h1 +ready'"));
  const old = await attempt(notes, 'skep backup now', 'h1');
  notes.holds('the old cluster writes no backup', old.code !== 0 && old.output.includes('own'), old.output);
  const script = `const { cluster } = JSON.parse(require("fs").readFileSync("/var/lib/skep/pki/host.json"));
    require("https").get({ host: "${addressOf('h2')}", port: 7400, path: "/v1/mesh/hosts", ca: cluster.ca,
    cert: cluster.certificate, key: cluster.key, checkServerIdentity() {} }, (answer) => answer.pipe(process.stdout))`;
  const answer = await must('h1', `/opt/skep/current/node -e '${script}'`);
  notes.holds('the new cluster refuses the old host', answer.includes('restored on other hosts'), answer);
  await type(notes, 'skep backup now');

  // The old cluster would keep reporting that it has lost its backup target.
  await rig('kill', 'h1');
}
