/** Row 107: three installed servers follow a repository behind sshd. The caller makes the release file. */
import { cpSync } from 'node:fs';
import type { FollowView } from '../../../src/api/follow/follow-shapes.ts';
import type { Status } from '../../../src/api/status/status-shapes.ts';
import { messageOf } from '../../../src/base/core/errors.ts';
import { type Files, writeTree } from '../../kit/applications/git-server.ts';
import { eventually } from '../../kit/e2e-cluster.ts';
import { rigOf } from '../../kit/rig.ts';
import { rigName } from '../hosts/rig.ts';
import { Notes } from '../notes.ts';
import type { Played } from '../session.ts';

export const followRow = { id: 107, fault: 'a push over SSH changes one of two applications' };

const rig = rigOf({ name: `${rigName.slice(0, 4)}fo`, network: '10.0.0', env: { RIG_INIT: 'systemd' } });
const servers = ['h1', 'h2', 'h3'];
const image = 'skep-test/busybox:1';

const composeFile = (version: string, more = ''): string => `
services:
  web:
    image: ${image}
    init: true
    user: '1000'
    restart: always
    command: [sleep, '100000']
    environment: { VERSION: '${version}', DB_PASSWORD: '\${DB_PASSWORD:?}' }
    volumes: ['./site.conf:/site.conf:ro']
    deploy: { update_config: { delay: 1s, monitor: 1s } }
${more}`;

const cron = `  cron: { image: '${image}', init: true, restart: always, command: [sleep, '100000'] }\n`;

export async function playFollow(release: string): Promise<Played> {
  const notes = new Notes();
  const interrupt = (): void => void rig.attempt(['down']);
  process.on('SIGINT', interrupt).on('SIGTERM', interrupt);
  await rig.run(['down']);
  const failure = await play(notes, release).then(() => undefined, messageOf);
  if (failure !== undefined) notes.say(`BROKE OFF ${failure}`);
  await rig.run(['down']);
  process.off('SIGINT', interrupt).off('SIGTERM', interrupt);
  const seconds = Math.round((Date.now() - notes.startedAt) / 1_000);
  return { ...followRow, seconds, figures: notes.figures, verdict: undefined, failure };
}

/** Types a command on h1, and throws for another status. */
async function type(notes: Notes, command: string, status = 0): Promise<string> {
  const { code, stdout } = await rig.shell('h1', `exec 2>&1; ${command}`, 300_000);
  notes.say(`h1# ${command}\n${stdout.trimEnd()}`);
  if (code !== status) throw new Error(`${command}: status ${code}: ${stdout.slice(-1_000)}`);
  return stdout;
}

const json = async <T>(command: string): Promise<T> =>
  JSON.parse(await rig.must('h1', `${command} -o json`)) as T;

async function install(host: string, release: string): Promise<void> {
  cpSync(release, `${rig.rootOf(host)}/root/skep.run`);
  const token = host === 'h1' ? '' : (await rig.must('h1', 'skep token create --role server')).trim();
  writeTree(`${rig.rootOf(host)}/root`, { token });
  const role =
    host === 'h1' ? 'both --install-docker' : `server --join ${rig.addressOf('h1')}:7400 --token-file token`;
  const { code, stdout, stderr } = await rig.shell(
    host,
    `sh skep.run ${role} --advertise-addr ${rig.addressOf(host)} --quiet`,
    600_000,
  );
  if (code !== 0) throw new Error(`${host}: ${stdout}${stderr}`);
}

/** The git server is h4, with a user whose shell is git's. */
async function setUp(notes: Notes, release: string): Promise<void> {
  await rig.run(['up', '4'], 900_000);
  await rig.run(['weigh', '16']);
  const gitServer = [
    'apt-get install -qy --no-install-recommends git; useradd -m -p "*" -s /usr/bin/git-shell git',
    'git config --system safe.directory "*"; git config --system user.name Ann; git config --system user.email ann@shop.test',
    'git init -q --bare /home/git/stacks.git; mkdir /home/git/.ssh; git init -q -b main work',
  ];
  await Promise.all([install('h1', release), rig.shell('h4', gitServer.join('; '), 300_000)]);
  await Promise.all(servers.slice(1).map((host) => install(host, release)));
  cpSync(new URL('../../../scripts/test-image.sh', import.meta.url), `${rig.rootOf('h1')}/root/image.sh`);
  await rig.must('h1', `sh image.sh ${image}`);
  await eventually('three servers', 120_000, () =>
    rig.must('h1', 'test $(skep server ls -q -o name | wc -l) = 3'),
  );
  const found = await Promise.all(servers.map((host) => rig.shell(host, 'git --version')));
  notes.count(
    'servers to which the installer has brought git',
    found.filter(({ code }) => code === 0).length,
    3,
    true,
  );
}

