/** Describes the settings that services, sidecars and tasks have in common. */

import type { Defined } from '../../model/definition.ts';
import { type DesiredLrp, desiredLrpSpecSchema } from '../../model/desired-lrp.ts';
import { secretFacts } from '../../model/secret-use.ts';
import { mountText } from '../../model/volume-use.ts';
import { shownEnv } from '../../rules/hidden-values.ts';
import { checkText, factsOf, fieldText } from '../updates/definition-diff.ts';
import { type Description, type Fact, fact, present, section } from './description.ts';

const alwaysShown = ['image', 'command', 'memory', 'disk', 'cores', 'CPU weight', 'processes'];

/**
 * Lists the main settings and any others that differ from their defaults, in the words of plans and diffs.
 * @param alsoShown more settings to list even if they have the default value
 */
export function settingFacts(work: Partial<Defined>, alsoShown: readonly string[] = []): Fact[] {
  const defaults = desiredLrpSpecSchema.parse({ guid: 'any', image: 'any' });
  const defined = { ...defaults, ...work };
  const settings = factsOf(defined);
  const withTimings = (checks: Defined['checks']) => checks.map((one) => checkText(one, true)).join('; ');

  return present(
    [...factsOf(defaults)].map(([field, usual]) => {
      const text = settings.get(field);
      if (text === usual && !alwaysShown.includes(field) && !alsoShown.includes(field)) return undefined;
      switch (field) {
        case 'privileged':
          return fact(field, 'yes: it has root access to the host', 'warn');
        case 'health checks':
          return fact(field, withTimings(defined.checks));
        case 'readiness checks':
          return fact(field, withTimings(defined.readinessChecks));
        case 'time to stop':
          return fact('stop', `SIGKILL ${text} after ${defined.stopSignal ?? 'SIGTERM'}`);
        default:
          return fact(fieldText(field), text);
      }
    }),
  );
}

type Lists = Pick<DesiredLrp, 'env' | 'secrets' | 'files' | 'mounts' | 'labels'> & {
  readonly routes?: object;
  readonly annotation?: string;
};

/**
 * The settings that may span many lines, each in its own section.
 * @param suffix follows each title
 */
export function settingLists(work: Lists, suffix = ''): Description {
  const { labels, annotation = '', mounts = [], routes = {} } = work;
  const list = (title: string, entries: readonly (readonly [string, string])[]) =>
    section(
      title + suffix,
      entries.map(([label, text]) => ({ label, text })),
    );
  return [
    ...list(
      'Mounts',
      mounts.map((mount) => [mount.path, mountText(mount)]),
    ),
    ...list('Secrets and files', secretFacts(work)),
    ...list('Labels', Object.entries(labels)),
    ...list(
      'Environment',
      shownEnv(work).map(({ name, value }) => [name, value]),
    ),
    ...list(
      'Routes',
      Object.entries(routes).map(([key, value]) => [key, JSON.stringify(value)]),
    ),
    ...section('Annotation', annotation === '' ? [] : [{ text: annotation }]),
  ];
}
