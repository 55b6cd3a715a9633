/** The AlertSender contract, tested against the fake and against the real adapter for each channel kind. */
import { createServer } from 'node:net';
import { describe, expect, test } from 'vitest';
import type { ChannelKind } from '../../../src/api/alerts/channel-url.ts';
import type { Clock } from '../../../src/base/clock.ts';
import { nodeSender } from '../../../src/server/alerts/channels/node/node-sender.ts';
import {
  type AlertSender,
  type AlertTarget,
  SendError,
  sendDeadlineMs,
} from '../../../src/server/alerts/channels/sender.ts';
import { type Behaviour, FakeSender } from '../../kit/alerts/fake-sender.ts';
import { anAlert } from '../../kit/alerts/messages.ts';
import { httpReceiver, listening, smtpReceiver } from '../../kit/alerts/receivers.ts';
import { virtualClock } from '../../kit/virtual-clock.ts';
import { until } from '../../kit/wait.ts';

interface Channel {
  readonly sender: AlertSender;
  readonly target: AlertTarget;
  /** How many messages the receiver has accepted. */
  taken(): number;
  /** True if the request has reached the receiver and the sender is still waiting. */
  isWaiting(): boolean;
}

type Open = (clock: Clock, behaviour: Behaviour) => Promise<Channel>;

const fake: Open = async (clock, behaviour) => {
  const sender = new FakeSender(clock);
  const target = { kind: 'webhook', url: 'https://example.com/s3cret' } as const;
  sender.behave(target.url, behaviour);
  let waiting = false;
  return {
    sender: {
      async send(...args) {
        waiting = true;
        await sender.send(...args).finally(() => {
          waiting = false;
        });
      },
    },
    target,
    taken: () => sender.delivered.length,
    isWaiting: () => waiting,
  };
};

const overHttp =
  (kind: ChannelKind): Open =>
  async (clock, behaviour) => {
    let taken = 0;
    let asked = false;
    const { host, sockets } = await httpReceiver((response, { url }) => {
      asked = true;
      if (behaviour.does === 'accept' || url === '/moved') {
        taken += 1;
        const afterMs = behaviour.does === 'accept' && behaviour.afterMs;
        if (afterMs) clock.after(afterMs, () => response.end());
        else response.end();
      } else if (behaviour.does === 'redirect') response.writeHead(307, { location: '/moved' }).end();
      else if (behaviour.does === 'refuse') {
        const { retryAfterMs } = behaviour;
        response.writeHead(429, retryAfterMs ? { 'retry-after': String(retryAfterMs / 1_000) } : {});
        response.end('Cannot POST /s3cret');
      }
    });
    const target = { kind, url: `http://${host}/s3cret` };
    return {
      sender: nodeSender(clock),
      target,
      taken: () => taken,
      isWaiting: () => asked && sockets.size > 0,
    };
  };

const overSmtp: Open = async (clock, behaviour) => {
  let asked = false;
  const smtp = await smtpReceiver({
    disabledCommands: ['STARTTLS'],
    onMailFrom(_address, _session, done) {
      asked = true;
      if (behaviour.does !== 'accept') done(new Error('not today'));
      else if (behaviour.afterMs) clock.after(behaviour.afterMs, () => done());
      else done();
    },
  });
  const hangs = behaviour.does === 'hang';
  const { host, sockets } = hangs ? await listening(createServer()) : smtp;
  return {
    sender: nodeSender(clock),
    target: { kind: 'mail', url: `smtp://${host}`, to: ['ops@example.com'] },
    taken: () => smtp.mails.length,
    isWaiting: () => (asked || hangs) && sockets.size > 0,
  };
};

const httpKinds = ['webhook', 'ntfy', 'slack', 'heartbeat'] as const;
const withHttp: [string, Open][] = [
  ['the fake', fake],
  ...httpKinds.map((kind): [string, Open] => [kind, overHttp(kind)]),
];

async function begin(open: Open, behaviour: Behaviour) {
  const clock = virtualClock();
  const channel = await open(clock, behaviour);
  const stop = new AbortController();
  const outcome = channel.sender
    .send(channel.target, anAlert(), stop.signal)
    .catch((error: unknown) => error);
  return { clock, channel, stop, outcome };
}

describe.each([...withHttp, ['mail', overSmtp]])('%s', (_name, open) => {
  test('delivers once, and leaves no timer', async () => {
    const { clock, channel, outcome } = await begin(open, { does: 'accept' });
    expect([await outcome, channel.taken(), clock.pendingTimers]).toEqual([undefined, 1, 0]);
  });

  test('waits for a slow receiver', async () => {
    const { clock, channel, outcome } = await begin(open, { does: 'accept', afterMs: sendDeadlineMs - 1 });
    await until(() => channel.isWaiting());
    await clock.advance(sendDeadlineMs - 1);
    expect([await outcome, channel.taken()]).toEqual([undefined, 1]);
  });

  test('times out and disconnects if the receiver does not respond', async () => {
    const { clock, channel, outcome } = await begin(open, { does: 'hang' });
    await until(() => channel.isWaiting());
    await clock.advance(sendDeadlineMs);
    expect(await outcome).toEqual(new SendError('no response within 15 s'));
    await until(() => !channel.isWaiting());
  });

  test('rejects with the abort reason and disconnects', async () => {
    const { channel, stop, outcome } = await begin(open, { does: 'hang' });
    await until(() => channel.isWaiting());
    stop.abort(new Error('the term is over'));
    expect(await outcome).toBe(stop.signal.reason);
    await until(() => !channel.isWaiting());
  });

  test('reports a rejection without leaking the token', async () => {
    const { channel, outcome } = await begin(open, { does: 'refuse' });
    expect(await outcome).toBeInstanceOf(SendError);
    expect(await outcome).toHaveProperty('retryAfterMs', undefined);
    expect(await outcome).toHaveProperty('message', expect.not.stringContaining('s3cret'));
    expect(channel.taken()).toBe(0);
  });
});

describe.each(withHttp)('%s', (_name, open) => {
  test('reports the Retry-After delay', async () => {
    const { outcome } = await begin(open, { does: 'refuse', retryAfterMs: 90_000 });
    expect(await outcome).toHaveProperty('retryAfterMs', 90_000);
  });

  test('does not follow redirects', async () => {
    const { channel, outcome } = await begin(open, { does: 'redirect' });
    expect(await outcome).toHaveProperty('message', expect.stringContaining('redirect'));
    expect(channel.taken()).toBe(0);
  });
});
