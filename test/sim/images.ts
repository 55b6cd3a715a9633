/** The simulation's images, and how their containers behave during and after the fault period. */
import { SkepError } from '../../src/base/core/errors.ts';
import type { Check } from '../../src/model/check.ts';
import type { ImageScript } from '../kit/cells/fake-container.ts';

export type Images = Record<string, ImageScript>;

/** What LRPs run. `sick` stops answering its health check, `flaky` crashes, `missing` cannot be pulled. */
export const lrpImages = ['web', 'web', 'slow', 'stubborn', 'checked', 'sick', 'flaky', 'missing'] as const;
/** Task images. They either exit on their own or run until cancelled. */
export const taskImages = ['job', 'job', 'failing-job', 'long-job', 'endless-job', 'missing-job'] as const;

export const checkedPort = 8080;
export const tcpCheck: Check = { kind: 'tcp', port: checkedPort, timeoutMs: 1_000, intervalMs: 10_000 };

/** How long a `flaky` container runs before it crashes. */
export const flakyMs = 25_000;

const answersSoon: ImageScript = { answers: (_port, sinceMs) => (sinceMs > 2_000 ? 200 : undefined) };
/** An update waits for this port if a fault keeps the old instance's host from responding. */
const listens: ImageScript = { answers: (port) => (port === 8081 ? 200 : undefined) };
const job: ImageScript = { exits: { afterMs: 4_000, code: 0 }, pullMs: 300 };

const digest = (letter: string): string => `sha256:${letter.repeat(64)}`;
/** The registry has a later version of `feed:1.1`. */
export const laterFeed = { tag: '1.2', digest: digest('b') };

export function faultyImages(): Images {
  return {
    web: { ...listens, pullMs: 500, startMs: 100 },
    slow: { ...listens, pullMs: 12_000, createMs: 1_500, startMs: 3_000 },
    stubborn: { ...listens, ignoresSigterm: true, createMs: 50 },
    checked: answersSoon,
    sick: { answers: (_port, sinceMs) => (sinceMs > 2_000 && sinceMs < 50_000 ? 200 : undefined) },
    flaky: { exits: { afterMs: flakyMs, code: 1 } },
    missing: { pullError: new SkepError('ResourceNotFound', 'pull access denied for missing') },
    'missing-job': { pullError: new SkepError('ResourceNotFound', 'pull access denied for missing-job') },
    'feed:1.1': { digest: digest('a'), later: laterFeed },
    'feed:1.2': { digest: laterFeed.digest, pullMs: 500 },
    job,
    'failing-job': { exits: { afterMs: 2_000, code: 3 }, createMs: 200, startMs: 200 },
    'long-job': { exits: { afterMs: 45_000, code: 0 } },
    'endless-job': {},
    // Half of the commands inside it never end.
    runner: { execs: (_args, sinceMs) => (sinceMs % 2 === 0 ? { code: 0, output: 'done' } : undefined) },
  };
}

/** Fixes all images, so that new containers work and unhealthy ones recover. */
export function healImages(images: Images): void {
  Object.assign(images, {
    sick: answersSoon,
    flaky: listens,
    missing: listens,
    'endless-job': job,
    'missing-job': job,
  });
}

/** Whether an agent may stop a container of this image as unhealthy. */
export function mayBeUnhealthy(image: string): boolean {
  return image === 'sick';
}
