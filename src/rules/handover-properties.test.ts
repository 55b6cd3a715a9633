import { expect, test } from 'vitest';
import {
  exploreHandover,
  type HandoverRules,
  handoverRules as rules,
} from '../../test/kit/volumes/handover-model.ts';

const timeout = 300_000;

test('no fault at any step of a handover or takeover gives two writers or loses a write', { timeout }, () => {
  expect(exploreHandover(rules)).toEqual({ outcomes: new Set(['handover', 'takeover']) });
});

const withoutRule: Record<string, Partial<HandoverRules>> = {
  'the block is saved first': { stateOfBlock: (facts) => rules.stateOfBlock({ ...facts, isSaved: true }) },
  'no process may remain': { stateOfBlock: (facts) => rules.stateOfBlock({ ...facts, hasProcesses: false }) },
  'a takeover needs a confirmed fence': { mayTakeOver: (state) => state !== 'waiting' },
  'the switch needs the blocked pair': { isStillBlocked: () => true },
  'the fence outlasts the switch': {
    fencedInstances: ({ homes, instances }) => (homes.some(({ isReplaced }) => isReplaced) ? [] : instances),
  },
  'a blocked container cannot start': {
    HomeRole: class extends rules.HomeRole {
      override mayStartOn(): boolean {
        return !this.saved.some(({ isReplaced }) => isReplaced);
      }
    },
  },
};

test.for(Object.entries(withoutRule))(
  'the model fails without the rule that %s',
  { timeout },
  ([, broken]) => {
    expect(exploreHandover({ ...rules, ...broken }).violation).toMatch(/^(two writers|lost writes)/);
  },
);
