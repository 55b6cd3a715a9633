import type { ActualLrp } from './actual-lrp.ts';

/** The count cannot tell, because a replacement continues that of the instance before it. */
export const hasCrashedSince = ({ crashes = [] }: Pick<ActualLrp, 'crashes'>, time: number): boolean =>
  crashes.some(({ at }) => at >= time);
