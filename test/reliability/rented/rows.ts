/** Scenarios 140 and 141: `skep host add` on hosts with firewalls behind 1:1 NAT, with a mesh and in a private network. */
import { testImage } from '../../kit/e2e-cluster.ts';
import { eventually } from '../../kit/wait.ts';
import type { Playable } from '../definition.ts';
import { threeHosts } from '../getting-started/page.ts';
import { checkCluster, loadImages, makeWorld, type, usePebble } from '../getting-started/world.ts';
import { loadTestImage } from '../hosts/images.ts';
import { attempt, laptop, useCheckout } from '../hosts/laptop.ts';
import { bareRig as rig } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { allowOnlySsh, atTerminal, enableFirewall, giveSudoRs, openPorts, rulesOf } from './hosts.ts';

export const rentedHostsRow: Playable = {
  id: 140,
  name: 'rented-hosts',
  fault:
    "The README's setup over port 22 only, with 1:1 NAT, rate-limited SSH, ufw, firewalld and sudo-rs. The firewalls then reload and all hosts reboot",
  outcome:
    'Every host serves HTTPS after each step, and firewalled hosts expose only TCP ports 22, 80 and 443. The plan and doctor report a blocked mesh port',
  packages: ['pebble'],
  play: playRentedHosts,
};

export const closedPortsRow: Playable = {
  id: 141,
  name: 'closed-ports',
  fault:
    "A private network's firewall blocks each port in turn behind 1:1 NAT. A host and a route are added and removed",
  outcome:
    "The plan and doctor identify the port and hosts. Skep updates its ufw and firewalld rules and preserves the user's",
  packages: ['pebble'],
  // The scenario ends by uninstalling h2, and the check does not know its private address.
  expectedNoise: /logs link\.down: .*"server":"192\.168\.12\.2:7400"/,
  play: playClosedPorts,
};

const three = ['h1', 'h2', 'h3'];

async function rent(hosts: readonly string[], line: string): Promise<void> {
  for (const host of hosts) await rig.run(['line', host, line]);
  await Promise.all([enableFirewall('h1', 'ufw'), enableFirewall('h2', 'firewalld')]);
}

/** Runs `work` while the provider blocks this port on the host. */
async function whileBlocked<T>(host: string, port: string, work: () => Promise<T>): Promise<T> {
  await rig.run(['block', host, port.replace('-', ':')]);
  try {
    return await work();
  } finally {
    await rig.run(['heal']);
  }
}

async function planNames(notes: Notes, add: string, host: string, port: string): Promise<void> {
  const said = await whileBlocked(host, port, () => atTerminal(notes, add, 4));
  const lines = said.split('\n').filter((line) => line.includes('cannot reach'));
  const others = three.filter((other) => other !== host).join(', ');
  const isNamed =
    lines.length === 1 && lines[0]?.includes(`${others} cannot reach ${port} on ${host} (`) === true;
  notes.holds(`the plan names only ${port} of ${host}`, isNamed, lines.join('; '));
}

/** @param look throws with the observed state until the condition holds */
async function holdsSoon(notes: Notes, what: string, look: () => Promise<void>): Promise<void> {
  const failure = await eventually(what, look).then(() => '', String);
  notes.holds(what, failure === '', failure);
}

const doctorNames = (notes: Notes, host: string, port: string, words: RegExp): Promise<void> =>
  whileBlocked(host, port, () =>
    holdsSoon(notes, `the doctor names ${port} of ${host}`, async () => {
      const { stdout } = await rig.shell(laptop, 'skep doctor');
      const line = stdout.split('\n').find((one) => !/^\W*ok /.test(one) && words.test(one));
      if (line === undefined) throw new Error(stdout);
      notes.say(line);
    }),
  );

const untilWell = (): Promise<void> =>
  eventually('no problems', async () => {
    const { problems } = JSON.parse(await rig.must(laptop, 'skep status -o json')) as { problems: string[] };
    if (problems.length > 0) throw new Error(problems.join('; '));
  });

async function playRentedHosts(notes: Notes): Promise<void> {
  await makeWorld();
  await rig.run(['shutdown', 'h4']);
  await giveSudoRs('h3');
  await rent(three, 'cloud');
  notes.holds(
    'the third host has sudo-rs',
    (await rig.must('h3', 'sudo --version 2>&1')).includes('sudo-rs'),
  );
  await allowOnlySsh();
  await rig.must(laptop, 'echo DB_PASSWORD=sesame >shop/.env');
  const [asRoot = '', up = ''] = threeHosts;
  const add = asRoot.replace('root@host-c', 'admin@host-c');
  await planNames(notes, add, 'h2', '7403/udp');
  await planNames(notes, add, 'h1', '7400/tcp');
  await atTerminal(notes, add);
  await loadImages();
  await type(notes, usePebble);
  await atTerminal(notes, up);
  await checkFromOutside(notes, 'after the two lines');
  await Promise.all([rig.must('h1', 'ufw reload'), rig.must('h2', 'firewall-cmd --reload')]);
  await checkFromOutside(notes, 'after a reload');
  await Promise.all(three.map((host) => rig.run(['shutdown', host])));
  for (const host of three) await rig.run(['start', host]);
  await checkFromOutside(notes, 'after a reboot');
  await doctorNames(notes, 'h2', '7403/udp', /h2.*7403|7403.*h2/);
}

