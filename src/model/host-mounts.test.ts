import { expect, test } from 'vitest';
import { hostMountRefusal, noHostMounts, timeFiles } from './host-mounts.ts';

const allowed = {
  ...noHostMounts,
  writable: ['/srv/media'],
  readOnly: ['/var', ...timeFiles],
  own: ['/var/lib/skep'],
};

test.each([
  ['/srv/media/films', false, false, undefined],
  ['/srv/media-private', true, false, 'cell.allowReadOnlyFolders'],
  ['/etc/localtime', true, false, undefined],
  ['/etc/localtime', false, false, ':ro'],
  ['/var/log', true, false, undefined],
  ['/var/run/docker.sock', true, false, 'cell.allowDockerSocket'],
  ['/var/run', true, false, 'cell.allowDockerSocket'],
  ['/var/lib/skep/volumes/x', true, false, 'cell.allowDockerSocket'],
  ['/var/run/docker.sock', false, true, undefined],
  ['/var/run', true, true, undefined],
  ['/', true, true, 'cell.allowReadOnlyFolders'],
])(
  'checks a bind mount of %s (read-only: %s, socket allowed: %s)',
  (source, readOnly, allowDockerSocket, hint) => {
    expect(hostMountRefusal({ source, readOnly }, { ...allowed, allowDockerSocket })?.hint).toEqual(
      hint && expect.stringContaining(hint),
    );
  },
);
