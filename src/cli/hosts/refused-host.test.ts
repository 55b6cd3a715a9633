/** A host that is refused as too old is running, so calling it only lost would send the user to check its power. */

import { expect, test, vi } from 'vitest';
import { lostHosts } from '../../../test/kit/alerts/unhealthy-cluster.ts';
import { runCli } from '../../../test/kit/cli/cli-run.ts';
import { startScenario } from '../../../test/kit/problems/scenario.ts';

vi.setConfig({ testTimeout: 120_000 });

const cause = 'runs Skep 0.4.0, but this cluster requires 0.5 or later';

async function outputOf(...words: string[]): Promise<string> {
  const api = await startScenario({
    records: [lostHosts(['b', 'c'], ['a'])],
    prepare: ({ context }) =>
      Object.assign(context.dispatcher, { refusedHosts: () => new Map([['b', '0.4.0']]) }),
  });
  const run = runCli(words, { server: api.socketPath });
  await run.code;
  return run.out.text;
}

test('skep hosts tells a refused host from a lost one', async () => {
  const output = await outputOf('hosts');
  expect(output).toMatch(new RegExp(`^b +too old .* it ${cause}$`, 'm'));
  expect(output).toMatch(/^c +lost .* not seen for/m);
});

test('skep why starts with the cause, and gives the fix', async () => {
  const output = await outputOf('why', 'b');
  expect(output.split('\n')[0]).toBe(`host b ${cause}`);
  expect(output).toContain('release file on that host');
});

test('skep host show gives the cause', async () => {
  const output = await outputOf('host', 'show', 'b');
  expect(output).toMatch(/^State: +too old$/m);
  expect(output).toMatch(new RegExp(`^Why: +it ${cause}$`, 'm'));
});
