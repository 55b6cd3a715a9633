/** Types for the conformance table. Diego's behaviours are numbered as in reference/diego.md section 2. */

export interface Behaviour {
  /** What Diego does, in our words; at most 120 characters. */
  readonly does: string;
  /** How and why Skep deliberately differs. */
  readonly differs?: string;
  /** Set if the behaviour is unimplemented or untested. Describes what is needed. */
  readonly notYet?: string;
  /** Set if the behaviour is partly implemented and tested. Describes what is missing. */
  readonly partly?: string;
}

export interface Section {
  readonly title: string;
  readonly behaviours: Readonly<Record<number, Behaviour>>;
}

/** Behaviours are numbered from 1 to this. */
export const behaviourCount = 366;
export const doesMaxChars = 120;
