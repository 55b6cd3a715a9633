/**
 * Simulated operators who generate work for the leader's loops. They deploy and change `shop` and its routes, set the
 * secret of `reader`, change the CPU target of `busy`, and enable automatic image updates for `feed`.
 */

import { routes } from '../../src/api/endpoints.ts';
import { pause } from '../../src/base/clock.ts';
import { intBetween } from '../../src/base/core/rng.ts';
import type { ApplicationInput } from '../../src/model/application.ts';
import { desiredLrpSpecSchema } from '../../src/model/desired-lrp.ts';
import type { ProcessGuid } from '../../src/model/ids.ts';
import { operations } from '../../src/server/http/operations.ts';
import { desiredKey } from '../../src/store/core/keys.ts';
import { hasFailedApply, hasFailedSecret } from './application-liveness.ts';
import type { Client } from './client.ts';
import { checkedPort, tcpCheck } from './images.ts';
import { bringUpLab, rehearseLab } from './rehearsal-work.ts';
import { siteUrl } from './site-repository.ts';

const hosts = ['a', 'b', 'c', 'd'].map((name) => `${name}.shop.internal`);
const size = { memoryMb: 64, diskMb: 100, stopGraceMs: 1_000 };
const update = { steadyMs: 1_000, watchMs: 1_000, timeoutMs: 40_000 };
const token = { params: { name: 'token' }, query: { kind: 'secret' } } as const;
const watchImage = { everyMs: 60_000, autoUpdate: '00:00-24:00' };
const busy = 'busy' as ProcessGuid;
/** Gives each command time to take effect before the next retry. */
const mendEveryMs = 5_000;

export class ApplicationWorkload {
  readonly #client: Client;
  #wish: ApplicationInput | undefined;
  #values = 0;
  #tasks = 0;
  #mendedAt = 0;

  constructor(client: Client) {
    this.#client = client;
  }