async function checkFromOutside(notes: Notes, when: string): Promise<void> {
  notes.say(when);
  await untilWell();
  await checkCluster(notes);
  const bare = await openPorts('h3');
  notes.holds(`${when}, h3 has no firewall, and shows only the API besides`, bare === '22 80 443 7400', bare);
  for (const host of ['h1', 'h2']) {
    const open = await openPorts(host);
    notes.holds(`${when}, a client reaches only 22, 80 and 443 of ${host}`, open === '22 80 443', open);
    const rules = (await rulesOf(host)).split('\n').filter((line) => line.includes('7403'));
    const isNarrow = rules.length > 0 && rules.every((line) => /10\.0\.0\.1[123]\b/.test(line));
    notes.holds(`${when}, the mesh of ${host} is open only to the hosts`, isNarrow, rules.join('; '));
  }
}

const inTurn = [
  ['h3', '7400/tcp', /port 7400 on h3/],
  ['h2', '7401/tcp', /h2 .*:7401/],
  ['h3', '7402/tcp', /h3 .*:7402/],
  ['h1', '7454/tcp', /h2, h3 cannot reach TCP port 7454 on h1/],
  ['h2', '20000-32767/tcp', /h1, h3 cannot reach TCP ports 20000 to 32767 on h2/],
  ['h1', '20000-32767/udp', /h2, h3 cannot reach UDP ports 20000 to 32767 on h1/],
] as const;

async function playClosedPorts(notes: Notes): Promise<void> {
  await makeWorld();
  await useCheckout();
  await rent([...three, 'h4'], 'cloud-private');
  await enableFirewall('h4', 'ufw');
  const walled = ['h1', 'h2', 'h4'];
  const rules = (): Promise<string[]> => Promise.all(walled.map(rulesOf));
  const before = await rules();
  const [add = ''] = threeHosts;
  for (const [host, port] of inTurn) await planNames(notes, add, host, port);
  await refuseAfterRules(notes, add);
  notes.holds('the refusals have left the firewalls as they were', (await rules()).join() === before.join());

  const plan = await atTerminal(notes, add);
  notes.holds(
    'the hosts use their private network',
    /h1 +server and cell +192\.168\.11\.2 +10\.0\.0\.11/.test(plan),
  );
  // The first start of Docker has reloaded firewalld.
  await rig.must('h2', 'firewall-cmd --zone=public --add-port=8026/tcp');
  await loadTestImage(three);
  await type(notes, `skep run web ${testImage} -n 3 --expose 80 --stop-grace 0s -- httpd -f -h /etc`);
  const ofThree = await rules();
  await comeAndGo(notes, ofThree[0] ?? '', ofThree[1] ?? '');
  notes.holds('the removed host has only the rules of its user', (await rulesOf('h4')) === before[2]);
  for (const [host, port, words] of inTurn) await doctorNames(notes, host, port, words);
  await rig.must('h2', 'sh /opt/skep/current/install.sh --uninstall --no-drain --yes');
  const left = await rulesOf('h2');
  notes.holds('after the uninstall, firewalld has only the rules of its user', left === before[1], left);
}

/** A user's rule overrides Skep's, which only the second connectivity check reveals. */
async function refuseAfterRules(notes: Notes, add: string): Promise<void> {
  await rig.must('h1', 'ufw deny 7402/tcp');
  const said = await atTerminal(notes, add, 4);
  notes.holds(
    'the second try names a port that the user denies',
    said.includes('h2, h3 cannot reach 7402/tcp on h1'),
  );
  await rig.must('h1', 'ufw delete deny 7402/tcp && test ! -e /opt/skep');
}

async function comeAndGo(notes: Notes, ...before: readonly string[]): Promise<void> {
  await type(notes, 'skep host add root@host-d --yes');
  const inner = '192.168.14.2';
  const both = (): Promise<string[]> => Promise.all(['h1', 'h2'].map(rulesOf));
  notes.holds(
    'both firewalls let the new host in',
    (await both()).every((text) => text.includes(inner)),
  );
  await type(notes, 'skep route add web.test web --https off');
  for (const host of three) {
    const { code } = await attempt(notes, `curl -fsS -m 5 -H 'Host: web.test' http://${host}/hostname`);
    notes.holds(`${host} serves the route as soon as the command has ended`, code === 0);
  }
  await doctorNames(notes, 'h1', '80/tcp', /cannot reach TCP port 80 on h1/);
  await type(notes, 'skep route rm web.test --yes && skep host rm h4 --yes');
  await holdsSoon(notes, 'the rules for the host and the route go with them', async () => {
    const now = await both();
    if (now.join() !== before.join()) throw new Error(now.join());
  });
}
