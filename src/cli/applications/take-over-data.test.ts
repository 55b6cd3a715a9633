/** Swarm deletes a task's container when its service stops, so every task is checked first. */

import { expect, test, vi } from 'vitest';
import { specOf, translated } from '../../../test/kit/applications/compose-apps.ts';
import { readingOf, readTexts } from '../../../test/kit/applications/compose-files.ts';
import { oldContainer, oldService, oldTask } from '../../../test/kit/applications/old-swarm.ts';
import type { Layer } from '../../api/applications/container-data.ts';
import { SkepError } from '../../base/core/errors.ts';
import { findOld } from '../../compose/take-over/old.ts';
import type { TakeOverFacts } from '../../compose/take-over/review.ts';
import type { Cli } from '../session/cli.ts';
import { checkContainerData } from './take-over-data.ts';

const uploads = { path: '/uploads', bytes: 5, isPartial: false, isSeparate: true };
const anonymous = { Type: 'volume', Name: 'f'.repeat(64), Destination: '/var/lib/mysql', RW: true };

interface Stack {
  /** What the task on this machine has written, and what it mounts. */
  readonly written?: string[];
  readonly Mounts?: (typeof anonymous)[];
  /** What the agent on b finds in its task. */
  readonly onB?: object[] | Error;
  readonly hasAgent?: boolean;
  readonly keys?: string;
  readonly deletesData?: boolean;
}

/** `web` has a task on this machine and one on b. */
function check({ written = [], Mounts = [], onB = [], hasAgent = true, keys = '', deletesData }: Stack) {
  const file = `services: {web: {image: a, ${keys}}}`;
  const web = oldService('web');
  const engine = {
    services: [web],
    tasks: [oldTask(web, 'na'), oldTask(web, 'nb')],
    nodes: ['a', 'b'].map((Hostname) => ({ ID: `n${Hostname}`, Spec: {}, Description: { Hostname } })),
    hostname: 'a',
    containers: [],
  };
  const facts = {
    spec: specOf(translated(file)),
    engine,
    ...findOld(engine, readingOf(readTexts(file)).project, ['web']),
    survey: { cells: hasAgent ? [{ cellId: 'b', hostname: 'b', nodeId: 'nb' }] : [] },
    deletesData,
  } as unknown as TakeOverFacts;

  const layer: Layer = {
    changes: async () => written.map((path) => ({ path, isAdded: true })),
    stat: async () => ({ kind: 'file', size: 4_096 }),
    hasOtherFiles: async () => true,
  };
  const get = async (path: string) => {
    if (path.includes('on-nb')) throw new SkepError('ResourceNotFound', 'no such container');
    return oldContainer('web', { Id: 'shop_web-on-na', Mounts });
  };
  const call = vi.fn(async () => {
    if (onB instanceof Error) throw onB;
    return { data: { 'shop_web-on-nb': { directories: onB } } };
  });
  const io = { localEngine: async () => ({ get, layer: () => layer }) };
  const cli = { io, client: { call }, signal: new AbortController().signal } as unknown as Cli;
  return checkContainerData(cli, facts);
}

test('a stack without data in its containers migrates', async () => {
  expect(await check({ written: ['/tmp/app.db', '/app/out.log'] })).toEqual([]);
  expect(await check({ onB: [uploads], keys: 'tmpfs: [/uploads]' })).toEqual([]);
});

test.each<[string, Stack, RegExp]>([
  ['a local task has data', { written: ['/app/app.db'] }, /including \/app\/app.db.* of shop_web on a/],
  ['a remote task has data', { onB: [uploads] }, /\/uploads exists only in .* of shop_web on b/],
  ["the image's VOLUME has data", { Mounts: [anonymous] }, /\/var\/lib\/mysql exists only in/],
  ['a node has no agent', { hasAgent: false }, /could not check .* on b .*no Skep agent/],
  [
    'an agent refuses',
    { onB: new SkepError('Unauthorized', 'not allowed') },
    /could not check .*not allowed/,
  ],
])('refuses if %s, and with --delete-data says what is lost', async (_name, stack, message) => {
  await expect(check(stack)).rejects.toThrow(message);
  expect(await check({ ...stack, deletesData: true })).toEqual([expect.stringMatching(message)]);
});
