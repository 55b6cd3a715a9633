/** Scenario 113: jobs, backups and updates beside a real PostgreSQL, on one host with systemd and Debian's docker-registry. */
import { cpSync } from 'node:fs';
import { within } from '../../kit/wait.ts';
import type { Playable } from '../definition.ts';
import { imageOf, loadImage } from '../hosts/images.ts';
import { addHosts, attempt, type } from '../hosts/laptop.ts';
import { fileOn, must } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { makeHosts } from './world.ts';

export const healthyDatabase: Playable = {
  id: 113,
  name: 'healthy-database',
  fault:
    'A job tries to start a second PostgreSQL, jobs time out, the agent is killed during a backup pause, and an update has the wrong architecture',
  outcome:
    'The second server is rejected, the pause ends and `--after` runs. The database keeps running until a usable image is available',
  packages: ['docker-registry'],
  async play(notes) {
    await install(notes);
    await secondServer(notes);
    await startDatabase(notes, 'db', 'data');
    await timeLimits(notes);
    await killedInPause(notes);
    await updates(notes);
  },
};

const host = 'h1';
const registry = '127.0.0.1:5000';
const repository = `${registry}/pg`;

const sql = async (name: string, text: string): Promise<string> =>
  (await must(host, `skep exec ${name}/0 -- psql -U postgres -Atc '${text}'`)).trim();
const hasRows = async (name: string) => (await sql(name, 'SELECT count(*) FROM orders')) === '1000';
const container = async () => (await must(host, 'docker ps -q')).trim();

/** Whether the command succeeds on the host in time. */
const comesTrue = (command: string, deadlineMs = 180_000): Promise<boolean> =>
  within(deadlineMs, command, () => must(host, command)).then(
    () => true,
    () => false,
  );

async function install(notes: Notes): Promise<void> {
  await makeHosts(1);
  await addHosts(notes, [host]);
  await loadImage('postgres', [host]);
  cpSync('/usr/bin/docker-registry', fileOn(host, 'root/docker-registry'));
  const storage = { filesystem: { rootdirectory: '/root/registry' } };
  await must(
    host,
    `set -e; echo '${JSON.stringify({ version: '0.1', storage, http: { addr: registry } })}' >registry.yml
    systemd-run /root/docker-registry serve /root/registry.yml
    mkdir -p /srv/pg; grep -q ^cell: /etc/skep/agent.yaml || echo cell: >>/etc/skep/agent.yaml
    sed -i 's|^cell:.*|&\\n  allowFolders: [/srv/pg]|' /etc/skep/agent.yaml; systemctl reload skep`,
  );
  await comesTrue(`curl -fsS http://${registry}/v2/`);
  await publish('17.2');
}

/** Afterwards only the registry has this image. */
const publish = (tag: string): Promise<string> =>
  must(
    host,
    `set -e; id=$(docker create ${imageOf('postgres')}); docker commit -c 'LABEL tag=${tag}' $id ${repository}:${tag}
    docker rm -v $id; docker push -q ${repository}:${tag}; docker rmi ${repository}:${tag}`,
  );

async function startDatabase(notes: Notes, name: string, place: string): Promise<void> {
  const flags = `-m 256 -e POSTGRES_PASSWORD=secret -v ${place}:/var/lib/postgresql/data`;
  await type(notes, `skep run ${name} ${repository}:17.2 ${flags}`, host);
  await comesTrue(`skep exec ${name}/0 -- pg_isready`);
  await sql(name, 'CREATE TABLE orders AS SELECT generate_series(1, 1000) AS id');
}

async function secondServer(notes: Notes): Promise<void> {
  await startDatabase(notes, 'plain', '/srv/pg');
  const before = await container();
  const { code, output } = await attempt(notes, 'skep task run second --like plain -d', host);
  notes.holds(
    'a second server on the host directory is refused',
    code !== 0 && output.includes('/srv/pg'),
    output,
  );
  notes.holds(
    'the first one runs alone, with its rows',
    (await container()) === before && (await hasRows('plain')),
  );
  await type(notes, 'skep rm plain --yes', host);
  await comesTrue('test -z "$(docker ps -q)"');
}

