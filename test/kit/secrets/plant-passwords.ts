/** Puts a marker into every field that can hold a password, then makes starts, updates, an apply and a backup fail. */

import type { RouteInput, RouteName } from '../../../src/api/endpoints.ts';
import { x509Maker } from '../../../src/base/node/x509-maker.ts';
import type { Client } from '../../../src/client/client.ts';
import { allTargets } from '../../attack/targets.ts';
import { testImage } from '../e2e-cluster.ts';
import { eventually } from '../wait.ts';
import { textsOf } from './text-fields.ts';

export const marker = 'MARKx7';
/** A positive control: viewers may read this value, so a working search must find it. */
export const control = 'PLAINx7';

export interface Places {
  /** `host:port` of a registry without images. */
  readonly registry: string;
  /** `host:port` of a server that closes every connection immediately. */
  readonly rude: string;
  readonly backupFolder: string;
}

type Work = Omit<RouteInput<'desireTask'>['body'], 'guid'>;

const limits = { signal: new AbortController().signal, deadlineMs: 120_000 };
const mark = (name: string): string => `${marker}${name}`;
const sh = (line: string) => ({ kind: 'run' as const, args: ['sh', '-c', line, mark('arg')] });
const share = {
  name: 'local',
  options: { type: 'tmpfs', device: mark('device'), o: `ro,password=${mark('o')}` },
};
const mount = (volume: string) => [{ kind: 'volume' as const, volume, path: '/data' }];
const hash = `$1$salt$${mark('hash').padEnd(22, 'x')}`;
const guarded = {
  users: [{ name: 'ann', hash }],
  requestHeaders: [{ name: 'x-key', value: mark('header') }],
};

const rarely = '0 0 29 2 *';
const prints = `echo ${control} $(cat /run/secrets/pw) $PASSWORD $DSN --requirepass ${mark('flag')}`;

const base = {
  image: testImage,
  memoryMb: 16,
  labels: { note: control },
  entrypoint: ['env', `A=${mark('entry')}`],
  action: sh(`${prints}; exec sleep 100000`),
  env: [
    { name: 'PASSWORD', value: mark('env') },
    { name: 'DSN', value: `ann:${mark('dsn')}@tcp(db)/x` },
  ],
  secrets: [{ name: 'pw' }, { name: 'pw', ref: 'PW' }],
  logging: { driver: 'json-file', options: { tag: mark('tag') } },
  stopGraceMs: 0,
} satisfies Work & { stopGraceMs: number };

/** For each failure, the settings that cause it and the text of `skep why` that confirms it. */
const failures = ({ registry, rude }: Places): Record<string, readonly [Partial<Work>, string]> => ({
  exits: [{ action: sh(`${prints}; exit 3`) }, 'exit 3'],
  command: [{ entrypoint: ['/no/${PW}'] }, 'command not found in the image'],
  line: [{ entrypoint: [`serve ${mark('line')}`] }, 'command not found in the image'],
  user: [{ action: { ...base.action, user: 'nobody-here' } }, 'user not found in the image'],
  image: [{ image: `${registry}/missing:1` }, 'cannot pull image'],
  mount: [{ mounts: mount('share') }, 'failed to mount'],
  'log-option': [{ logging: { driver: 'json-file', options: { mode: mark('mode') } } }, 'mode not supported'],
  'log-server': [
    {
      logging: {
        driver: 'splunk',
        options: { 'splunk-url': `http://${mark('url')}@${rude}`, 'splunk-token': mark('token') },
      },
    },
    'logging driver',
  ],
  steps: [
    {
      setup: {
        kind: 'download',
        from: `http://ann:${mark('login')}@localhost:1/${mark('from')}`,
        to: '/app',
      },
      main: { kind: 'run', path: 'echo', args: [mark('step')], env: [{ name: 'A', value: mark('own') }] },
    },
    'cannot connect',
  ],
  unplaced: [{ placement: { tags: ['nowhere'] } }, 'nowhere'],
});

