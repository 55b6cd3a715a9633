/** Collects a project's findings, and aborts reading if the project grows too large. */
import { type Finding, keyOf, type Path, type Place } from './finding.ts';

/** The project size limit, as measured by `weightOf`. A file with 1,000 typical services uses about a third of it. */
const maxWeight = 300_000;
const maxFindings = 200;

/** Thrown to abort reading. The reason is in the report. */
export class GivenUp extends Error {}

export class Report {
  readonly findings: Finding[] = [];
  /** Number of errors, including duplicates. */
  refusals = 0;
  readonly #said = new Set<string>();
  #weight = 0;

  refuse(place: Place, path: Path, text: string, more: Pick<Finding, 'variable'> = {}): undefined {
    this.refusals += 1;
    this.say('refused', place, path, text, more);
    if (this.findings.length < 2 * maxFindings) return undefined;
    return this.giveUp(place, 'Too many errors to list. Fix these first.');
  }

  /** Records a finding, only once even if YAML aliases repeat its line. */
  say(
    severity: Finding['severity'],
    { file, line }: Place,
    path: Path,
    text: string,
    more: Pick<Finding, 'isUnset' | 'variable'> = {},
  ): void {
    const identity = `${file}:${line}:${text}`;
    if (this.#said.has(identity) || (severity !== 'refused' && this.findings.length >= maxFindings)) return;
    this.#said.add(identity);
    this.findings.push({ severity, file, line, key: keyOf(path), text, ...more });
  }

  giveUp(place: Place, text: string): never {
    this.say('refused', place, [], text);
    throw new GivenUp(text);
  }

  /** Tracks expansion by aliases, variables, ranges, `extends` and `include`, and aborts at the limit. */
  spend(weight: number, place: Place): void {
    this.#weight += weight;
    if (this.#weight <= maxWeight) return;
    this.giveUp(
      place,
      'The project expands to more than 300,000 values or 9 MB. Check for nested YAML aliases, variables, port ranges or includes.',
    );
  }
}
