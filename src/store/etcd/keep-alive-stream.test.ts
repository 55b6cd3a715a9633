import { EventEmitter } from 'node:events';
import { expect, test } from 'vitest';
import type { Connection } from './grpc.ts';
import { KeepAlives } from './keep-alive-stream.ts';

class FakeStream extends EventEmitter {
  readonly asked: string[] = [];
  isCancelled = false;

  write({ id }: { id: string }): void {
    this.asked.push(id);
  }

  cancel(): void {
    this.isCancelled = true;
  }

  answer(ttlSeconds = 6): void {
    this.emit('data', { ttlSeconds });
  }
}

function fixture() {
  const streams: FakeStream[] = [];
  const connect = () =>
    ({ makeBidiStreamRequest: () => streams[streams.push(new FakeStream()) - 1] }) as unknown as Connection;
  let connection = connect();
  const keepAlives = new KeepAlives({ address: 'a:1', connection: () => connection });
  const results: string[] = [];
  const ask = (id: string) =>
    keepAlives.ask(id, {
      resolve: (lives) => results.push(`${id} ${lives}`),
      reject: () => results.push(`${id} failed`),
    });
  const askMany = (count: number) => Array.from({ length: count }, (_, id) => ask(String(id)));
  const renew = (): void => void (connection = connect());
  return { keepAlives, streams, results, ask, askMany, renew };
}

test('sends one request at a time per stream, and reuses the stream after a response', () => {
  const { streams, results, ask } = fixture();
  ask('a');
  ask('b');
  streams[1]?.answer(0);
  ask('c');
  streams[0]?.answer();
  expect(streams.map(({ asked }) => asked)).toEqual([['a'], ['b', 'c']]);
  expect(results).toEqual(['b false', 'a true']);
});

test('opens 256 streams to an unresponsive member, and up to 1,024 to a responsive one', () => {
  const { streams, askMany } = fixture();
  askMany(3_000);
  expect(streams).toHaveLength(256);
  for (const stream of streams) stream.answer();
  expect(streams).toHaveLength(1_024);
  expect(streams.flatMap(({ asked }) => asked)).toHaveLength(2_048);
});

test('coalesces requests for a lease only while they are still queued', () => {
  const { streams, results, ask, askMany } = fixture();
  askMany(256);
  ask('0');
  ask('0');
  streams[0]?.answer();
  expect(results).toEqual(['0 true']);
  streams[0]?.answer(0);
  expect(results).toEqual(['0 true', '0 false', '0 false']);
});

test('does not send a cancelled request, and drops an unresponsive stream', () => {
  const { streams, results, ask, askMany } = fixture();
  const [late, cancelled] = askMany(256);
  ask('never').takeBack(true);
  ask('next');
  cancelled?.takeBack(false);
  late?.takeBack(true);
  streams[1]?.answer();
  expect(streams.filter(({ isCancelled }) => isCancelled)).toEqual([streams[0]]);
  expect(streams.flatMap(({ asked }) => asked).slice(256)).toEqual(['next']);
  expect(results).toEqual([]);
});

test('a broken stream fails only its own request, and is not reused', () => {
  const { streams, results, ask, askMany } = fixture();
  askMany(3);
  streams[0]?.answer();
  streams[0]?.emit('end');
  streams[1]?.emit('error', new Error('reset'));
  ask('next');
  expect(results).toEqual(['0 true', '1 failed']);
  expect(streams[3]?.asked).toEqual(['next']);
});

test('the streams of an old connection end as soon as they are idle', () => {
  const { streams, ask, askMany, renew } = fixture();
  askMany(2);
  streams[0]?.answer();
  renew();
  ask('next');
  expect(streams.map(({ isCancelled }) => isCancelled)).toEqual([true, false, false]);
  streams[1]?.answer();
  expect(streams.map(({ isCancelled }) => isCancelled)).toEqual([true, true, false]);
});

test('closing fails all requests, including queued ones, and cancels all streams', () => {
  const { keepAlives, streams, results, askMany } = fixture();
  askMany(300);
  keepAlives.close();
  expect(results.filter((result) => result.endsWith('failed'))).toHaveLength(300);
  expect(streams.filter(({ isCancelled }) => !isCancelled)).toEqual([]);
});
