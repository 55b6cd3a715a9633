import { expect, test } from 'vitest';
import { isLongRun, longTest } from '../../test/kit/long-run.ts';
import { explore, type Rules } from '../../test/kit/volumes/failover-model.ts';
import * as exported from './failover.ts';

const rules = { ...exported };
const depth = 5;
const timeout = 600_000;

test(`no order of ${depth} faults and late messages gives two writers or exceeds the loss limit`, {
  timeout,
}, () => {
  const { violation, failovers } = explore(rules, depth);
  expect(violation).toBeUndefined();
  expect(failovers).toBeGreaterThan(100);
});

const withoutRule: Record<string, Partial<Rules>> = {
  'the home fences itself': { permitAfterAttempt: (permit) => permit },
  'a permit counts from its request': {
    permitAfterGrant: (permit, _sentAt, now) => rules.permitAfterGrant(permit, now, now),
  },
  'a fence survives an agent restart': { permitAtStart: () => rules.permitAtStart(false) },
  'a container needs a permit to start': { mayStart: () => true },
  'a responding kernel prevents failover': {
    silenceAfterProbe: (silentMs, _isUp, gapMs) => rules.silenceAfterProbe(silentMs, false, gapMs),
  },
  "the standby's last permit must expire": {
    standbyConsent: (watch, ...rest) => rules.standbyConsent({ ...watch, grantedAt: -80_000 }, ...rest),
  },
  "the quorum's last permit must expire": {
    standbyConsent: (watch, copy, _silentMs, now) => rules.standbyConsent(watch, copy, 80_000, now),
  },
  'the home must acknowledge its standby': {
    standbyConsent: (watch, ...rest) => rules.standbyConsent({ ...watch, isAcknowledged: true }, ...rest),
  },
  'the copy must be recent': {
    standbyConsent: (watch, copy, ...rest) =>
      rules.standbyConsent(watch, { ...copy, maxLossMs: Infinity }, ...rest),
  },
  'an unknown age is too old': {
    standbyConsent: (watch, copy, ...rest) =>
      rules.standbyConsent(watch, { ...copy, ageMs: copy.ageMs ?? 0 }, ...rest),
  },
  'the standby refuses permits after consenting': {
    watchAfterRequest: (watch, ...rest) =>
      rules.watchAfterRequest({ ...watch, hasConsented: false }, ...rest),
  },
  'consent survives a restart': { watchAtStart: (_hasConsented, now) => rules.watchAtStart(false, now) },
  'the quorum refuses permits during an attempt': {
    pairVerdict: (pair, volume, isInDoubt) => {
      const verdict = rules.pairVerdict(pair, volume, isInDoubt);
      return verdict === 'wait' && !isInDoubt ? 'granted' : verdict;
    },
  },
  'a replaced copy stays fenced': {
    pairVerdict: (pair, ...rest) => rules.pairVerdict({ ...pair, epoch: Infinity }, ...rest),
  },
  'a restored store defers to the standby': {
    pairVerdict: (pair, volume) => rules.pairVerdict(pair, volume, false),
  },
  'a late switch is compared with the record': { maySwitch: () => true },
};

test.for(Object.entries(withoutRule))(
  'the model fails without the rule that %s',
  { timeout },
  ([, broken]) => {
    expect(explore({ ...rules, ...broken }, depth).violation).toMatch(/^(two writers|too much loss)/);
  },
);

test('a failover resumes safely after leader changes and standby restarts', { timeout }, () => {
  const { violation, resumed } = explore(rules, isLongRun ? depth : 3, { tracksOutages: true });
  expect(violation).toBeUndefined();
  expect(resumed).toBeGreaterThan(0);
});

const withoutOutageRule: Record<string, Partial<Rules>> = {
  'a restarted standby waits the full delay': {
    watchAtStart: (hasConsented, now, saved) => rules.watchAtStart(hasConsented, now - 80_000, saved),
  },
  'a grant ends an outage': {
    watchAfterRequest: (watch, ...rest) => {
      const next = rules.watchAfterRequest(watch, ...rest);
      return next && { ...next, outage: watch.outage };
    },
  },
  'an outage belongs to one attempt': {
    watchAfterSilence: (watch, attempt, now) =>
      rules.watchAfterSilence(watch, watch.outage?.attempt ?? attempt, now),
  },
};

for (const [rule, broken] of Object.entries(withoutOutageRule))
  longTest(
    `resuming is unsafe without the rule that ${rule}`,
    async () => {
      const { violation } = explore({ ...rules, ...broken }, depth, { tracksOutages: true });
      expect(violation).toMatch(/^(two writers|too much loss)/);
    },
    timeout,
  );
