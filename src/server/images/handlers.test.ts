import { expect, test, vi } from 'vitest';
import { socketPair } from '../../../test/kit/socket-pair.ts';
import { digest, shop } from '../../../test/kit/volumes/backed-up-shop.ts';
import { sendData } from '../../agent/links/send.ts';

test.each(['listImages', 'listUnusedImages'] as const)(
  '%s waits for a slow engine, and names an unresponsive host',
  async (route) => {
    const world = await shop();
    const images = [{ id: digest('a'), names: [], isUsed: false, bytes: 1 }];
    vi.spyOn(world.context.dispatcher, 'openStream').mockImplementation(async (cellId) => {
      const { left, right } = socketPair();
      if (cellId === 'a') world.clock.after(20_000, () => void sendData(right, images));
      return left;
    });

    const listing = world.call(route, { query: {} });
    await world.clock.advance(40_000);

    const { rows, silent } = await listing;
    expect(rows).toMatchObject([{ cellId: 'a' }]);
    expect(silent).toContainEqual({ cellId: 'b', reason: expect.stringContaining('did not respond') });
  },
);
