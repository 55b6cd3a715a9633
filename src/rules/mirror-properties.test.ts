import { expect, test } from 'vitest';
import { longTest } from '../../test/kit/long-run.ts';
import {
  exploreMirror,
  type MirrorRules,
  mirrorRules,
  outsideEvents,
} from '../../test/kit/mirror/mirror-model.ts';
import type { PrimaryView } from '../agent/mirror/core/primary-step.ts';

const timeout = 1_800_000;

function expectNoLoss(followers: readonly string[], event?: Parameters<typeof exploreMirror>[2]): void {
  const { violation, failovers } = exploreMirror(mirrorRules, followers, event);
  expect(violation).toBeUndefined();
  expect(failovers).toBeGreaterThan(20);
}

test('no order of faults and late requests loses a commit', { timeout }, () => expectNoLoss(['a']));

longTest(
  'no commit is lost while a second follower replaces the first',
  async () => expectNoLoss(['a', 'b']),
  timeout,
);

for (const [name, event] of Object.entries(outsideEvents))
  longTest(`no commit is lost if ${name}`, async () => expectNoLoss(['a'], event), timeout);

test.for([
  ['comparesHistory', "root rolls back the primary's directory"],
  ['checksFollowerDirectory', "root rolls back the follower's directory"],
] as const)('without %s, a commit is lost if %s', { timeout }, ([rule, event]) => {
  expect(exploreMirror({ ...mirrorRules, [rule]: false }, ['a'], outsideEvents[event]).violation).toMatch(
    / is lost:/,
  );
});

const withView = (change: (view: PrimaryView) => Partial<PrimaryView>): Partial<MirrorRules> => ({
  nextPrimaryStep: (view) => mirrorRules.nextPrimaryStep({ ...view, ...change(view) }),
});

const withoutRule: Record<string, Partial<MirrorRules>> = {
  'only a quorum lets the primary stop waiting': { awaitsGrant: false },
  'it asks even if the record is unpaired': { asksEvenIfUnpaired: false },
  'it asks after a reboot': { asksQuorumAtBoot: false },
  'a late request to pair is refused': {
    mirrorAfterRequest: (mirror, asked, now) =>
      mirrorRules.mirrorAfterRequest(
        mirror,
        asked.kind === 'pair' ? { ...asked, term: mirror.term } : asked,
        now,
      ),
  },
  'a proof waits for the checkpointer': { checkpointsBeforeProof: false },
  'the follower must reach the proof': withView(({ proof }) => ({ proof: proof && 0 })),
  'a follower is sealed before it is promoted': { sealsFirst: false },
  'a follower syncs its log': { followerSyncs: false },
  'only the paired follower is promoted': { mayPromote: () => true },
  'another writer resets the mirror': { resetsForOtherWriters: false },
  'a restored record is not paired': { mirrorAfterRestore: (mirror) => ({ ...mirror, isInDoubt: true }) },
  'a restored record grants nothing': {
    mirrorAfterRestore: (mirror) => ({ ...mirror, pairedWith: undefined }),
  },
  'a restarted server is behind the gate': { startsBehindGate: false },
  'only a copy from before the fork rejoins': { mayRejoin: () => true },
  'unsafe settings prevent pairing': withView(() => ({ isSafe: true })),
};

test.for(Object.entries(withoutRule))(
  'the model fails without the rule that %s',
  { timeout },
  ([, broken]) => {
    expect(exploreMirror({ ...mirrorRules, ...broken }, ['a']).violation).toMatch(/ is lost:|diverged/);
  },
);
