import { expect, test } from 'vitest';
import { specOf, translated } from '../../../test/kit/applications/compose-apps.ts';
import { readingOf, readTexts } from '../../../test/kit/applications/compose-files.ts';
import { noHostMounts } from '../../model/host-mounts.ts';
import { cellSettingLines } from './cell-settings.ts';

const linesOf = (text: string, cells?: Parameters<typeof cellSettingLines>[2]): string[] =>
  cellSettingLines(readingOf(readTexts(text)).project, specOf(translated(text)), cells);

test('collects the settings that all services need, without duplicates', () => {
  const lines = linesOf(`
services:
  plain: {image: a, cap_add: [MKNOD, NET_RAW], volumes: ["/etc/localtime:/etc/localtime:ro"]}
  vpn:
    image: a
    cap_add: [NET_ADMIN]
    sysctls: [net.ipv4.ip_forward=1]
    devices: [/dev/net/tun]
    volumes: ["/srv/media:/m", "/srv/media/films:/f:ro", "/srv/a, #b:/odd:ro", "bound:/b"]
  watch:
    image: a
    cap_add: [NET_ADMIN]
    pid: host
    devices: [/dev/net/tun]
    volumes: ["/var/run/docker.sock:/var/run/docker.sock"]
volumes:
  bound: {driver_opts: {type: none, o: bind, device: /mnt/data}}`);
  expect(lines).toEqual([
    expect.stringMatching(/^To run vpn, watch, .*agent\.yaml.*systemctl reload skep$/),
    'cell:',
    '  allowCapabilities: [NET_ADMIN]',
    '  allowSysctls: [net.ipv4.ip_forward]',
    '  allowOptions: [pid=host]',
    '  allowDockerSocket: true',
    '  allowFolders: [/srv/media, /mnt/data]',
    '  allowReadOnlyFolders: ["/srv/a, #b"]',
    '  devices: [{name: tun, path: /dev/net/tun, shares: 2}]',
  ]);
});

test('a directory containing the Docker socket needs both settings', () => {
  expect(linesOf('services: {a: {image: a, privileged: true, volumes: ["/:/host:ro"]}}').slice(2)).toEqual([
    '  allowPrivileged: true',
    '  allowDockerSocket: true',
    '  allowReadOnlyFolders: [/]',
  ]);
});

test("a single cell must meet all of a service's requirements", () => {
  const text = 'services: {a: {image: a, cap_add: [NET_ADMIN], volumes: ["/srv:/srv"]}}';
  const rights = { allowed: { allowPrivileged: false, allowCapabilities: ['NET_ADMIN'] } };
  const folders = { hostMounts: { ...noHostMounts, writable: ['/srv'] } };
  expect(linesOf(text, [rights]).slice(2)).toEqual(['  allowFolders: [/srv]']);
  expect(linesOf(text, [rights, folders])).toHaveLength(4);
  expect(linesOf(text, [rights, { ...rights, ...folders }])).toEqual([]);
});
