/**
 * Asks the CA when to renew each certificate, which is the only way to learn of a revocation. Results are kept in
 * memory, so a new leader asks again.
 */
import { messageOf } from '../../../base/core/errors.ts';
import { dayMs, type HeldCertificate, type HttpsSettings } from '../../../model/route-certificate.ts';
import { type Issuing, renewalIdOf } from './obtain.ts';

export const usualWaitMs = dayMs / 4;
const leastWaitMs = 60_000;
const failureWaitMs = 3_600_000;

interface Known {
  readonly fingerprint: string;
  askAt: number;
  /** A random position in the renewal window, to spread load on the CA. */
  readonly share: number;
  renewal?: { readonly at: number; readonly explanation: string | undefined } | undefined;
}

export class RenewalAdvice {
  readonly #context: Issuing;
  readonly #signal: AbortSignal;
  readonly #answered: () => void;
  readonly #known = new Map<string, Known>();
  #isAsking = false;

  constructor(context: Issuing, signal: AbortSignal, answered: () => void) {
    this.#context = context;
    this.#signal = signal;
    this.#answered = answered;
  }

  /** Returns the CA's latest advice. Refreshes it in the background when due, one certificate at a time. */
  of(name: string, held: HeldCertificate, settings: HttpsSettings): Known['renewal'] {
    const { clock, rng } = this.#context;
    if (held.source !== settings.directory) return undefined;
    let known = this.#known.get(name);
    if (known?.fingerprint !== held.fingerprint) {
      // Delay the first check, or a CA that reports every certificate as due would cause endless orders.
      known = { fingerprint: held.fingerprint, askAt: held.notBefore + usualWaitMs, share: rng.next() };
      this.#known.set(name, known);
    }
    if (!this.#isAsking && known.askAt <= clock.now() && clock.now() < held.notAfter)
      void this.#ask(name, known, settings);
    return known.renewal;
  }

  forget(name: string): void {
    this.#known.delete(name);
  }

  async #ask(name: string, known: Known, settings: HttpsSettings): Promise<void> {
    const { acme, clock, log } = this.#context;
    this.#isAsking = true;
    try {
      const id = await renewalIdOf(this.#context, name, this.#signal);
      const window = id === undefined ? undefined : await acme.renewalWindow(settings, id, this.#signal);
      known.renewal = window && {
        at: window.start + known.share * (window.end - window.start),
        explanation: window.explanation,
      };
      known.askAt = clock.now() + Math.min(Math.max(window?.waitMs ?? usualWaitMs, leastWaitMs), dayMs);
    } catch (error) {
      if (this.#signal.aborted) return;
      log.warn('https.no_renewal_info', { name, reason: messageOf(error) });
      known.askAt = clock.now() + failureWaitMs;
    }
    this.#isAsking = false;
    this.#answered();
  }
}
