/**
 * `client.ts set-up|write|delete|inspect wordpress|gitea DIRECTORY ORIGIN…` runs on the rig's laptop, and keeps its ledger
 * and credentials in DIRECTORY. It moves on to the next origin after an error.
 */
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../../../src/base/core/errors.ts';
import { eventually } from '../../kit/wait.ts';
import { gitea } from './gitea.ts';
import { type Observed, parseLedger, type Write } from './ledger.ts';
import type { Credentials } from './site.ts';
import { wordpress } from './wordpress.ts';

const [action, siteName, directory = '', ...origins] = process.argv.slice(2);
const site = siteName === 'gitea' ? gitea : wordpress;
const ledgerFile = join(directory, 'ledger');
const credentialsFile = join(directory, 'credentials');
const intervalMs = 1_000;

let errors = 0;

async function attempt<T>(request: (origin: string) => Promise<T>): Promise<T> {
  try {
    return await request(origins[errors % origins.length] ?? '');
  } catch (error) {
    errors += 1;
    await sleep(intervalMs);
    throw error;
  }
}

const readCredentials = () => JSON.parse(readFileSync(credentialsFile, 'utf8')) as Credentials;

async function setUp(origin: string): Promise<void> {
  writeFileSync(credentialsFile, JSON.stringify(await site.setUp(origin)));
}

/** Sends one write at a time, so that the ledger has the order in which the application stored them. */
async function writeUntilStopped(): Promise<void> {
  const credentials = readCredentials();

  for (;;)
    for (const kind of site.kinds) {
      if (existsSync(join(directory, 'stop'))) return;

      let write: Write = { kind, id: `${kind}-${Date.now()}` };
      try {
        await attempt((origin) => site.write(origin, credentials, write));
        write = { ...write, confirmedAt: Date.now() };
      } catch (error) {
        appendFileSync(join(directory, 'errors'), `${write.id}: ${messageOf(error)}\n`);
      }

      appendFileSync(ledgerFile, `${JSON.stringify(write)}\n`);
      await sleep(intervalMs);
    }
}

async function inspect(origin: string): Promise<void> {
  const writes = parseLedger(readFileSync(ledgerFile, 'utf8'));
  const lookUp = await site.inspect(origin);

  const observed: Observed[] = [];
  for (const write of writes) observed.push({ ...write, state: await lookUp(write) });
  process.stdout.write(JSON.stringify(observed));
}

if (action === 'write') await writeUntilStopped();
else if (action === 'delete') await site.deleteOldest(origins[0] ?? '', readCredentials());
else await eventually(`${siteName} responds`, () => attempt(action === 'set-up' ? setUp : inspect));
