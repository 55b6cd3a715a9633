import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, test } from 'vitest';

const at = (path: string): string => new URL(path, import.meta.url).href;

/** Runs it with the agent's policy: exit status 7 when it has lived on, and what it logged. */
async function outcome(fault: string): Promise<{ code: number; logged: string }> {
  const program = `
    import { connect } from 'node:net';
    import { pinoLog } from '${at('../base/node/pino-log.ts')}';
    import { exitWithin, outliveSystemErrors } from '${at('./process.ts')}';
    outliveSystemErrors(pinoLog('info'));
    setTimeout(() => process.exit(7), 300);
    ${fault}`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', program], {
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  let logged = '';
  child.stderr.on('data', (data: Buffer) => {
    logged += data.toString();
  });
  const [code] = (await once(child, 'close')) as [number];
  return { code, logged };
}

test.each([
  ['a socket without a listener for errors', "connect('/no/such/socket');", 'ENOENT'],
  [
    'a rejection that nobody handles',
    "Promise.reject(Object.assign(new Error('x'), { code: 'EMFILE' }));",
    'EMFILE',
  ],
])('the agent outlives %s', async (_what, fault, code) => {
  const seen = await outcome(fault);
  expect(seen.code).toBe(7);
  expect(seen.logged).toContain(`"code":"${code}"`);
});

test('a fault of the program ends the agent, and the log says where it was', async () => {
  const seen = await outcome('undefined.x;');
  expect(seen.code).toBe(1);
  expect(seen.logged).toMatch(/"reason":"Cannot read properties.*"stack":".*\[eval1\].*"agent.crashed"/);
});

test('a stop that hangs ends at its deadline, and the log says what was open', async () => {
  const seen = await outcome("exitWithin(0, 1, pinoLog('info'));");
  expect(seen.code).toBe(1);
  expect(seen.logged).toMatch(/"open":.*"Timeout".*"agent.exit_forced"/);
});
