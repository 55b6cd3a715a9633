/**
 * The leader loop that obtains and renews route certificates and warns before they expire. It works from records alone,
 * so a new leader resumes with the same backoff.
 */

import {
  attemptOf,
  borrows,
  certificateStep,
  dueAt,
  type Failure,
  failed,
  ordering,
} from '../../../api/routes/certificate-step.ts';
import { certificateText, certificateView } from '../../../api/routes/certificate-view.ts';
import { messageOf } from '../../../base/core/errors.ts';
import type { Millis } from '../../../model/ids.ts';
import {
  type HttpsSettings,
  namesFor,
  type RouteCertificate,
  renewsAt,
  sourceFor,
} from '../../../model/route-certificate.ts';
import { httpsSettingsKey, routeCertificateKey, sealedKey } from '../../../store/core/keys.ts';
import { certificateUses, httpsSettingsOf } from '../../../store/core/route-certificates.ts';
import type { Call } from '../../context.ts';
import { leaderLoop, type Term } from '../../leader-loop.ts';
import { openSealed } from '../../records/sealed.ts';
import { RenewalAdvice } from './advice.ts';
import { type Chain, readChain } from './chain.ts';
import { type Issuing, planOrder, prepareAccount, prepareRoot, signInternal } from './obtain.ts';
import { type CertificateChange, storeChanges, storeIssued } from './store.ts';

const ordersMax = 4;
/** Maximum number of internal CA certificates stored in one write. */
const signedTogetherMax = 100;

export const certificateKeeper = leaderLoop<Issuing>({
  name: 'certificates',
  everyMs: 60_000,
  debounceMs: 100,
  maxDelayMs: 1_000,
  isNeeded: ({ edge }) => edge.routes.size + edge.certificates.size > 0,
  wakesOn: ({ edge }) => edge,
  begin(context, term) {
    const keeper = new Keeper(context, term);
    return () => keeper.pass();
  },
});

class Keeper {
  readonly #context: Issuing;
  readonly #term: Term;
  /** Orders under way, by domain. A wildcard and its domain take turns, because they share one TXT record. */
  readonly #orders = new Set<string>();
  /** Records whose key this server has decrypted. */
  readonly #readable = new WeakSet<RouteCertificate>();
  readonly #advice: RenewalAdvice;

  constructor(context: Issuing, term: Term) {
    this.#context = context;
    this.#term = term;
    this.#advice = new RenewalAdvice(context, term.call.signal, term.wake);
  }

  /** Returns when the next pass is due. */
  async pass(): Promise<Millis> {
    const { replica, clock } = this.#context;
    const { state } = replica;
    // Does nothing if the settings are unreadable, because the defaults would send private names to a public CA.
    if (state.corrupt.has(httpsSettingsKey)) return Infinity;
    let nextAt = Infinity;
    const internal: Job[] = [];
    for (const [name, { hosts }] of certificateUses(state)) {
      if (this.#orders.has(domainOf(name)) || state.corrupt.has(routeCertificateKey(name))) continue;
      const job = new Job(this.#context, this.#term.call, name);
      if (!this.#readable.has(job.certificate) && (await job.checkKey())) this.#readable.add(job.certificate);
      if (hosts.length > 0) {
        await job.borrow();
        await this.#heed(job, httpsSettingsOf(state));
      } else this.#advice.forget(name);
      const step = certificateStep(job.certificate, hosts.length > 0, httpsSettingsOf(state));
      if (step === undefined) continue;
      if (step.at > clock.now()) nextAt = Math.min(nextAt, step.at);
      else if (step.deed !== 'obtain') await job[step.deed]();
      else if (sourceFor(name, httpsSettingsOf(state)) === 'internal') internal.push(job);
      else this.#order(job);
    }
    while (internal.length > 0) await this.#obtain(internal.splice(0, signedTogetherMax));
    return nextAt;
  }

  async #obtain(jobs: readonly Job[]): Promise<void> {
    const issued: CertificateChange[] = [];
    try {
      for (const job of jobs) issued.push(...(await job.obtain()));
    } finally {
      await storeIssued(this.#context, this.#term.call, issued);
    }
  }

  /** The CA may request an early renewal, for example after a revocation. */
  async #heed(job: Job, settings: HttpsSettings): Promise<void> {
    const { name, held } = job.certificate;
    const now = this.#context.clock.now();
    if (held === undefined || dueAt(job.certificate, settings) <= now) return;
    const advice = this.#advice.of(name, held, settings);
    if (advice !== undefined && advice.at <= now) await job.renewEarly(advice.explanation);
  }

  #order(job: Job): void {
    const { name } = job.certificate;
    const { log } = this.#context;
    if (this.#orders.size >= ordersMax) return;
    // Order in the background, so a slow CA blocks nothing else.
    this.#orders.add(domainOf(name));
    void this.#obtain([job]).then(
      () => {
        this.#orders.delete(domainOf(name));
        this.#term.wake();
      },
      (error: unknown) => {
        this.#orders.delete(domainOf(name));
        log.warn('https.not_stored', { name, reason: messageOf(error) });
      },
    );
  }
}

const domainOf = (name: string): string => name.replace('*.', '');

/** Operations on one certificate record. Each write requires that the record is unchanged since the job last saw it. */
class Job {
  certificate: RouteCertificate;
  #revision: number | undefined;
  readonly #context: Issuing;
  readonly #call: Call;
  readonly #sealedKey: string;