async function timeLimits(notes: Notes): Promise<void> {
  const id = await container();
  const query = 'psql -U postgres -c "select pg_sleep(999)"';
  const jobs = [
    { name: 'dump', user: 'postgres', script: `${query} | gzip >/tmp/d.gz` },
    { name: 'nested', user: 'root', script: `(${query}; touch /tmp/next) | gzip >/tmp/n.gz` },
    { name: 'stubborn', user: 'postgres', script: `trap "" TERM; ${query} | gzip >/tmp/s.gz` },
  ];
  for (const { name, user, script } of jobs) {
    const job = `--in db --user ${user} --time-limit 4s -- sh -c '${script}; touch /tmp/next'`;
    const { output } = await attempt(
      notes,
      `skep schedule add ${name} @yearly ${job} && skep schedule run ${name}`,
      host,
    );
    const left = await must(host, `docker exec ${id} ps -o args; docker exec ${id} ls /tmp`);
    notes.holds(
      `the job ${name} ends at its limit, and its next command does not run`,
      output.includes('reached its time limit') && !/psql|gzip|next/.test(left),
      left,
    );
    // A failed job is reported until its next successful run.
    await type(notes, `skep schedule rm ${name} --yes`, host);
  }
  const log = await must(host, `docker logs ${id} 2>&1`);
  notes.holds('PostgreSQL has seen no crash', !/terminating any other|recovery/.test(log), log);
}

async function killedInPause(notes: Notes): Promise<void> {
  const id = await container();
  const commands = `--before 'touch /tmp/locked' --after 'rm /tmp/locked'`;
  await type(
    notes,
    `skep volume backup-config data --to /var/backups/skep/data --schedule never --pause-limit 1m ${commands}`,
    host,
  );
  // Suspending the agent keeps the container paused, so the kill cannot come too late.
  const { output } = await attempt(
    notes,
    `agent=$(systemctl show -P MainPID skep); timeout 120 skep volume backup data >/dev/null 2>&1 &
    timeout 120 sh -c 'until docker ps | grep -q Paused; do sleep 0.05; done'; kill -s STOP $agent
    docker ps --format '{{.Status}}'; ls /proc/$(docker inspect -f '{{.State.Pid}}' ${id})/root/tmp
    systemctl kill -s KILL skep; systemctl stop skep`,
    host,
  );
  notes.holds('the unit is killed in the pause, after --before', /Paused.*locked/s.test(output), output);
  notes.holds(
    'the database answers within the limit',
    await comesTrue(`docker exec ${id} pg_isready`, 60_000),
  );
  notes.holds(
    '--after runs while no agent does',
    await comesTrue(`docker exec ${id} test ! -e /tmp/locked && ! systemctl is-active skep`, 60_000),
  );
  await type(notes, 'systemctl start skep', host);
  notes.holds('the next agent makes backups', await comesTrue('skep volume backup data'));
  notes.holds('no watchdog is left', await comesTrue('! systemctl list-units | grep skep-watchdog', 30_000));
  notes.holds('the same container has its rows', (await container()) === id && (await hasRows('db')));
}

/** Publishes a manifest list without this CPU, as happens while a release is still being built. */
async function publishForAnotherCpu(tag: string): Promise<void> {
  const [one, list] = ['v2', 'list.v2'].map(
    (kind) => `application/vnd.docker.distribution.manifest.${kind}+json`,
  );
  const url = `http://${registry}/v2/pg/manifests`;
  const head = await must(host, `curl -fsSI -H 'Accept: ${one}' ${url}/17.2`);
  const [digest, size] = [/sha256:\w+/.exec(head)?.[0], Number(/content-length: (\d+)/i.exec(head)?.[1])];
  const manifests = [{ mediaType: one, digest, size, platform: { os: 'linux', architecture: 's390x' } }];
  const body = JSON.stringify({ schemaVersion: 2, mediaType: list, manifests });
  await must(host, `curl -fsS -X PUT -H 'Content-Type: ${list}' -d '${body}' ${url}/${tag}`);
}

async function updates(notes: Notes): Promise<void> {
  const id = await container();
  await publishForAnotherCpu('17.3');
  await type(notes, 'skep update db --auto-update 00:00-24:00 --yes', host);
  await comesTrue('skep status 2>&1 | grep "17.3 failed"');
  const said = (await attempt(notes, 'skep status', host)).output.replaceAll(/\s+/g, ' ');
  notes.holds('an image that cannot be pulled stops nothing', (await container()) === id);
  notes.holds(
    'the problem names the reason, and that the data is untouched',
    /no data was changed.*no matching manifest/.test(said),
  );

  await type(notes, 'skep update db --no-watch-image --yes', host);
  await publish('17.4');
  const since = (await must(host, 'date +%s')).trim();
  await type(notes, `skep update db --image ${repository}:17.4 --watch-for 0s --yes`, host);
  const events = await must(
    host,
    `docker events --since ${since} --until 0s -f event=pull -f event=kill --format '{{.Action}}'`,
  );
  notes.holds('a good image is pulled before the database stops', events.startsWith('pull\nkill'), events);
  notes.holds('the new version has the rows', await hasRows('db'));
}
