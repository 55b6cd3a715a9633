import { EventEmitter } from 'node:events';
import { expect, test } from 'vitest';
import { strangers } from './refuse-connection.ts';

class Connection extends EventEmitter {
  readonly remoteAddress: string;
  readonly remotePort: number;
  isOpen = true;

  constructor(remoteAddress: string, remotePort: number) {
    super();
    this.remoteAddress = remoteAddress;
    this.remotePort = remotePort;
  }

  destroy(): void {
    this.isOpen = false;
    this.emit('close');
  }
}

test('at the limit, closes only the oldest connection from the busiest address', () => {
  const ended: string[] = [];
  const known = strangers((from) => void ended.push(from), 4);
  const good = new Connection('10.0.0.1', 1);
  known.add(good as never);
  const bad = Array.from({ length: 50 }, (_, i) => new Connection('10.6.6.6', i + 1));
  for (const connection of bad) known.add(connection as never);
  expect(known.count).toBe(4);
  expect(good.isOpen).toBe(true);
  expect(bad.filter(({ isOpen }) => isOpen)).toEqual(bad.slice(-3));
  expect(ended).toEqual(Array.from({ length: 47 }, () => '10.6.6.6'));
});

test('authenticated and closed connections do not count towards the limit', () => {
  const known = strangers(() => undefined, 2);
  const friend = new Connection('10.0.0.1', 1);
  known.add(friend as never);
  known.trust(friend);
  const gone = new Connection('10.0.0.2', 1);
  known.add(gone as never);
  gone.destroy();
  expect(known.count).toBe(0);
  for (let port = 1; port < 10; port++) known.add(new Connection('10.0.0.3', port) as never);
  expect(friend.isOpen).toBe(true);
});
