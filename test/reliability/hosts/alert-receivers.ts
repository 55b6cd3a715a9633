/** A real SMTP server (Debian's python3-aiosmtpd) and an HTTP receiver, on the client of the rig. */
import { spawn } from 'node:child_process';
import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import PostalMime from 'postal-mime';
import { tcpProblem } from '../../../src/base/node/tcp-probe.ts';
import { eventually } from '../../kit/wait.ts';
import { clientAddress } from './rig.ts';

const [smtpPort, httpPort] = [2525, 7998];

export const urls = {
  mail: `smtp://${clientAddress}:${smtpPort}`,
  webhook: `http://${clientAddress}:${httpPort}/alerts`,
  heartbeat: `http://${clientAddress}:${httpPort}/ping`,
};

export interface Hook {
  readonly at: number;
  readonly type: string;
  readonly data: {
    readonly code: string;
    readonly subject: string;
    readonly title: string;
    readonly server: string;
    readonly story: string | null;
    readonly affected: string[];
    readonly lastLines: string[];
  };
  isSignedBy(key: string): boolean;
}

export interface Receivers {
  readonly hooks: readonly Hook[];
  /** The arrival time of each heartbeat. */
  readonly pings: readonly number[];
  /** The received emails, oldest first. */
  mails(): Promise<{ at: number; subject: string; text: string }[]>;
  stop(): void;
}

export async function startReceivers(): Promise<Receivers> {
  const directory = mkdtempSync(join(tmpdir(), 'skep-mail-'));
  const inbox = join(directory, 'maildir', 'new');
  const listen = ['-n', '-l', `${clientAddress}:${smtpPort}`];
  const handler = ['-c', 'aiosmtpd.handlers.Mailbox', join(directory, 'maildir')];
  const smtp = spawn('/usr/bin/python3', ['-m', 'aiosmtpd', ...listen, ...handler], { stdio: 'inherit' });
  const hooks: Hook[] = [];
  const pings: number[] = [];
  const http = createServer((request, response) => {
    const { 'webhook-id': id, 'webhook-timestamp': time, 'webhook-signature': signature } = request.headers;
    const take = (body: string): void => {
      const macOf = (key: string) =>
        createHmac('sha256', Buffer.from(key.slice('whsec_'.length), 'base64'))
          .update([id, time, body].join('.'))
          .digest('base64');
      if (request.url === '/ping') pings.push(Date.now());
      else
        hooks.push({
          ...JSON.parse(body),
          at: Date.now(),
          isSignedBy: (key) => signature === `v1,${macOf(key)}`,
        });
      response.end();
    };
    text(request).then(take, () => response.destroy());
  });
  const stop = (): void => {
    smtp.kill();
    http.closeAllConnections();
    http.close();
    rmSync(directory, { recursive: true, force: true });
  };
  try {
    await once(http.listen(httpPort, clientAddress), 'listening');
    await eventually('the SMTP server of python3-aiosmtpd listens', async () => {
      const problem = await tcpProblem(`${clientAddress}:${smtpPort}`);
      if (problem !== '') throw new Error(problem);
    });
  } catch (error) {
    stop();
    throw error;
  }
  const read = async (file: string) => {
    const mail = await PostalMime.parse(readFileSync(join(inbox, file)));
    return { at: statSync(join(inbox, file)).mtimeMs, subject: mail.subject ?? '', text: mail.text ?? '' };
  };
  const mails = async () => (await Promise.all(readdirSync(inbox).map(read))).sort((a, b) => a.at - b.at);
  return { hooks, pings, mails, stop };
}
