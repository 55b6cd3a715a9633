/**
 * `npm run leave-swarm` follows docs/start/from-swarm.md to migrate a three-host Swarm to Skep under load, rolls back,
 * and migrates again. It is separate from `npm run reliability` because Swarm is incompatible with live-restore.
 * `--keep` keeps the hosts.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { eventually } from '../../kit/wait.ts';
import { Clients } from './clients.ts';
import { hosts, makeHosts, rig, sql } from './hosts.ts';

/** Runs a command on the manager and prints it with its output. */
async function type(command: string, status = 0): Promise<string> {
  const { code, stdout } = await rig.shell('h1', `{ ${command}; } 2>&1`, 900_000);
  process.stdout.write(`h1# ${command}\n${stdout}\n`);
  assert.equal(code, status, command);
  return stdout;
}

async function goBack(output: string): Promise<void> {
  const commands = output.slice(output.lastIndexOf('To roll back:')).trim().split('\n').slice(1);
  for (const command of commands) await type(command.trim());
}

const runs = (stack: string, count: number): Promise<void> =>
  eventually(`Swarm runs ${count} containers of ${stack}`, async () => {
    const filter = `--filter label=com.docker.stack.namespace=${stack}`;
    const lists = await Promise.all(hosts.map((host) => rig.must(host, `docker ps -q ${filter}`)));
    assert.equal(lists.join('').split('\n').length - 1, count);
  });

async function moveShop(clients: Clients): Promise<void> {
  await type('skep import swarm --yes');
  await type('! grep -r w0rd *.yml *.configs /var/log/agent.log && skep audit | grep secret.imported');
  await type('skep route front --yes');
  // So far only the server is an edge host, while the old proxy serves on all three.
  await type('skep up -f shop.yml --take-over --yes 2>&1 | grep -A1 "does not serve routes"');
  await type('skep route edge h1 h2 h3');
  await clients.report('skep route front');
  const output = await type('skep up -f shop.yml --take-over --yes');
  await runs('shop', 0);
  await clients.report('the move', 'orders');
  await type('skep up -f shop.yml --plan');
  await goBack(output);
  await runs('shop', 7);
  await clients.report('going back', 'orders');
  // The terminal hangs up just after the old database is told to stop.
  await type(
    'skep up -f shop.yml --take-over --yes >log 2>&1 & until grep -q "Stopping the old" log || ! kill -0 $!; do sleep 0.1; done; kill -HUP $!; wait $!; cat log',
  );
  await type('skep up -f shop.yml --take-over --yes');
  await runs('shop', 0);
  await clients.report('the move, interrupted once', 'orders');
}

/** Tasks on the manager and on a worker have data that Swarm would delete with their containers. */
async function refuseTaskData(): Promise<void> {
  for (const host of ['h1', 'h3']) {
    const exec = 'docker exec $(docker ps -q --filter name=extra_port) sh -c';
    await rig.must(host, `${exec} 'mkdir /uploads && echo photo >/uploads/a.jpg'`);
    const output = await type('! skep up -f extra.yml --take-over --yes');
    assert.match(output, new RegExp(`/uploads .* exists only in container \\w+ of extra_port on ${host}`));
    await runs('extra', 8);
    await rig.must(host, `${exec} 'rm -r /uploads'`);
  }
}

async function moveExtra(clients: Clients): Promise<void> {
  await type(
    `sed 's/exec sleep 99999/echo broken; exit 3/' extra.yml >bad.yml; skep up -f bad.yml --take-over --yes`,
    1,
  );
  await runs('extra', 8);
  await clients.report('a move that fails');
  await type('skep up -f extra.yml --take-over --yes');
  await runs('extra', 0);
  await clients.report('a port of the host', 'port');
  for (const instance of ['slot/0', 'slot/1', 'node/0', 'node/1', 'node/2'])
    await type(`[ $(skep exec extra_${instance} -- cat /data/starts | wc -l) -gt 1 ]`);
}

async function moveContainer(): Promise<void> {
  const program = `skep-test/busybox:1 sh -c 'echo $WORD >>/data/words; exec httpd -f -p 80 -h /data'`;
  await type(
    `docker run -d --pull=never --name notes --restart always --stop-signal KILL -p 8081:80 -v /data -e 'WORD=a$b' ${program}`,
  );
  await type('skep import docker && cat notes.yml');
  const output = await type('skep up -f notes.yml --take-over --yes');
  assert.equal(await rig.must('client', `curl -fsS ${rig.addressOf('h1')}:8081/words`), 'a$b\na$b\n');
  await goBack(output);
  await type('docker exec notes cat /data/words');
}

async function finish(clients: Clients): Promise<void> {
  await type('docker stack rm shop extra');
  await clients.report('docker stack rm');
  await clients.stop();
  await type('skep down shop --yes');
  await rig.must('h2', 'docker volume prune -f');
  await type('skep up -f shop.yml --yes && skep volume show shop/data');
  await type('docker stack rm proxy');
  await runs('proxy', 0);
  await type('skep route front --off --yes');
  const rows = await eventually('the database answers', () => sql('select id from orders'));
  const stored = new Set(rows.split('\n').map(Number));
  assert.deepEqual(
    clients.orders.filter((id) => !stored.has(id)),
    [],
  );
  await eventually('Skep has port 80', () =>
    rig.must('client', `curl -fsS -H 'Host: shop.test' ${rig.addressOf('h1')}`),
  );
  process.stdout.write(
    `${clients.table()}\nAll ${clients.orders.length} confirmed orders are in the database.\n`,
  );
  assert.deepEqual(clients.faults, []);
}

if (process.argv.includes('--inside')) {
  const clients = new Clients();
  try {
    await clients.report('before', 'orders', 'web', 'probe', 'stays', 'port');
    await moveShop(clients);
    await refuseTaskData();
    await moveExtra(clients);
    await moveContainer();
    await finish(clients);
  } finally {
    await clients.stop();
  }
} else {
  try {
    await makeHosts();
    const words = [`--net=${rig.networkOf('client')}`, process.execPath, import.meta.filename, '--inside'];
    process.exitCode = spawnSync('nsenter', words, { stdio: 'inherit' }).status ?? 1;
  } finally {
    if (!process.argv.includes('--keep')) await rig.run(['down']);
  }
}
