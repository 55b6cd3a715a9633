import { expect, test } from 'vitest';
import { accessCluster } from '../../../test/kit/access-cluster.ts';
import { because, noRoot } from '../../../test/kit/skips.ts';
import { contextIn } from '../load-context.ts';
import { refuseLimited } from './ui-access.ts';

test.skipIf(because(noRoot))(
  'the UI refuses a user for one application at once, and nobody else',
  async () => {
    const { skep, contexts } = await accessCluster();
    const { out } = await skep(['user', 'add', 'ci', '--app', 'shop'], true);
    expect(() => refuseLimited(contextIn('ci', out))).toThrow('ci is a user for shop');
    await skep(['user', 'add', 'ann', '--role', 'viewer', '--file', '/home/ann.json'], true);
    await skep(['ctx', 'add', '/home/ann.json', '--name', 'ann']);
    expect(() => refuseLimited(contextIn('ann', contexts.get('ann') ?? ''))).not.toThrow();
  },
);
