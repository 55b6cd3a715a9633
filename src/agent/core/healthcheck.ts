/** Converts a Docker-style health check, from a definition and its image, into an additional cell check. */

import type { Healthcheck } from '../../model/check.ts';
import { defaults } from '../../model/defaults.ts';
import type { Defined } from '../../model/definition.ts';
import { paceOf } from '../../model/healthcheck-pace.ts';
import { tcpMappingOf } from '../../model/port-alias.ts';
import { withReferences } from '../../model/references.ts';
import { imagePort } from '../../model/route.ts';
import { type SecretUser, usesOf } from '../../model/secret-use.ts';
import type { Container } from './container.ts';
import type { HealthPlan } from './health.ts';

/** The HEALTHCHECK of an image, and the SHELL that runs `CMD-SHELL`. */
export interface ImageHealthcheck extends Healthcheck {
  readonly shell?: readonly string[] | undefined;
}

const ofImage = " (this is the image's HEALTHCHECK; `healthcheck: {disable: true}` disables it)";

/** @param mayBeRecovering removes the start timeout, unless the definition sets one */
export function withHealthcheck(
  plan: HealthPlan & SecretUser & Pick<Defined, 'healthcheck' | 'dockerDefaults'>,
  image: ImageHealthcheck,
  mayBeRecovering = false,
): HealthPlan {
  const { healthcheck: own } = plan;
  // Escape the image's command: its `${NAME}` is for the shell, and never a secret reference.
  const names = new Set(usesOf(plan).flatMap(({ ref }) => ref ?? []));
  const [kind, ...words] = own?.test ?? image.test?.map((word) => withReferences([word], names)) ?? [];
  if (own === undefined || words.length === 0 || (kind !== 'CMD' && kind !== 'CMD-SHELL')) return plan;
  const args = kind === 'CMD' ? words : [...(image.shell ?? ['/bin/sh', '-c']), ...words];
  const { patienceMs, ...pace } = paceOf(own, image);
  const isUnlimited = plan.startTimeoutMs === 0 && (plan.dockerDefaults === undefined || mayBeRecovering);
  return {
    checks: [...plan.checks, { kind: 'command', args, ...pace, ...(!own.test && { remark: ofImage }) }],
    readinessChecks: plan.readinessChecks,
    startTimeoutMs: isUnlimited ? 0 : Math.max(plan.startTimeoutMs, patienceMs),
  };
}

/** Without any check, an updated instance is ready once it accepts connections on the `awaited` ports. */
export function withAwaitedPorts(
  plan: HealthPlan,
  container: Container,
  awaited: readonly number[] = [],
): HealthPlan {
  if (awaited.length === 0 || plan.checks.length + plan.readinessChecks.length > 0) return plan;

  const mappings = [...container.ports, ...(container.exposed ?? [])];
  const readinessChecks = awaited
    .flatMap((port) => (port === imagePort ? (tcpMappingOf(mappings, port)?.containerPort ?? []) : port))
    .map((port) => ({
      kind: 'tcp' as const,
      port,
      timeoutMs: defaults.checkTimeoutMs,
      intervalMs: defaults.checkHealthyIntervalMs,
      isOnce: true,
      remark: `. The new version must listen on 0.0.0.0:${port} or have a health check`,
    }));
  return { ...plan, readinessChecks };
}
