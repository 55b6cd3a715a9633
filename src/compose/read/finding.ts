/** Errors, warnings and notes about lines in a file. */

export interface Place {
  /** The path as the user would type it: as given with `-f`, or joined to the directory of the referring file. */
  readonly file: string;
  /** 1-based. 0 refers to the whole file. */
  readonly line: number;
}

export interface Finding extends Place {
  /** `refused` stops the plan. */
  readonly severity: 'refused' | 'warning' | 'note';
  /** The key path, such as `services.web.ports[0]`. Empty if the finding is not about a key. */
  readonly key: string;
  /** The problem and its effect. Never contains a secret value. */
  readonly text: string;
  /** Set if the finding is about an unset variable. */
  readonly isUnset?: true;
  /** The unset variable. Omitted if its name could be part of a password. */
  readonly variable?: string;
}

/** The path from the project root to a value: `['services', 'web', 'ports', 0]`. */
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
