import { expect } from 'vitest';
import { longTest } from '../../test/kit/long-run.ts';
import { fallbackExtension, fallbackRules } from '../../test/kit/mirror/fallback-model.ts';
import { exploreMirror, mirrorRules, outsideEvents } from '../../test/kit/mirror/mirror-model.ts';
import { withFallback, withMirror, withRetiredSettled } from './mirror-fallback.ts';

const timeout = 1_800_000;
const rollback = outsideEvents["root rolls back the primary's directory"];

const explore = (broken: Partial<typeof fallbackRules>, reached?: Set<string>) =>
  exploreMirror(mirrorRules, ['a'], rollback, fallbackExtension({ ...fallbackRules, ...broken }, reached));

longTest(
  'no fault between a mirror, copies and a new mirror loses protected data',
  async () => {
    const failovers = new Set<string>();
    expect(explore({}, failovers).violation).toBeUndefined();
    expect([...failovers].sort()).toEqual(['copies', 'first mirror', 'second mirror']);
  },
  timeout,
);

const withoutRule: Record<string, Partial<typeof fallbackRules>> = {
  'the mirror is unpaired first': {
    withFallback: (volume, ...rest) => ({ ...withFallback(volume, ...rest), mirror: volume.mirror }),
  },
  'a restored record does not fall back': {
    withFallback: ({ mirror, ...volume }, ...rest) =>
      withFallback({ ...volume, mirror: mirror && { ...mirror, isInDoubt: false } }, ...rest),
  },
  'the last follower is kept': {
    withFallback(volume, reason, now) {
      const next = withFallback(volume, reason, now);
      return next.fallback ? { ...next, fallback: { reason } } : next;
    },
  },
  "the primary must have the follower's history": {
    withRetiredSettled: (volume) => withRetiredSettled(volume, true),
  },
  'the return ends the pair': {
    withMirror: (volume) => ({ ...withMirror(volume), failover: volume.failover }),
  },
};

for (const [rule, broken] of Object.entries(withoutRule))
  longTest(
    `the model fails without the rule that ${rule}`,
    async () => expect(explore(broken).violation).toMatch(/ is lost:/),
    timeout,
  );
