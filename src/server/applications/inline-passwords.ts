/** A service that runs with a password in its definition is not restarted just to turn that password into a secret. */

import type { ApplicationSecret } from '../../model/application.ts';
import type { Revision } from '../../model/application-record.ts';
import { type Defined, definedBy } from '../../model/definition.ts';
import { inlinePasswordRef } from '../../model/passwords.ts';
import { fillReferences } from '../../model/references.ts';
import { changedFields } from '../../model/same-meaning.ts';
import type { ServiceChange } from './compare-services.ts';

/** The definition with these secrets written out, in the main container and its sidecars. */
function withLiterals(defined: Defined, values: ReadonlyMap<string, string>): Defined {
  return JSON.parse(JSON.stringify(definedBy(defined)), (key, value: unknown) => {
    if (typeof value === 'string') return fillReferences(value, values);
    if (key !== 'secrets' || !Array.isArray(value)) return value;
    const uses = value.filter(({ ref = '' }: { ref?: string }) => !values.has(ref));
    return uses.length === 0 ? undefined : uses;
  });
}

/**
 * Returns a revision in which the services that differ only in how they store a password stay as they run, or undefined
 * if there are none. Their next real update starts to use the secret.
 */
export function sparingInlinePasswords(
  target: Revision,
  secrets: readonly ApplicationSecret[],
  changes: readonly ServiceChange[],
): Revision | undefined {
  const values = new Map<string, string>();
  for (const { name, base64 } of secrets)
    if (base64 !== undefined && inlinePasswordRef.test(name))
      values.set(name.slice(target.name.length + 1), Buffer.from(base64, 'base64').toString());
  if (values.size === 0) return undefined;

  const services = target.services.map((service) => {
    const { before, next } = changes.find(({ guid }) => guid === service.lrp.guid) ?? {};
    if (!before || !next || changedFields(before, withLiterals(next, values)).length > 0) return service;
    const fields = changedFields(before, next).map((field) => [field, before[field]] as const);
    return fields.length === 0
      ? service
      : { ...service, lrp: { ...service.lrp, ...Object.fromEntries(fields) } };
  });
  return services.some((service) => !target.services.includes(service)) ? { ...target, services } : undefined;
}
