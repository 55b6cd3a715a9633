/** A project as `docker compose config` prints it: with units, and without the content of its secrets. */

import { goDuration } from '../../base/core/words.ts';
import type { Project } from './project.ts';

const durations = /^(interval|timeout|start_period|start_interval|stop_grace_period|delay|monitor|window)$/;
const sizes = /^(memory|mem_limit|mem_reservation|memswap_limit|shm_size|size|rate)$/;

export function printable(project: Project): Record<string, unknown> {
  const fromVariables = (section: Project['secrets' | 'configs']) =>
    section &&
    Object.fromEntries(
      Object.entries(section).map(([name, one]) => [
        name,
        one.environment ? { ...one, content: undefined } : one,
      ]),
    );
  const safe = {
    ...project,
    secrets: fromVariables(project.secrets),
    configs: fromVariables(project.configs),
  };
  return withUnits(safe, '') as Record<string, unknown>;
}

function withUnits(value: unknown, key: string): unknown {
  if (typeof value === 'number') {
    if (durations.test(key)) return goDuration(value);
    return sizes.test(key) ? String(value) : key === 'mode' ? `0${value.toString(8)}` : value;
  }
  if (typeof value !== 'object' || value === null || key.startsWith('x-')) return value;
  if (Array.isArray(value)) return value.map((item) => withUnits(item, ''));
  const defined = Object.entries(value).filter(([, child]) => child !== undefined);
  return Object.fromEntries(defined.map(([name, child]) => [name, withUnits(child, name)]));
}