async function push(files: Files, subject: string, before = 'true'): Promise<string> {
  await rig.must('h4', `cd work; ${before}`);
  writeTree(`${rig.rootOf('h4')}/root/new`, files);
  const commit = `git add -A; git commit -qm '${subject}'; git push -qf /home/git/stacks.git main`;
  return (await rig.must('h4', `set -e; cp -a new/. work; cd work; ${commit}; git rev-parse HEAD`)).trim();
}

async function until(name: string, commit: string, state: string): Promise<void> {
  await eventually(`the commit of ${name} is ${state}`, 180_000, async () => {
    const { head, failure } = await json<FollowView>(`skep app status ${name}`);
    if (head?.commit !== commit || head.state !== state) throw new Error(JSON.stringify(failure ?? head));
  });
}

const inside = async (name: string): Promise<string> =>
  (
    await rig.must('h1', `skep exec ${name}_web -- sh -c 'echo $VERSION $DB_PASSWORD $(cat /site.conf)'`)
  ).trim();

async function followBoth(notes: Notes): Promise<void> {
  const files = (name: string) => ({
    [`${name}/compose.yaml`]: composeFile('1', name === 'shop' ? cron : ''),
    [`${name}/site.conf`]: 'conf',
  });
  const first = await push({ ...files('shop'), ...files('blog') }, 'Add both');
  const [, fingerprint] = (await rig.must('h4', 'ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key')).split(' ');
  for (const name of ['shop', 'blog']) {
    await type(
      notes,
      `printf of-${name} | skep secret set ${name}_DB_PASSWORD; skep user grant ${name} --image ${image}`,
    );
    const url = `git@${rig.addressOf('h4')}:stacks.git`;
    const said = await type(
      notes,
      `skep app follow ${name} ${url} ${name} --every 5s --host-key ${fingerprint}`,
    );
    if (name === 'shop') await type(notes, 'skep app sync shop', 1);
    await rig.must('h4', `echo '${/^ssh-ed25519 .*/m.exec(said)?.[0]}' >>/home/git/.ssh/authorized_keys`);
  }
  await type(notes, 'skep app sync shop');
  await until('blog', first, 'applied');
  notes.holds(
    'a container gets the password of the cluster, and may read its file',
    (await inside('blog')) === '1 of-blog conf',
  );
}

async function play(notes: Notes, release: string): Promise<void> {
  await setUp(notes, release);
  await followBoth(notes);
  const ofBlog = async () =>
    [
      await rig.must('h1', 'docker ps -qf name=blog_web'),
      (await json<unknown[]>('skep history blog')).length,
    ].join();
  const blog = await ofBlog();
  const began = Date.now();
  const second = await push({ 'shop/compose.yaml': composeFile('2', cron) }, 'Update the shop');
  await until('shop', second, 'applied');
  notes.time('from the push until the update has ended', Date.now() - began, 60_000);
  notes.holds('shop runs the commit', (await inside('shop')) === '2 of-shop conf');
  await until('blog', second, 'applied');

  await until('shop', await push({ 'shop/compose.yaml': composeFile('2') }, 'Remove cron'), 'waiting');
  const status = await rig.shell('h1', 'skep status');
  notes.holds('a removal waits, and is a problem', status.stdout.includes('it removes the service cron'));
  await type(notes, 'skep app approve shop --yes');
  notes.holds(
    'a rollback says that it pauses',
    /pauses the following/.test(await type(notes, 'skep rollback shop 1 --yes')),
  );
  notes.holds(
    'the history shows what was done by hand',
    /by hand since: revision 4/.test(await type(notes, 'skep apps; skep history shop')),
  );
  await type(notes, 'skep app resume shop', 11);
  await type(notes, 'skep app approve shop --yes');

  const link = {
    'shop/a.env': { link: '/etc/skep/agent.yaml' },
    'shop/compose.yaml': composeFile('3', '    env_file: a.env'),
  };
  await until('shop', await push(link, 'Read a file of the server'), 'refused');
  notes.holds(
    'a link that leads outside is refused',
    /leads out of the repository/.test(await type(notes, 'skep app status shop')),
  );

  const leader =
    (JSON.parse((await rig.shell('h1', 'skep status -o json')).stdout) as Status).leader?.server ?? '';
  await rig.must(leader, 'systemctl stop skep');
  const last = await push({ 'shop/compose.yaml': composeFile('4') }, 'Update it again');
  const other = servers.find((host) => host !== leader) ?? '';
  await eventually('another leader reads the commit', 120_000, () =>
    rig.must(other, `skep app status shop -o json | grep -q ${last}`),
  );
  await rig.must(leader, 'systemctl start skep');
  await until('shop', last, 'applied');
  await until('blog', last, 'applied');
  notes.holds('the next leader applies a commit', (await inside('shop')) === '4 of-shop conf');
  notes.holds(
    'blog keeps its container and its one revision',
    /^\w+\s*,1$/.test(blog) && (await ofBlog()) === blog,
    blog,
  );
  await type(
    notes,
    'skep app status; skep events | grep -i " follow" | tail -20; skep app unfollow shop --yes',
  );
}
