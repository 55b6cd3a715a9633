/**
 * Scenario 107: three servers deploy from a Git repository behind a real sshd. They run on rig hosts, because a rehearsal
 * needs service addresses.
 */

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import type { FollowView } from '../../../src/api/gitops/follow-shapes.ts';
import { type Files, GitServer } from '../../kit/applications/git-server.ts';
import { testImage } from '../../kit/e2e-cluster.ts';
import { type NetworkHosts, networkHosts } from '../../kit/networking/network-hosts.ts';
import { buildProgram } from '../../kit/program.ts';
import { eventually } from '../../kit/wait.ts';
import type { Playable } from '../definition.ts';
import { platforms } from '../hosts/rig.ts';
import { Notes } from '../notes.ts';
import { checkQuiet } from '../quiet/check.ts';
import { listRigHosts } from '../quiet/hosts.ts';

export const followRow: Playable = {
  id: 107,
  name: 'git',
  fault:
    'Two applications share a Git repository. Commits update one, remove a service, link outside the repository and fail a rehearsal, and the leader is killed',
  outcome: 'A push updates its own application without restarting the other',
  packages: ['git', 'openssh-server', 'openssh-client'],
  play: playFollow,
};

/** The service exits immediately if its volume contains a line matching `$REFUSE`. */
const composeFile = (version: string, { more = '', refuse = 'nothing' } = {}): string => `
services:
  web:
    image: ${testImage}
    init: true
    restart: always
    network_mode: none
    mem_limit: 32m
    command: [sh, -c, '! grep -s $$REFUSE /data/rows && exec sleep 100000']
    environment: { VERSION: '${version}', REFUSE: ${refuse}, DB_PASSWORD: '\${DB_PASSWORD:?}' }
    volumes: ['./site.conf:/site.conf:ro', 'data:/data']
    deploy: { update_config: { delay: 1s, monitor: 1s } }
${more}
volumes: { data: {} }
`;

const cron = `  cron: { image: '${testImage}', init: true, restart: always, mem_limit: 32m, command: [sleep, '100000'] }`;

class Fixture {
  readonly notes: Notes;
  readonly cluster: NetworkHosts;
  readonly git: GitServer;
  readonly url: string;
  /** The server that gets the commands. */
  host = 'h1';

  constructor(notes: Notes, cluster: NetworkHosts, git: GitServer, url: string) {
    [this.notes, this.cluster, this.git, this.url] = [notes, cluster, git, url];
  }

  /** Runs a command and logs its output. Throws on an unexpected exit status. */
  async type(line: string | readonly string[], status = 0): Promise<string> {
    const words = typeof line === 'string' ? line.split(' ') : line;
    const { code, stdout, stderr } = await this.cluster.skep(words, this.host);
    const said = stderr + stdout;
    this.notes.say([`# skep ${words.join(' ')}`, ...said.trimEnd().split('\n')].join(`\n${' '.repeat(16)}`));
    if (code !== status) throw new Error(`skep ${words.join(' ')} exits with ${code}`);
    return said;
  }

