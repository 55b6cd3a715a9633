import type { ActualLrp } from './actual-lrp.ts';

/** Uses timestamps, because a replacement inherits the previous instance's crash count. */
export const hasCrashedSince = ({ crashes = [] }: Pick<ActualLrp, 'crashes'>, time: number): boolean =>
  crashes.some(({ at }) => at >= time);
