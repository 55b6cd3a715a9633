/** Turns Docker's kind of health check, from a definition and its image, into one more check of the cell. */
import type { Healthcheck } from '../../model/check.ts';
import { paceOf } from '../../model/healthcheck-pace.ts';
import { withReferences } from '../../model/references.ts';
import { type SecretUser, usesOf } from '../../model/secret-use.ts';
import type { HealthPlan } from './health.ts';

/** The HEALTHCHECK of an image, and the SHELL that runs `CMD-SHELL`. */
export interface ImageHealthcheck extends Healthcheck {
  readonly shell?: readonly string[] | undefined;
}

export function withHealthcheck(
  plan: HealthPlan & SecretUser & { readonly healthcheck?: Healthcheck | undefined },
  image: ImageHealthcheck,
): HealthPlan {
  const { healthcheck: own } = plan;
  // What an image says is never a reference. Its `${NAME}` is for the shell.
  const names = new Set(usesOf(plan).flatMap(({ ref }) => ref ?? []));
  const [kind, ...words] = own?.test ?? image.test?.map((word) => withReferences([word], names)) ?? [];
  if (own === undefined || words.length === 0 || (kind !== 'CMD' && kind !== 'CMD-SHELL')) return plan;
  const args = kind === 'CMD' ? words : [...(image.shell ?? ['/bin/sh', '-c']), ...words];
  const { patienceMs, ...pace } = paceOf(own, image);
  return {
    checks: [...plan.checks, { kind: 'command', args, ...pace }],
    readinessChecks: plan.readinessChecks,
    startTimeoutMs: plan.startTimeoutMs === 0 ? 0 : Math.max(plan.startTimeoutMs, patienceMs),
  };
}
