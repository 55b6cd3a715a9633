/** What Skep has to say about a line of a file. */

export interface Place {
  /** As the user would type it: as given with `-f`, or joined to the directory of the file that names it. */
  readonly file: string;
  /** From 1. 0 means the file as a whole. */
  readonly line: number;
}

export interface Finding extends Place {
  /** `refused` stops the plan. */
  readonly severity: 'refused' | 'warning' | 'note';
  /** Such as `services.web.ports[0]`. Empty where no key is concerned. */
  readonly key: string;
  /** What is wrong, and what happens instead. It never holds a secret value. */
  readonly text: string;
  /** It is about a variable that nobody has set. */
  readonly isUnset?: true;
  /** The variable that lacks a value. Absent where the name may be a piece of a password. */
  readonly variable?: string;
}

/** The way from the top of a project to one value: `['services', 'web', 'ports', 0]`. */
export type Path = readonly (string | number)[];

export const keyOf = (path: Path): string =>
  path.map((step, at) => (typeof step === 'number' ? `[${step}]` : at === 0 ? step : `.${step}`)).join('');

export const isRefused = (findings: readonly Finding[]): boolean =>
  findings.some(({ severity }) => severity === 'refused');

/** An error in a service that is not being deployed does not stop the plan. */
export const asUnselected = (finding: Finding): Finding => ({
  ...finding,
  severity: 'warning',
  text: `${finding.text} This does not affect the selected services.`,
});
