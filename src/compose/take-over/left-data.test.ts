/** Every place that an original container writes to must be carried over, or the migration is refused. */

import { describe, expect, test } from 'vitest';
import { directoryItem, fileItem, specOf, translated } from '../../../test/kit/applications/compose-apps.ts';
import { readingOf, readTexts } from '../../../test/kit/applications/compose-files.ts';
import { oldContainer } from '../../../test/kit/applications/old-swarm.ts';
import type { ApplicationPlan } from '../../api/applications/application-shapes.ts';
import type { CellId } from '../../model/ids.ts';
import { carryContainerData } from './container-data.ts';
import { findOld } from './old.ts';
import { refuseTakeOver } from './review.ts';
import { refuseUploadedData } from './uploads.ts';

const disk = { 'app.db': fileItem('rows'), conf: directoryItem() };
const Labels = { 'com.docker.compose.project.working_dir': '/etc/shop' };

/** The old `web` has a writable mount of `source` at /d. */
function load(services: string, source?: string) {
  const file = `services: {${services}}\nvolumes: {db: , other: }`;
  const { project } = readingOf(readTexts(file));
  const origin = source?.startsWith('/')
    ? { Type: 'bind', Source: source }
    : { Type: 'volume', Name: source ?? '' };
  const Mounts = source ? [{ ...origin, Destination: '/d', RW: true }] : [];
  const containers = [oldContainer('web', { Id: 'w', Mounts, Config: { Labels } })];
  const engine = { services: [], tasks: [], nodes: [], hostname: 'a', containers };
  const facts = {
    spec: specOf(translated(file, { disk })),
    engine,
    ...findOld(engine, project, Object.keys(project.services)),
    survey: { cells: [], silent: [] },
    edgeHosts: [],
    volumes: [],
    empty: [],
    deletesData: false,
    since: 0,
    hosted: { host: 'a' as CellId, copies: [], deployed: [] },
  };
  return { facts, project };
}

describe('mounts', () => {
  function review(services: string, source: string, matchesHost = true): void {
    const { facts, project } = load(services, source);
    refuseUploadedData(facts, project, () => matchesHost);
    refuseTakeOver(facts, { services: [], volumes: [] } as unknown as ApplicationPlan);
  }
  const web = (mount: string) => `web: {image: a, volumes: [${mount}]}`;

  test.each([
    [web('./app.db:/d'), '/srv/app.db', 'these are writable: /d in web'],
    [web('./app.db:/d'), '/etc/shop/app.db', 'these are writable'],
    [
      'web: {image: a, volumes_from: [b]}, b: {image: a, volumes: [./app.db:/d]}',
      '/srv/app.db',
      'are writable',
    ],
    [web('./conf:/d:ro'), '/srv/conf', 'may have written to /srv/conf'],
    [web('/srv/new:/d'), '/srv/old', 'stores /d in /srv/old'],
    [web(''), '/etc/shop/data', 'stores /d in /etc/shop/data'],
    [`${web('other:/d')}, backup: {image: a, volumes: [db:/d]}`, 'shop_db', 'in the Docker volume shop_db'],
  ])('refuses %s in place of %s', (services, source, message) => {
    expect(() => review(services, source)).toThrow(message);
  });

  test("accepts a read-only file only with the host's contents", () => {
    expect(() => review(web('./app.db:/d:ro'), '/srv/app.db')).not.toThrow();
    expect(() => review(web('./app.db:/d:ro'), '/srv/app.db', false)).toThrow('may have written');
  });
});

describe('files in a container', () => {
  function carry(keys: string, isSeparate: boolean, failure?: string) {
    const directories = [{ path: '/app/data', bytes: 1, isPartial: false, isSeparate }];
    const { facts } = load(`web: {image: a, ${keys}}`);
    return carryContainerData(facts, { w: { directories, failure } }).copies.map(
      ({ source, volume }) => `${source} into ${volume}`,
    );
  }

  test('are copied into a new volume, or one that the file adds', () => {
    expect(carry('', true)).toEqual(['/app/data into web-app-data.0']);
    expect(carry('volumes: [db:/app]', false)).toEqual(['/app into db']);
    expect(carry('tmpfs: [/app/data]', true)).toEqual([]);
  });

  test('stop the migration if no volume can take them', () => {
    expect(() => carry('', false)).toThrow('exists only in container shop-web-1');
    expect(() => carry('volumes: [/srv/x:/app/data]', true)).toThrow('exists only in container');
    expect(() => carry('', true, 'timeout')).toThrow('could not check');
  });
});
