/** Presents a sidecar as a standalone definition, for code that handles a single container. */
import { type Defined, pickFields, withoutDefinition } from './definition.ts';
import { type DesiredLrp } from './desired-lrp.ts';
import { fieldsWith } from './service-fields.ts';
import type { Sidecar } from './sidecar.ts';

/** Definition fields that apply to all of an instance's containers. */
const sharedFields = fieldsWith({ scope: 'instance' });

export function definitionOfSidecar(defined: Defined, sidecar: Sidecar): Defined {
  const { name: _name, after: _after, waitsFor: _waitsFor, ...own } = sidecar;
  return { ...pickFields(defined, sharedFields), ...own };
}

/** The LRP as if the sidecar were its only container. */
export const lrpOfSidecar = (lrp: DesiredLrp, sidecar: Sidecar): DesiredLrp => ({
  ...withoutDefinition(lrp),
  ...definitionOfSidecar(lrp, sidecar),
});

export function startText({ after, waitsFor }: Pick<Sidecar, 'after' | 'waitsFor'>): string {
  if (after === undefined) return 'before the main container';
  const others = waitsFor === undefined ? '' : `, and after the health checks of ${waitsFor.join(', ')} pass`;
  return `when the main container ${after === 'started' ? 'has started' : 'is healthy'}${others}`;
}
