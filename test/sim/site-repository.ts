/** A repository with one commit, for the application `site`. */
import type { Clock } from '../../src/base/clock.ts';
import type { Git } from '../../src/server/gitops/git.ts';
import { FakeGit } from '../kit/applications/fake-git.ts';

export const siteUrl = 'https://git.test/site';

export function siteRepository(clock: Clock): Git {
  const git = new FakeGit();
  git.delay = (signal) => clock.sleep(300, signal);
  const lrp = {
    guid: 'site_web',
    domain: 'site',
    image: 'web',
    memoryMb: 32,
    diskMb: 10,
    stopGraceMs: 1_000,
  };
  git.push({ name: 'site', services: [{ name: 'web', lrp }] });
  return git;
}
