/** A service whose profile is off. It has no instances, and exists only so that tasks can be like it. */
import type { DesiredLrp } from './desired-lrp.ts';

export const toolAnnotation = "only used by 'skep task run --like'";

export const isTool = ({ annotation, instances }: Pick<DesiredLrp, 'annotation' | 'instances'>): boolean =>
  annotation === toolAnnotation && instances === 0;
