/**
 * Requests a route over HTTPS until SIGTERM, without retries. Half of the clients use keep-alive. Takes the hostname
 * and address as arguments. Prints each failure, and finally the request count.
 */
import { Agent, get } from 'node:https';
import { setTimeout as sleep } from 'node:timers/promises';

const [name = '', address = ''] = process.argv.slice(2);
let isOver = false;
let count = 0;
process.on('SIGTERM', () => {
  isOver = true;
});

function ask(agent: Agent | false): Promise<string | undefined> {
  const to = { host: address, servername: name, headers: { host: name }, rejectUnauthorized: false, agent };
  return new Promise((resolve) => {
    get({ ...to, signal: AbortSignal.timeout(15_000) }, (answer) => {
      answer.resume().on('error', () => undefined);
      answer.on('close', () =>
        resolve(answer.statusCode === 200 && answer.complete ? undefined : `${answer.statusCode}`),
      );
    }).on('error', (error) => resolve(error.message));
  });
}

async function visit(keeps: boolean): Promise<void> {
  const agent = keeps && new Agent({ keepAlive: true });
  while (!isOver) {
    const fault = await ask(agent);
    count += 1;
    if (fault !== undefined)
      process.stdout.write(`${new Date().toISOString()} ${keeps ? 'kept' : 'new'}: ${fault}\n`);
    await sleep(keeps ? 100 : 200);
  }
  if (agent) agent.destroy();
}

await Promise.all([true, true, false, false].map(visit));
process.stdout.write(`${count}\n`);
