import { expect, test } from 'vitest';
import { specOf, translated } from '../../../test/kit/applications/compose-apps.ts';
import { readingOf, readTexts } from '../../../test/kit/applications/compose-files.ts';
import { oldContainer } from '../../../test/kit/applications/old-swarm.ts';
import { inspectedProjectSchema } from '../../api/applications/compose-projects.ts';
import { inStartOrder, linkedContainers, refuseClosedPorts, refuseCutOff } from './links.ts';
import { findOld } from './old.ts';
import type { TakeOverFacts } from './review.ts';

const on = (network: string) => ({ NetworkSettings: { Networks: { [network]: {} } } });

function projectOf(name: string, service: string, keys = '', neighbours: object[] = []) {
  const file = `name: ${name}\nservices: {${service}: {image: a, networks: [net], ${keys}}}\nnetworks: {net: {external: true}}`;
  const translation = translated(file, { name });
  const hosted = inspectedProjectSchema.parse({
    containers: [oldContainer(service, { Name: `/${name}-${service}-1`, ...on('net') })],
    images: { 'sha256:1': { Config: { ExposedPorts: { '5432/tcp': {} } } } },
    sources: {},
    neighbours,
  });
  const { project } = readingOf(readTexts(file));
  return { project, spec: specOf(translation), texts: translation.texts ?? [], hosted };
}

test('only containers on the same network are linked, and Traefik is not', () => {
  const { hosted } = projectOf('shop', 'web', '', [
    oldContainer('db', on('net')),
    oldContainer('far', on('other')),
    oldContainer('proxy', { ...on('net'), Config: { Image: 'traefik:v3' } }),
  ]);
  expect(linkedContainers(hosted)).toMatchObject([{ name: 'shop-db-1', network: 'net' }]);
});

test('projects start after those they refer to, and a proxy starts last', () => {
  const order = inStartOrder([
    projectOf('front', 'nginx', 'ports: ["443:443"]'),
    projectOf('shop', 'web', 'environment: {DB: sql-db-1}'),
    projectOf('sql', 'db'),
  ]);
  expect(order.map(({ member, needs }) => [member.spec.name, ...needs])).toEqual([
    ['sql'],
    ['shop', 'sql'],
    ['front', 'shop', 'sql'],
  ]);
});

test('projects that refer to each other still have an order', () => {
  const order = inStartOrder([projectOf('a', 'one', 'command: two'), projectOf('b', 'two', 'command: one')]);
  expect(order.map(({ member }) => member.spec.name)).toEqual(['b', 'a']);
});

test('a port that another project connects to must be declared by the file or the image', () => {
  const check =
    (port: number, keys = '') =>
    () =>
      refuseClosedPorts([
        projectOf('shop', 'web', `environment: {DB_HOST: db, DB_PORT: ${port}}`),
        projectOf('sql', 'db', keys),
      ]);
  expect(check(5432)).not.toThrow();
  expect(check(6432, 'expose: [6432]')).not.toThrow();
  expect(check(6432)).toThrow('shop connects to port 6432 of db');
});

test('refuses to leave behind a database that the file no longer has', () => {
  const check = (Env: string[]) => () => {
    const containers = [
      oldContainer('web', { ...on('net'), Config: { Env } }),
      oldContainer('db', on('net')),
    ];
    const engine = { services: [], tasks: [], nodes: [], hostname: 'a', containers };
    refuseCutOff(findOld(engine, projectOf('shop', 'web').project, ['web']) as unknown as TakeOverFacts);
  };
  expect(check([])).not.toThrow();
  expect(check(['DB=db'])).toThrow('web refers to db');
});