  get #limits() {
    return { signal: new AbortController().signal, deadlineMs: 30_000 };
  }

  status = () => this.cluster.api(this.host).call('status', {}, this.#limits);

  until(name: string, commit: string, state: string): Promise<FollowView> {
    return eventually(`the commit of ${name} is ${state}`, async () => {
      const { rows } = await this.cluster.api(this.host).call('listFollows', {}, this.#limits);
      const view = rows.find((one) => one.name === name);
      if (view?.head?.commit === commit && view.head.state === state) return view;
      throw new Error(JSON.stringify(view?.failure ?? view?.head));
    });
  }

  async push(files: Files, subject: string, state: string): Promise<string> {
    const commit = this.git.push(files, subject);
    await this.until('shop', commit, state);
    return commit;
  }

  inside = async (name: string, script = 'echo $VERSION $DB_PASSWORD $(cat /site.conf)') =>
    (await this.type(['exec', `${name}_web`, '--', 'sh', '-c', script])).trim();

  /** Lists the containers on all hosts, one line each with the LRP and container ID. */
  async containers(flags = ''): Promise<string[]> {
    const { hosts, rig } = this.cluster;
    const list = `docker ps ${flags} --format '{{.Label "skep.guid"}} {{.ID}}'`;
    return (await Promise.all(hosts.map((host) => rig.must(host, list)))).join('').split('\n').sort();
  }

  containersOf = async (name: string): Promise<string> =>
    (await this.containers()).filter((line) => line.startsWith(`${name}_`)).join();
}

async function playFollow(notes: Notes): Promise<void> {
  const git = new GitServer();
  let cluster: NetworkHosts | undefined;
  let sshd: ChildProcess | undefined;
  try {
    await buildProgram(git.at('dist'));
    cluster = await networkHosts({ servers: 3, platforms, bundle: git.at('dist/skep.mjs') });
    const { rig } = cluster;
    const address = rig.addressOf('client');
    const serve = [
      '/usr/sbin/sshd',
      '-D',
      '-f',
      git.at('sshd'),
      `-oListenAddress=${address}`,
      '-oPidFile=none',
    ];
    sshd = spawn('nsenter', [`--net=${rig.networkOf('client')}`, ...serve], { stdio: 'ignore' });
    await eventually('sshd answers', () => rig.must('h1', `ssh-keyscan ${address} | grep ssh-ed25519`));
    await play(new Fixture(notes, cluster, git, `ssh://root@${address}${git.at('stacks.git')}`));
    await checkQuiet(notes, await listRigHosts(rig));
  } finally {
    sshd?.kill();
    await cluster?.remove();
    git.stop();
  }
}

async function followBoth(fixture: Fixture): Promise<void> {
  const { notes, git, url } = fixture;
  const files = (name: string, more: string) => ({
    [`${name}/compose.yaml`]: composeFile('1', { more }),
    [`${name}/site.conf`]: 'conf',
  });
  const first = git.push({ ...files('shop', cron), ...files('blog', '') }, 'Add both');
  const [, fingerprint] = execFileSync('ssh-keygen', ['-lf', git.at('host')], { encoding: 'utf8' }).split(
    ' ',
  );
  const keys: string[] = [];
  for (const name of ['shop', 'blog']) {
    writeFileSync(`${fixture.cluster.rig.rootOf(fixture.host)}/root/password`, `of-${name}`);
    await fixture.type(`secret set ${name}_DB_PASSWORD --from-file /root/password`);
    const said = await fixture.type(`app follow ${name} ${url} ${name} --every 5s --host-key ${fingerprint}`);
    keys.push(/^ssh-ed25519 .*/m.exec(said)?.[0] ?? '');
  }
  notes.holds(
    'a key that is not added yet is named',
    /deploy key/.test(await fixture.type('app sync shop', 1)),
  );
  git.allow(keys.join('\n'));
  notes.holds(
    'an image that only the hosts have needs a grant',
    /not been granted image/.test(await fixture.type('app sync shop', 1)),
  );
  for (const name of ['shop', 'blog']) {
    await fixture.type(`user grant ${name} --image ${testImage}`);
    await fixture.type(`app sync ${name}`);
  }
  await fixture.until('blog', first, 'applied');
  notes.holds(
    'a container gets the password of the cluster, and the file of the repository',
    (await fixture.inside('blog')) === '1 of-blog conf',
  );
}

async function byHand(fixture: Fixture): Promise<void> {
  const { notes } = fixture;
  await fixture.push({ 'shop/compose.yaml': composeFile('2') }, 'Remove cron', 'waiting');
  const problems = JSON.stringify(await fixture.status());
  notes.holds('a removal waits, and is a problem', problems.includes('it removes service cron'));
  await fixture.type('app approve shop --yes');
  notes.holds(
    'a rollback says that it pauses',
    /pauses Git deployments/.test(await fixture.type('rollback shop 1 --yes')),
  );
  await fixture.type('apps');
  notes.holds(
    'the history shows what was done by hand',
    /manual changes since that commit: revision 4/.test(await fixture.type('history shop')),
  );
  await fixture.type('app resume shop', 11);
  await fixture.type('app approve shop --yes');
}

async function refused(fixture: Fixture): Promise<void> {
  const link = {
    'shop/a.env': { link: '/etc/skep/agent.yaml' },
    'shop/compose.yaml': composeFile('3', { more: '    env_file: a.env' }),
  };
  await fixture.push(link, 'Read a file of the server', 'refused');
  fixture.notes.holds(
    'a link that leads outside is refused',
    /outside the repository/.test(await fixture.type('app status shop')),
  );
  await fixture.push(
    { 'shop/a.env': null, 'shop/compose.yaml': composeFile('2') },
    'Take that back',
    'applied',
  );
}

async function rehearsed(fixture: Fixture): Promise<void> {
  const { notes, url } = fixture;
  await fixture.type(`app follow shop ${url} shop --every 5s --rehearse`);
  await fixture.inside('shop', 'echo real-row >/data/rows');
  const before = await fixture.containersOf('shop');
  await fixture.push({ 'shop/compose.yaml': composeFile('3', { refuse: 'real-row' }) }, 'Break it', 'failed');
  notes.holds(
    'a commit that fails only on the real data fails its rehearsal, and the real container stays',
    /its test deployment failed/.test(await fixture.type('app status shop')) &&
      (await fixture.containersOf('shop')) === before,
  );
}

/** Kills the leader during a rehearsal. Returns the commit. */
async function withoutLeader(fixture: Fixture): Promise<string> {
  const { notes, cluster } = fixture;
  const commit = await fixture.push({ 'shop/compose.yaml': composeFile('4') }, 'Mend it', 'rehearsing');
  const leader = (await fixture.status()).leader?.server ?? '';
  fixture.host = cluster.hosts.find((host) => host !== leader) ?? '';
  await cluster.signalAgent(leader, 'KILL');
  await eventually('another server leads', async () => {
    if (((await fixture.status()).leader?.server ?? leader) === leader) throw new Error('not yet');
  });
  await cluster.startAgent(leader);
  await fixture.until('shop', commit, 'applied');
  notes.holds(
    'the leader dies during a rehearsal, and the next one applies the commit',
    (await fixture.inside('shop', 'echo $VERSION $(cat /data/rows)')) === '4 real-row',
  );
  const left = (await fixture.containers('--all')).filter((line) => line.includes('-rehearsal-'));
  notes.count('containers of copies that are left', left.length, 0);
  return commit;
}

async function play(fixture: Fixture): Promise<void> {
  const { notes } = fixture;
  await followBoth(fixture);
  const [blog, began] = [await fixture.containersOf('blog'), Date.now()];
  await fixture.push({ 'shop/compose.yaml': composeFile('2', { more: cron }) }, 'Update the shop', 'applied');
  notes.time('from the push until the update has ended', Date.now() - began, 60_000);
  notes.holds('shop runs the commit', (await fixture.inside('shop')) === '2 of-shop conf');
  await byHand(fixture);
  await refused(fixture);
  await rehearsed(fixture);
  const { current } = await fixture.until('blog', await withoutLeader(fixture), 'applied');
  notes.holds(
    'blog has seen the last commit, and keeps its container and its one revision',
    blog !== '' && (await fixture.containersOf('blog')) === blog && current?.revision === 1,
  );
  for (const line of ['app status', 'app pause blog', 'app unfollow shop --yes']) await fixture.type(line);
}
