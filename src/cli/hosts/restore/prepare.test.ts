/** Resuming a restore that was interrupted just after replacing the store, while the agent is still starting. */
import { expect, test } from 'vitest';
import { holderOf, testCaSet } from '../../../../test/kit/tls-server.ts';
import type { RecoveryView } from '../../../api/recovery/recovery-routes.ts';
import { type Line, shownText } from '../../core/escape.ts';
import type { Cli } from '../../session/cli.ts';
import type { Remote } from '../../ssh/ssh.ts';
import { parseFacts } from '../core/facts.ts';
import type { Visited } from '../members.ts';
import { stepSchema } from './core/steps.ts';
import { progressOn } from './prepare.ts';

const recovery = { v: 1, at: 7, asOf: 1, heirs: {} } as const;
const view = (...cells: string[]): RecoveryView => ({
  clusterId: 'c',
  recovery,
  hosts: ['a'],
  cells,
  isEmpty: false,
  ownsTarget: false,
  volumes: [],
  lrps: [],
});

/** @param later the agent's responses to a step that waits for the cell. Other steps get no output. */
async function begin(recoveredAt: number | undefined, later: readonly RecoveryView[]) {
  const now = Date.now();
  const holder = await holderOf({ ...(await testCaSet('c', now)), recoveredAt }, now, 'a', [
    'server',
    'cell',
  ]);
  const facts = { ...parseFacts('cluster=c\nrelease=1\nname=a'), certificate: holder.current().certificate };
  const run: Remote['run'] = async (_script, options) => {
    const step = stepSchema.parse(JSON.parse(options?.input as string));
    const views = step.step === 'show' && step.until === 'cell' ? later : [];
    return { code: 0, stdout: views.map((one) => `${JSON.stringify(one)}\n`).join(''), stderr: '' };
  };
  const said: string[] = [];
  const say = (line: Line) => said.push(shownText(line));
  const host = { destination: 'root@a', remote: { run }, facts } as Visited;
  return { said, progress: () => progressOn({ note: say, warn: say } as unknown as Cli, [host]) };
}

test("waits for a restored server's agent, then resumes", async () => {
  const { progress, said } = await begin(recovery.at, [view(), view('a')]);
  expect(await progress()).toEqual(view('a'));
  expect(said).toEqual(['root@a: waiting for its agent']);
});

test.each([[[]], [[view()]]])('fails if the agent does not register a cell: %#', async (later) => {
  const { progress } = await begin(recovery.at, later);
  await expect(progress()).rejects.toThrow('the cluster state was restored, but the agent is not responding');
});

test.each([undefined, 3])(
  'rejects an unresponsive server from another cluster or restore: %s',
  async (at) => {
    const { progress, said } = await begin(at, [view('a')]);
    await expect(progress()).rejects.toThrow('nothing was changed');
    expect(said.join()).toContain('a restore requires new hosts');
  },
);