export class Planter {
  /** The fields that got a marker. */
  readonly planted = new Set<string>();
  readonly lrps: string[] = [];
  readonly tasks: string[] = [];
  readonly #scheduled: string[] = [];
  readonly #client: Client;
  readonly #places: Places;

  constructor(client: Client, places: Places) {
    this.#client = client;
    this.#places = places;
  }

  async plant(): Promise<void> {
    await this.#settings();
    await this.#starts();
    await Promise.all([this.#schedules(), this.#updates(), this.#application(), this.#backup()]);
  }

  /** Removes what was created, so that the failures stop. */
  async remove(): Promise<void> {
    for (const name of ['hook', 'mail']) await this.#call('removeAlertChannel', { params: { name } });
    await this.#call('removeFollow', { params: { name: 'site' } });
    await this.#call('removeSink', { params: { name: 'loki' } });
    for (const name of this.#scheduled) await this.#call('removeSchedule', { params: { name } });
    await this.#call('removeApplication', { params: { name: 'shop' } });
    for (const guid of this.lrps.filter((one) => !one.startsWith('shop_')))
      await this.#call('removeLrp', { params: { guid } });
    for (const guid of this.tasks)
      await this.#call('cancelTask', { params: { guid } }).catch(() => undefined);
  }

  #call<N extends RouteName>(name: N, input: RouteInput<N>) {
    for (const target of allTargets().filter((one) => one.name === name))
      for (const [field, text] of textsOf(target, input as object))
        if (
          `${JSON.stringify(text)} ${typeof text === 'string' && Buffer.from(text, 'base64').toString()}`.includes(
            marker,
          )
        )
          this.planted.add(field);
    return this.#client.call(name, input, limits);
  }

  #until<N extends RouteName>(name: N, input: RouteInput<N>, words: string): Promise<void> {
    return eventually(`${name} ${JSON.stringify(input)} says ${words}`, async () => {
      const text = JSON.stringify(await this.#client.call(name, input, limits));
      if (!text.includes(words)) throw new Error(text);
    });
  }

  async #run(guid: string, more: Partial<RouteInput<'desireLrp'>['body']>): Promise<void> {
    this.lrps.push(guid);
    await this.#call('desireLrp', { body: { ...base, guid, restart: { delayMs: 600_000 }, ...more } });
  }

  async #schedules(): Promise<void> {
    const service = 'worker';
    await this.#run(service, {});
    await this.#until('listInstances', { query: { guid: service } }, '"RUNNING"');
    const action = sh(`echo ${control} $(cat /run/secrets/pw) postgres://ann:${mark('job')}@db ; exit 3`);
    const { stopGraceMs: _, ...task } = base;
    const jobs = {
      shop: [{ kind: 'image', task: { ...task, action } }, 'exit 3'],
      like: [{ kind: 'like', service, change: { action } }, 'exit 3'],
      in: [{ kind: 'in', service, args: action.args }, 'exit 3'],
      'in-line': [{ kind: 'in', service, args: [`serve ${mark('line')}`] }, '"state":"failed"'],
    } satisfies Record<string, [RouteInput<'setSchedule'>['body']['job'], string]>;
    for (const [name, [job, words]] of Object.entries(jobs)) {
      const params = { name };
      this.#scheduled.push(name);
      await this.#call('setSchedule', { params, body: { cron: rarely, job } });
      this.tasks.push((await this.#call('runSchedule', { params })).task);
      await this.#until('getSchedule', { params }, words);
    }
    this.tasks.push('task-like');
    const body = { guid: 'task-like', change: { action } };
    await this.#call('desireTaskLike', { params: { guid: service }, body });
    await this.#until('why', { params: { guid: 'task-like' } }, 'exit 3');
  }

  async #settings(): Promise<void> {
    await this.#call('setSecret', { params: { name: 'pw' }, body: { base64: btoa(mark('secret')) } });
    const file = {
      params: { name: 'pw' },
      query: { kind: 'file' },
      body: { base64: btoa(mark('file')) },
    } as const;
    await this.#call('setSecret', file);
    await this.#call('createVolume', {
      params: { domain: 'default', name: 'share' },
      body: { driver: share },
    });
    const login = { username: 'ann', password: mark('login') };
    await this.#call('setRegistry', {
      params: { host: this.#places.registry },
      body: { plainHttp: true, login },
    });
    await this.#call('setHttpsSettings', {
      body: {
        dns: {
          name: 'httpreq',
          variables: [{ name: 'HTTPREQ_ENDPOINT', value: `http://ann:${mark('dns')}@${this.#places.rude}` }],
        },
      },
    });
    const mail = { to: [`${mark('to')}@mail.test`], from: `${mark('from')}@mail.test` };
    for (const [name, body] of Object.entries({
      hook: { url: `http://ann:${mark('hook')}@${this.#places.rude}/${mark('path')}` },
      mail: { url: `smtp://ann:${mark('smtp')}@${this.#places.rude}`, ...mail },
    })) {
      await this.#call('addAlertChannel', { body: { name, ...body } });
      await this.#call('testAlertChannel', { params: { name } });
    }
    const loki = `http://ann:${mark('loki')}@${this.#places.rude}/${mark('push')}`;
    await this.#call('addSink', { body: { url: loki, tenant: mark('tenant') } });
    await this.#call('testSink', { params: { name: 'loki' } });
    const [site, url] = [{ name: 'site' }, `https://${this.#places.rude}/site.git`];
    await this.#call('setFollow', {
      params: site,
      body: { url, token: { user: mark('git'), value: mark('pat') } },
    });
    await this.#until('listFollows', {}, 'cannot sync the repository');
    // These requests are rejected, and the errors can end up in events.
    const { request } = await x509Maker.request('z');
    const join = { tokenId: 'abcdefgh', secret: mark('join'), role: 'cell' as const, name: 'z', request };
    await Promise.allSettled([
      this.#call('setFollow', { params: site, body: { url, key: mark('deploy') } }),
      this.#call('join', { body: { ...join, addresses: ['127.0.0.4'] } }),
      this.#call('addRouteCertificate', { body: { certificate: 'none', key: mark('key') } }),
    ]);
  }

  async #starts(): Promise<void> {
    const all = Object.entries(failures(this.#places));
    const { stopGraceMs: _, ...task } = base;
    for (const [name, [work]] of all) {
      await this.#run(name, work);
      this.tasks.push(`task-${name}`);
      await this.#call('desireTask', { body: { ...task, ...work, guid: `task-${name}` } });
    }
    this.tasks.push('task-callback');
    const completionCallbackUrl = `http://ann:${mark('login')}@127.0.0.1:9/${mark('callback')}?key=\${PW}`;
    const calling = { ...task, action: sh('true'), completionCallbackUrl, guid: 'task-callback' };
    await this.#call('desireTask', { body: calling });
    await this.#until('why', { params: { guid: 'task-callback' } }, 'cannot connect');
    const check = { ...sh('echo ${PW}; exit 1'), kind: 'command' as const };
    await this.#run('check', { checks: [check], startTimeoutMs: 3_000 });
    const http = { kind: 'http' as const, port: 80, path: `/up?key=${mark('path')}` };
    await this.#run('http', { ports: [80], checks: [http], startTimeoutMs: 3_000 });
    await this.#run('unready', { ports: [80], readinessChecks: [check, http] });
    await this.#run('unwell', { healthcheck: { test: ['CMD-SHELL', `false ${mark('test')}`], retries: 1 } });
    await this.#until('why', { params: { guid: 'check' } }, 'health check never passed');
    await this.#until('why', { params: { guid: 'http' } }, "request to '/up?");
    await this.#until('why', { params: { guid: 'unready' } }, "command 'sh");
    await this.#until('why', { params: { guid: 'unwell' } }, "command '/bin/sh");
    for (const [name, [, words]] of all) {
      await this.#until('why', { params: { guid: name } }, words);
      await this.#until('why', { params: { guid: `task-${name}` } }, words);
    }
  }

  async #updates(): Promise<void> {
    const params = { guid: 'web' };
    await this.#run('web', { ports: [80] });
    const forwardAuth = { ...params, path: `/login?key=${mark('auth')}` };
    await this.#call('addRoute', {
      body: { name: 'web.test', targets: [params], https: 'off', forwardAuth, ...guarded },
    });
    await this.#until('listInstances', { query: params }, 'RUNNING');
    (
      await this.#client.openStream({ kind: 'exec', target: 'web/0', arg: ['true', mark('exec')] }, limits)
    ).close();
    await this.#until('listEvents', { query: { subject: 'web/0' } }, mark('exec'));
    const arg = ['sh', '-c', 'sleep 100000', mark('console')];
    const session = await this.#client.openStream({ kind: 'console', target: 'web/0', arg }, limits);
    await this.#until('listEvents', { query: { subject: 'web/0' } }, mark('console'));
    session.close();
    const change = {
      action: sh(`sleep 100000 # ${mark('changed')}`),
      env: [{ name: 'PASSWORD', value: mark('env2') }],
      logging: { driver: 'json-file', options: { tag: `{{${mark('tag2')}` } },
    };
    await this.#call('startUpdate', { params, body: { change } });
    await this.#until('listDefinitions', { params }, 'logging driver');
    await this.#run('migrated', {});
    await this.#call('startUpdate', {
      params: { guid: 'migrated' },
      body: { change: { memoryMb: 17 }, before: ['false', mark('migration')] },
    });
    await this.#until('listDefinitions', { params: { guid: 'migrated' } }, '"failed"');
  }

  async #application(): Promise<void> {
    const params = { name: 'shop' };
    const secrets = base.secrets.map((use) => ({ ...use, name: 'shop_pw' }));
    const lrp = { ...base, guid: 'shop_db', domain: 'shop', secrets, mounts: mount('share'), ports: [80] };
    const spec = {
      name: 'shop',
      services: [
        { name: 'db', lrp },
        // Only a service that starts gets its schedules.
        {
          name: 'app',
          lrp: { ...base, guid: 'shop_app', domain: 'shop', secrets },
          schedules: [{ name: 'night', cron: rarely, command: ['report', mark('command')] }],
        },
      ],
      volumes: [{ name: 'share', driver: share }],
      routes: [
        { host: 'shop.test', https: 'off' as const, targets: [{ guid: 'shop_db', port: 80 }], ...guarded },
      ],
      secrets: [{ kind: 'secret' as const, name: 'shop_pw', base64: btoa(mark('own')) }],
      middlewares: { auth: { 'basicauth.users': `ann:${hash}` } },
    };
    const { basis } = await this.#call('planApplication', { params, body: { spec } });
    await this.#call('applyApplication', { params, body: { spec, basis, message: control } });
    this.lrps.push('shop_db', 'shop_app');
    await this.#until('listSchedules', {}, 'shop_app_night');
    await this.#until('getApplication', { params }, '"outcome":"failed"');
  }

  async #backup(): Promise<void> {
    const params = { domain: 'default', name: 'data' };
    await this.#run('keeper', { mounts: mount('data') });
    await this.#until('listInstances', { query: { guid: 'keeper' } }, 'RUNNING');
    const body = {
      target: `${this.#places.backupFolder}/data`,
      schedule: 'never',
      before: `echo cannot reach postgres://ann:${mark('before')}@db; exit 1`,
      after: `PGPASSWORD=${mark('after')} true`,
      password: mark('restic'),
    };
    await this.#call('setVolumeBackup', { params, body });
    await this.#call('startVolumeBackup', { params, body: {} });
    await this.#until('getVolume', { params }, 'cannot reach');
    const keys = {
      s3: { keyId: mark('id'), secret: mark('s3') },
      ssh: {
        key: `-----BEGIN OPENSSH PRIVATE KEY-----\n${mark('ssh')}`,
        hostKeys: [`ssh-ed25519 ${'A'.repeat(68)}`],
      },
    };
    // A directory needs no keys, so this may be refused.
    const all = { target: `${this.#places.backupFolder}/all`, passphrase: mark('passphrase'), ...keys };
    await Promise.allSettled([
      this.#call('setVolumeBackup', { params, body: keys }),
      this.#call('setClusterBackup', { body: all }),
    ]);
  }
}
