/** Runs the runtime contract against the in-memory engine that tests and the simulation rely on. */
import { systemClock } from '../../src/base/node/system-clock.ts';
import { fakeRuntime } from '../kit/cells/fake-runtime.ts';
import { type RuntimeFixture, runtimeContract } from './runtime.contract.ts';

const image = 'test-image';
const unknownImage = 'registry.test/nothing:9';

runtimeContract('fake', async (): Promise<RuntimeFixture> => {
  const engine = fakeRuntime({
    clock: systemClock,
    onlyKnownImages: true,
    images: {
      [image]: {},
      stubborn: { ignoresSigterm: true },
      'exits 0': { exits: { afterMs: 0, code: 0 } },
      'exits 1': { exits: { afterMs: 0, code: 1 } },
      'exits 3': { exits: { afterMs: 0, code: 3 } },
    },
  });
  // The image determines a fake container's behaviour, so map the arguments to an image name.
  const runtime = new Proxy(engine, {
    get(target, name: keyof typeof engine) {
      if (name === 'create') {
        const create: typeof engine.create = (spec, how) =>
          target.create(spec.args.length === 0 ? spec : { ...spec, image: spec.args.join(' ') }, how);
        return create;
      }
      const member: unknown = target[name];
      return typeof member === 'function' ? member.bind(target) : member;
    },
  });
  let port = 40_000;
  return {
    runtime,
    clusterId: 'fake',
    image,
    unknownImage,
    programs: { obedient: [image], stubborn: ['stubborn'], exits: (status) => ['exits', String(status)] },
    freePort: () => Promise.resolve(++port),
    close: () => Promise.resolve(),
  };
});
