/** A service whose profile is disabled. It has no instances, and only serves as a template for tasks. */
import type { DesiredLrp } from './desired-lrp.ts';

export const toolAnnotation = "only used by 'skep task run --like'";

export const isTool = ({ annotation, instances }: Pick<DesiredLrp, 'annotation' | 'instances'>): boolean =>
  annotation === toolAnnotation && instances === 0;

/** `skep task run --build` deploys the current configuration of `web` as `web.task`, so that `web` stays as it is. */
export const taskCopyName = (service: string): string => `${service}.task`;

/** The service that this one is a task copy of, if any. */
export const originalOf = (lrp: Pick<DesiredLrp, 'guid' | 'annotation' | 'instances'>) =>
  isTool(lrp) ? (/^(.+)-task$/.exec(lrp.guid)?.[1] as DesiredLrp['guid'] | undefined) : undefined;
