/** What must survive an update, a restart, a reboot and a move, on two real hosts. */

import { execFileSync } from 'node:child_process';
import { setTimeout } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { defaults } from '../../../src/model/defaults.ts';
import { longTest } from '../../kit/long-run.ts';
import { type NetworkHosts, networkHosts } from '../../kit/networking/network-hosts.ts';
import { whyNoHosts } from '../../kit/rig.ts';
import { because } from '../../kit/skips.ts';
import { eventually } from '../../kit/wait.ts';

const box = {
  image: 'skep-test/busybox:1',
  pull_policy: 'never',
  stop_grace_period: '0s',
  restart: 'always',
};
const update = { steadyMs: 0, watchMs: 0 };
const onHost = (host: string) => ({ placement: { constraints: [`node.hostname == ${host}`] } });
const caseMs = 900_000;

describe.skipIf(because(await whyNoHosts()))('continuity', () => {
  let cluster: NetworkHosts;
  beforeAll(async () => {
    cluster = await networkHosts({ servers: 1, count: 2 });
  }, caseMs);
  afterAll(() => cluster?.remove(), caseMs);

  const skep = (line: string) => cluster.insist([...line.split(' '), '--yes']);
  const exec = (service: string, script: string) =>
    cluster.insist(['exec', service, '--', 'sh', '-c', script]);
  async function up(name: string, file: object, ...flags: string[]) {
    await cluster.rig.must('h1', `cat >${name}.yml <<'END'\n${JSON.stringify(file)}\nEND`);
    return await cluster.skep(['up', '-f', `/root/${name}.yml`, name, '--yes', ...flags]);
  }
  async function deploy(...args: Parameters<typeof up>): Promise<string> {
    const { code, stderr } = await up(...args);
    expect(code, stderr).toBe(0);
    return stderr;
  }

  test(
    'no request fails during a port change, or during an update that does not listen',
    async () => {
      const site = (port: number, listen = `${port}`, timeoutMs = 300_000) => ({
        services: {
          web: {
            ...box,
            scale: 2,
            command: [
              'sh',
              '-c',
              `echo ${port} >/tmp/index.html; sleep 1; exec httpd -f -p ${listen} -h /tmp`,
            ],
            ports: [`9000:${port}`],
            'x-skep': {
              update: { ...update, watchMs: 3_000, timeoutMs },
              routes: [{ name: 'a.test', https: 'off' }],
            },
          },
        },
      });
      await deploy('site', site(81));
      const requests = ['h1', 'h1:9000', 'h2:9000']
        .map((to) => `curl -fsS -m 20 --noproxy '*' -H 'Host: a.test' http://${to}/ 2>&1`)
        .join('; ');
      await eventually('the site responds', async () =>
        expect(await cluster.rig.must('client', requests)).toBe('81\n81\n81\n'),
      );
      const load = cluster.rig.shell(
        'client',
        `until rm done; do ${requests}; sleep 0.2; done | sort -u`,
        caseMs,
      );

      await deploy('site', site(8080));
      const deaf = await up('site', site(8081, '127.0.0.1:8081', 15_000));
      await cluster.rig.must('client', 'touch done');

      expect(deaf).toMatchObject({ code: 1, stderr: expect.stringContaining('must listen on 0.0.0.0:8081') });
      expect((await load).stdout).toBe('8080\n81\n');
      await skep('down site -d');
    },
    caseMs,
  );

  test(
    'a bind mount becomes a volume only once its data is imported from an allowed path',
    async () => {
      const file = {
        'x-skep': { bindsAsVolumes: ['/srv/notes'] },
        services: { web: { ...box, command: ['sleep', '999'], volumes: ['/srv/notes/data:/data'] } },
      };
      await cluster.rig.must(
        'h2',
        'mkdir -p /srv/notes/data; cd /srv/notes/data; head -c 3000000 /dev/urandom >f; chown 33 f',
      );
      const line = 'volume import notes/srv-notes.host --host h2 --host-path /srv/notes';
      expect((await up('notes', file)).stderr).toContain(line);
      await expect(skep(line)).rejects.toThrow('does not allow the host directory');

      await cluster.rig.must(
        'h2',
        `sed -i 's|"cell":{|&"allowReadOnlyFolders":["/srv/notes"],|' /etc/skep/agent.yaml; kill -HUP $(cat /run/agent.pid)`,
      );
      await expect(skep(`${line}/nope --plan`)).rejects.toThrow('is missing or empty');
      await eventually('the host allows the import', () => skep(line));
      await deploy('notes', file);
      expect(await exec('notes_web', 'stat -c "%u %s" /data/f')).toBe('33 3000000\n');
      await skep('down notes -d');
    },
    caseMs,
  );

  test(
    'a service waits for its dependency after a power cut',
    async () => {
      const db = {
        ...box,
        deploy: onHost('h2'),
        command: ['sh', '-c', 'touch /tmp/index.html; sleep 5; exec httpd -f -p 5432 -h /tmp'],
        healthcheck: { test: 'wget -qO- 127.0.0.1:5432', interval: '1s', retries: 300 },
      };
      const app = {
        ...box,
        deploy: onHost('h2'),
        volumes: ['/notes'],
        depends_on: { db: { condition: 'service_healthy' } },
        command: ['sh', '-c', 'wget -qO- http://db:5432/; echo $$? >>/notes/tries; exec sleep 999'],
      };
      await deploy('boot', { services: { db, app } });
      await exec('boot_app', 'sync /notes/tries');

      await cluster.rig.run(['reboot', 'h2', '--hard']);
      await eventually('the service has started again', async () =>
        expect(await exec('boot_app', 'wc -l </notes/tries')).toBe('2\n'),
      );
      expect(await exec('boot_app', 'cat /notes/tries')).toBe('0\n0\n');
      await skep('down boot -d');
    },
    caseMs,
  );

  test(
    'a backup records the hostname',
    async () => {
      const mq = { ...box, command: ['sleep', '999'], volumes: ['data:/data'] };
      await deploy('saved', { services: { mq }, volumes: { data: {} } });
      const hostname = (await exec('saved_mq', 'hostname | tee /data/name')).trim();

      await skep('volume backup-config saved/data --to /var/backups/skep/saved --pause-limit 5m');
      await eventually('the backup is listed', async () =>
        expect(await skep('volume backups saved/data -o json')).toContain(hostname),
      );
      await skep('down saved -d');
    },
    caseMs,
  );

  longTest(
    'a service waits for its dependency after an import into their shared volume',
    async () => {
      const db = {
        ...box,
        volumes: ['data:/data'],
        command: ['sh', '-c', 'touch /tmp/index.html; sleep 5; exec httpd -f -p 5432 -h /tmp'],
        healthcheck: { test: 'wget -qO- 127.0.0.1:5432', interval: '1s', retries: 300 },
      };
      const app = {
        ...box,
        volumes: ['data:/data', '/etc/timezone:/etc/timezone:ro'],
        depends_on: { db: { condition: 'service_healthy' } },
        command: ['sh', '-c', 'wget -qO- http://db:5432/; echo $$? >>/data/tries; exec sleep 999'],
      };
      for (const host of cluster.hosts) await cluster.rig.must(host, 'rm -f /etc/timezone');
      await deploy('order', { services: { db, app }, volumes: { data: {} } });
      // Wait out the period after boot in which a host orders all starts anyway.
      await setTimeout(defaults.dependencyWaitMs);

      await skep('volume export order/data /root/order.tar');
      await skep('volume import order/data /root/order.tar');
      await eventually('the service has started again', async () =>
        expect(await exec('order_app', 'wc -l </data/tries')).toBe('2\n'),
      );
      expect(await exec('order_app', 'cat /data/tries')).toBe('0\n0\n');
      await skep('down order -d');
    },
    caseMs,
  );

  longTest(
    'RabbitMQ keeps a durable queue through a restart, a reboot and a move',
    async () => {
      const env = { ...process.env, DOCKER_HOST: `unix://${cluster.rig.rootOf('h1')}/run/docker.sock` };
      const image = execFileSync('sh', ['scripts/debian-image.sh', 'rabbitmq'], { env, encoding: 'utf8' });
      await cluster.rig.run(['load', image.trim()], caseMs);
      await skep('volume add queue/data --host h2');
      const mq = {
        ...box,
        image: 'skep-test/rabbitmq:1',
        volumes: ['data:/var/lib/rabbitmq'],
        stop_grace_period: '60s',
        healthcheck: { test: 'netstat -ltn | grep -q :5672', interval: '2s', retries: 300 },
      };
      await deploy('queue', { services: { mq }, volumes: { data: {} } }, '-d');

      const whenReady = (script: string) =>
        eventually('RabbitMQ responds', () => exec('queue_mq', `${mq.healthcheck.test} && ${script}`));
      const queues = () => whenReady('rabbitmqctl -s list_queues name durable');
      await whenReady(
        `rabbitmqctl eval 'rabbit_amqqueue:declare({resource, <<"/">>, queue, <<"orders">>}, true, false, [], none, <<"test">>).'`,
      );

      await skep('restart queue_mq');
      expect(await queues()).toBe('orders\ttrue\n');
      await cluster.rig.run(['reboot', 'h2']);
      expect(await queues()).toBe('orders\ttrue\n');
      await skep('volume move queue/data h1');
      expect(await queues()).toBe('orders\ttrue\n');
      expect(await cluster.rig.must('h1', 'docker ps -q -f label=skep.guid=queue_mq')).not.toBe('');
    },
    caseMs,
  );
});