  /** Calls the API every few seconds until the signal aborts. */
  async run(meanMs: number, signal: AbortSignal): Promise<void> {
    const { cluster, rng } = this.#client;
    // Wait first, because nothing can be planned until the cells have registered.
    while (await pause(cluster.world.clock, 1_000 + Math.floor(rng.next() * 2 * meanMs), signal)) {
      const chance = rng.next();
      if (chance < 0.2 && !this.#has('feed')) this.#run('feed', { image: 'feed:1.1', watchImage });
      if (chance > 0.3 && chance < 0.5) this.#follow(chance < 0.4);
      if (chance > 0.6 && chance < 0.7) this.#callBack();
      if (chance > 0.3 && chance < 0.6) this.#rehearse(chance < 0.5 ? 'job' : 'failing-job');
      if (chance > 0.45 && chance < 0.75) this.#backUp();
      if (chance < 0.4) this.#up(this.#nextShop());
      else if (chance < 0.65) this.#setToken();
      else if (chance < 0.85) this.#setTarget();
      else if (chance < 0.95) this.#renew();
      else this.#down();
    }
  }

  /** Retries only operations that reported a failure, so work that a loop silently dropped stays undone. */
  mend(): void {
    const { cluster } = this.#client;
    const now = cluster.world.clock.now();
    if (now - this.#mendedAt < mendEveryMs) return;
    this.#mendedAt = now;
    for (const { guid, change } of cluster.checker.rollouts.values()) {
      if (change?.pause === undefined) continue;
      this.#client.call(`resume ${guid}`, (context, call) =>
        operations.steerUpdate(context, { params: { guid, order: 'continue' } }, call),
      );
    }
    if (this.#wish !== undefined && hasFailedApply(cluster)) this.#up(this.#wish);
    if (hasFailedSecret(cluster)) this.#setToken();
  }

  #nextShop(): ApplicationInput {
    const client = this.#client;
    const isTrue = (chance: number): boolean => client.rng.next() < chance;
    const service = (name: string, needs: string[], lrp: object) => ({
      name,
      lrp: { guid: `shop_${name}`, domain: 'shop', image: 'web', ...size, ...lrp },
      update,
      dependsOn: needs.map((other) => ({ service: other, condition: 'healthy' as const })),
    });
    const [image, host] = [client.oneOf(['web', 'web', 'stubborn', 'missing']), client.oneOf(hosts)];
    return {
      name: 'shop',
      services: [
        service('db', [], {
          image: 'checked',
          ports: [checkedPort],
          checks: [tcpCheck],
          secrets: [{ name: 'shop_password' }],
        }),
        service('web', ['db'], { image, instances: intBetween(client.rng, 1, 2), ports: [8081] }),
        ...(isTrue(0.5) ? [service('worker', ['db'], {})] : []),
      ],
      secrets: [{ kind: 'secret', name: 'shop_password', base64: btoa(isTrue(0.2) ? 'other' : 'usual') }],
      routes: [{ host, targets: [{ guid: 'shop_web', port: 8081 }] }],
    };
  }

  #up(spec: ApplicationInput): void {
    this.#wish = spec;
    const params = { name: spec.name };
    const services = spec.services.map(({ name, lrp }) => `${name}=${lrp.image}`);
    this.#client.call(`plan ${services.join(' ')} ${spec.routes?.[0]?.host}`, async (context, call) => {
      const request = routes.planApplication.body.parse({ spec });
      const { basis } = await operations.planApplication(context, { params, body: request }, call);
      const body = routes.applyApplication.body.parse({ spec, basis });
      this.#client.call('apply', (next, again) => operations.applyApplication(next, { params, body }, again));
    });
  }

  #rehearse(migration: string): void {
    if (this.#has('lab_db')) this.#client.call(`up lab --rehearse with ${migration}`, rehearseLab(migration));
    else this.#client.call('up lab', bringUpLab);
  }

  #follow(rehearse: boolean): void {
    const body = routes.setFollow.body.parse({ url: siteUrl, everyMs: 10_000, rehearse });
    const grants = routes.changeGrants.body.parse({ add: { images: ['web'] } });
    this.#client.call('user grant site', (context, call) =>
      operations.changeGrants(context, { params: { name: 'site' }, body: grants }, call),
    );
    this.#client.call('app follow site', (context, call) =>
      operations.setFollow(context, { params: { name: 'site' }, body }, call),
    );
  }

  #backUp(): void {
    const login = { s3: { keyId: 'id', secret: 'secret' }, passphrase: 'five or more words' };
    const body = routes.setClusterBackup.body.parse({
      target: 's3:backups.test/all',
      schedule: 'never',
      ...login,
    });
    this.#client.call('backup to, and backup now', async (context, call) => {
      if (context.replica.state.clusterBackup === undefined)
        await operations.setClusterBackup(context, { body }, call);
      await operations.startClusterBackup(context, { body: {} }, call);
    });
  }

  #down(): void {
    const query = { forget: this.#client.rng.next() < 0.5 };
    this.#client.call(`down${query.forget ? ' --forget' : ''}`, (context, call) =>
      operations.removeApplication(context, { params: { name: 'shop' }, query }, call),
    );
  }

  #setToken(): void {
    const body = { base64: btoa(`value ${++this.#values}`), update: true };
    this.#client.call(`secret set token to value ${this.#values}`, async (context, call) => {
      await operations.setSecret(context, { ...token, body }, call);
      if (!this.#has('reader')) this.#run('reader', { secrets: [{ name: 'token' }] });
    });
  }

  /** Each container uses half a core, so one target scales to the maximum and the other to the minimum. */
  #setTarget(): void {
    const cpuPercent = this.#client.oneOf([20, 500]);
    const autoscale = { min: 1, max: 3, cpuPercent, downAfterMs: 5_000 };
    if (!this.#has(busy)) return this.#run(busy, { autoscale });
    const body = routes.updateLrp.body.parse({ autoscale });
    this.#client.call(`autoscale busy to ${cpuPercent}% CPU`, (context, call) =>
      operations.updateLrp(context, { params: { guid: busy }, query: {}, body }, call),
    );
  }

  #run(guid: string, lrp: object): void {
    const body = desiredLrpSpecSchema.parse({ guid, image: 'web', ...size, ...lrp });
    this.#client.call(`run ${guid}`, (context, call) => operations.desireLrp(context, { body }, call));
  }

  /** No cell allows host networking, so none sends the callback, and the loop records that. */
  #callBack(): void {
    const guid = `calls-${++this.#tasks}`;
    const own = { networkMode: 'host', completionCallbackUrl: 'http://receiver.test' };
    const body = routes.desireTask.body.parse({ guid, image: 'web', ...own });
    this.#client.call(`task run ${guid}, and cancel it`, async (context, call) => {
      await operations.desireTask(context, { body }, call);
      await operations.cancelTask(context, { params: { guid: body.guid } }, call);
    });
  }

  #renew(): void {
    const name = this.#wish?.routes?.[0]?.host ?? 'a.shop.internal';
    this.#client.call(`https renew ${name}`, (context, call) =>
      operations.renewRouteCertificate(context, { params: { name } }, call),
    );
  }

  #has(guid: string): boolean {
    return this.#client.cluster.checker.desired.has(desiredKey(guid as ProcessGuid));
  }
}
