/** The measurements and progress output of a running scenario. */

export interface Measurement {
  readonly what: string;
  readonly value: string;
  readonly limit: string;
  readonly isMet: boolean;
  /** The fraction of the budget used, for finding the worst measurement. */
  readonly used: number;
  /** What was observed when the check failed. */
  readonly detail?: string;
}

export class Notes {
  readonly measurements: Measurement[];
  readonly startedAt: number;

  /** @param shared notes to continue */
  constructor(shared?: Notes) {
    this.measurements = shared?.measurements ?? [];
    this.startedAt = shared?.startedAt ?? Date.now();
  }

  say(text: string): void {
    process.stderr.write(
      `    ${((Date.now() - this.startedAt) / 1_000).toFixed(1).padStart(6)} s  ${text}\n`,
    );
  }

  /** Records a duration and checks it against its limit. */
  time(what: string, ms: number, limitMs: number): void {
    const shown = `${(ms / 1_000).toFixed(ms < 1_000 ? 2 : 1)} s`;
    this.#note({
      what,
      value: shown,
      limit: `≤ ${limitMs / 1_000} s`,
      isMet: ms <= limitMs,
      used: ms / limitMs,
    });
  }

  /** Records a count and checks it against a maximum, or a minimum if `isAtLeast` is set. */
  count(what: string, value: number, limit: number, isAtLeast = false): void {
    const isMet = isAtLeast ? value >= limit : value <= limit;
    const used = isAtLeast ? limit / (value || 1) : value / (limit || 1);
    const shown = limit === 0 && !isAtLeast ? '0' : `${isAtLeast ? '≥' : '≤'} ${limit}`;
    this.#note({ what, value: String(value), limit: shown, isMet, used });
  }

  /** Records a pass/fail check. */
  holds(what: string, isMet: boolean, detail = ''): void {
    this.#note({
      what,
      value: isMet ? 'yes' : 'no',
      limit: 'yes',
      isMet,
      used: 0,
      detail: isMet ? '' : detail,
    });
  }

  #note(measurement: Measurement): void {
    this.measurements.push(measurement);
    const { what, value, limit, isMet, detail = '' } = measurement;
    this.say(`${isMet ? 'ok  ' : 'MISS'} ${what}: ${value} (${limit})${detail && ` ${detail}`}`);
  }
}