  constructor(context: Issuing, call: Call, name: string) {
    const record = context.replica.state.edge.certificates.get(name);
    this.certificate = record?.value ?? { v: 1, name };
    this.#revision = record?.revision;
    this.#context = context;
    this.#call = call;
    this.#sealedKey = sealedKey('certificate', name);
  }

  async checkKey(): Promise<boolean> {
    const { held, isKeyLost: wasLost = false } = this.certificate;
    if (held === undefined) return false;
    const isKeyLost = (await openSealed(this.#context, this.#sealedKey, this.#call.signal)) === undefined;
    if (isKeyLost !== wasLost) await this.#save({ ...this.certificate, isKeyLost });
    return !isKeyLost;
  }

  async borrow(): Promise<void> {
    const { clock, replica } = this.#context;
    const { name } = this.certificate;
    const wildcard = replica.state.edge.certificates.get(namesFor(name)[1] ?? '')?.value;
    if (!wildcard || wildcard.name === name || !borrows(this.certificate, wildcard, clock.now())) return;
    const pem = await openSealed(this.#context, sealedKey('certificate', wildcard.name), this.#call.signal);
    if (pem === undefined) return;
    // The replica may lag behind the stored key, so read the metadata from the chain itself.
    const { held } = readChain({ certificate: pem, key: pem }, 'imported', clock.now());
    const message = `uses the imported certificate ${wildcard.name}`;
    await this.#save({ v: 1, name, held }, ['certificate.changed', message], pem);
  }

  async renewEarly(explanation: string | undefined): Promise<void> {
    const message = `the CA requested early renewal${explanation === undefined ? '' : `: ${explanation}`}`;
    await this.#save({ ...this.certificate, renew: true }, ['certificate.changed', message]);
  }

  async delete(): Promise<void> {
    await this.#save(undefined);
  }

  async warn(): Promise<void> {
    const now = this.#context.clock.now();
    const settings = httpsSettingsOf(this.#context.replica.state);
    const text = certificateText(
      certificateView(this.certificate, [this.certificate.name], settings, now),
      now,
    );
    await this.#save({ ...this.certificate, warnedAt: now }, [
      'certificate.expiring',
      `its certificate ${text}`,
    ]);
  }

  /** Returns the new certificate for the caller to store, or records the failure. */
  async obtain(): Promise<CertificateChange[]> {
    const { clock, replica } = this.#context;
    const settings = httpsSettingsOf(replica.state);
    const before = attemptOf(this.certificate, settings);
    this.certificate = { ...this.certificate, attempt: before };
    const outcome = await this.#ask(settings);
    if ('held' in outcome) return [this.#issued(outcome, settings)];
    const attempt = failed(before, outcome, clock.now());
    const line = ['certificate.failed', `failed to obtain a certificate: ${attempt.reason}`] as const;
    await this.#save({ ...this.certificate, attempt }, attempt.reason === before.reason ? undefined : line);
    return [];
  }

  async #ask(before: HttpsSettings): Promise<Chain | Failure> {
    const context = this.#context;
    const { clock, acme, replica } = context;
    const { signal } = this.#call;
    const { name } = this.certificate;
    const source = sourceFor(name, before);
    let stage: Failure['stage'] = 'check';
    try {
      await (source === 'internal' ? prepareRoot : prepareAccount)(context, this.#call, before);
      const { root, thumbprint } = httpsSettingsOf(replica.state);
      const settings = { ...before, root, thumbprint };
      if (source === 'internal')
        return readChain(await signInternal(context, name, settings, signal), source, clock.now());
      const order = await planOrder(context, this.certificate, settings, signal);
      await this.#save({
        ...this.certificate,
        attempt: ordering(attemptOf(this.certificate, settings), clock.now()),
      });
      stage = 'order';
      const answer = await acme.order(order, signal);
      return 'stage' in answer ? answer : readChain(answer, source, clock.now());
    } catch (error) {
      return { stage, reason: messageOf(error) };
    }
  }

  #issued({ held, pem }: Chain, settings: HttpsSettings): CertificateChange {
    const { name } = this.certificate;
    // With a wrong clock, the new certificate is due immediately. Keep the backoff to avoid ordering endlessly.
    const attempt =
      renewsAt(held) <= this.#context.clock.now() ? attemptOf(this.certificate, settings) : undefined;
    const message = `obtained a certificate from ${held.issuer}, valid until ${new Date(held.notAfter).toISOString().slice(0, 10)}`;
    return {
      name,
      revision: this.#revision,
      next: { v: 1, name, held, attempt },
      line: ['certificate.issued', message],
      pem,
    };
  }

  async #save(
    next: RouteCertificate | undefined,
    line?: CertificateChange['line'],
    pem?: string,
  ): Promise<void> {
    const { name } = this.certificate;
    const change = { name, revision: this.#revision, next, line, pem };
    this.#revision = await storeChanges(this.#context, this.#call, [change]);
    this.certificate = next ?? { v: 1, name };
  }
}
