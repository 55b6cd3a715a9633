/** What a row measures and says while it is played. */

export interface Figure {
  readonly what: string;
  readonly value: string;
  readonly limit: string;
  readonly isMet: boolean;
}

export class Notes {
  readonly figures: Figure[] = [];
  readonly startedAt = Date.now();

  say(text: string): void {
    process.stderr.write(
      `    ${((Date.now() - this.startedAt) / 1_000).toFixed(1).padStart(6)} s  ${text}\n`,
    );
  }

  /** A time that was measured, and the longest that is good. */
  time(what: string, ms: number, limitMs: number): void {
    const shown = `${(ms / 1_000).toFixed(ms < 1_000 ? 2 : 1)} s`;
    this.#note({ what, value: shown, limit: `≤ ${limitMs / 1_000} s`, isMet: ms <= limitMs });
  }

  /** Something that was counted; what is good is a count too. */
  count(what: string, value: number, limit: number, isAtLeast = false): void {
    const isMet = isAtLeast ? value >= limit : value <= limit;
    this.#note({ what, value: String(value), limit: `${isAtLeast ? '≥' : '≤'} ${limit}`, isMet });
  }

  /** Something that must hold. */
  holds(what: string, isMet: boolean, detail = ''): void {
    this.#note({ what, value: isMet ? 'yes' : `no${detail && `: ${detail}`}`, limit: 'yes', isMet });
  }

  #note(figure: Figure): void {
    this.figures.push(figure);
    this.say(`${figure.isMet ? 'ok  ' : 'MISS'} ${figure.what}: ${figure.value} (${figure.limit})`);
  }
}
