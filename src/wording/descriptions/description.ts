/** The description of a resource: labelled facts that `skep show` and the terminal UI each render in their own way. */

import type { Millis } from '../../model/ids.ts';

export type Tone = 'ok' | 'warn' | 'bad' | 'strong';

export interface Fact {
  /** Omitted for a sentence that stands alone. Empty if the fact continues the previous one. */
  readonly label?: string | undefined;
  readonly text: string;
  readonly tone?: Tone | undefined;
  /** Left out where there is only room for a summary. */
  readonly isDetail?: boolean | undefined;
}

export interface Section {
  /** Omitted for the main section, which comes first. */
  readonly title?: string | undefined;
  readonly facts: readonly Fact[];
}

export type Description = readonly Section[];

/** How to show times. The CLI is exact, while the UI rounds so that the screen stays still. */
export interface TimeFormat {
  readonly now: Millis;
  /** A past time, both relative and absolute. */
  ago(at: Millis): string;
  /** A duration that is still changing. */
  duration(ms: number): string;
  /** Converts the timestamps in a server message to the display time zone. */
  localize(message: string): string;
}

/** Returns undefined if there is no text. `present` and `section` leave those out. */
export const fact = (label: string, text: string | undefined, tone?: Tone): Fact | undefined =>
  text ? { label, text, tone } : undefined;

export const present = (facts: readonly (Fact | undefined)[]): Fact[] =>
  facts.filter((one) => one !== undefined);

export const details = (facts: readonly (Fact | undefined)[]): Fact[] =>
  present(facts).map((one) => ({ ...one, isDetail: true }));

/** Returns a description with one section, or with none if there are no facts. */
export function section(title: string | undefined, facts: readonly (Fact | undefined)[]): Description {
  const shown = present(facts);
  return shown.length === 0 ? [] : [{ title, facts: shown }];
}

/** The fact on one line, for places that do not align labels. */
export const factText = ({ label, text }: Fact): string => (label ? `${label}: ${text}` : text);
