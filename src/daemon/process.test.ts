import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, test } from 'vitest';

const at = (path: string): string => new URL(path, import.meta.url).href;

/**
 * Runs `fault` under the agent's error handling. Returns the log and the exit status, which is 7 if the process
 * survived.
 */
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
  ['a socket without an error listener', "connect('/no/such/socket');", 'ENOENT'],
  ['an unhandled rejection', "Promise.reject(Object.assign(new Error('x'), { code: 'EMFILE' }));", 'EMFILE'],
])('the agent survives %s', async (_what, fault, code) => {
  const seen = await outcome(fault);
  expect(seen.code).toBe(7);
  expect(seen.logged).toContain(`"code":"${code}"`);
});

test('a programming error exits the agent and logs its stack', async () => {
  const seen = await outcome('undefined.x;');
  expect(seen.code).toBe(1);
  expect(seen.logged).toMatch(/"reason":"Cannot read properties.*"stack":".*\[eval1\].*"agent.crashed"/);
});

test('a hung shutdown exits at its deadline and logs the open handles', async () => {
  const seen = await outcome("exitWithin(0, 1, pinoLog('info'));");
  expect(seen.code).toBe(1);
  expect(seen.logged).toMatch(/"open":.*"Timeout".*"agent.exit_forced"/);
});
