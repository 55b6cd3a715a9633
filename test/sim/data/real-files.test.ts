/** Deploys the real files of ../shared/compose with `failover: 15m` and the line that the plan prints. */
import { join } from 'node:path';
import { describe, expect } from 'vitest';
import { messageOf } from '../../../src/base/core/errors.ts';
import { routingOf } from '../../../src/compose/traefik/traefik.ts';
import { pathsOf } from '../../../src/compose/translate/disk.ts';
import { translate } from '../../../src/compose/translate/translate.ts';
import type { ApplicationSpec } from '../../../src/model/application.ts';
import { dataPlaces } from '../../../src/model/data-places.ts';
import { fileItem, specOf } from '../../kit/applications/compose-apps.ts';
import {
  expectedOf,
  noSharedCompose,
  readFromDisk,
  readingOf,
  readShared,
  sharedCompose,
} from '../../kit/applications/compose-files.ts';
import { longTest } from '../../kit/long-run.ts';
import { because } from '../../kit/skips.ts';
import { ComposeCluster } from './compose-cluster.ts';

/** Simulated hosts have no isolated networks, additional runtimes or GPUs. */
const unsimulated = /^ +(internal: true|runtime: .*|platform: wasi.*)$/gm;

/** The collections have only the Compose files. A mounted path is a file if it looks like one, and empty otherwise. */
function specWith(file: string, settings: string): ApplicationSpec {
  const [path, override] = [join(sharedCompose, file), join(sharedCompose, 'override.yaml')];
  const read = readShared('', file, {
    name: 'shop',
    shell: { HOME: '/home/ann' },
    files: [path, override],
    read: (one) => (one === override ? `x-skep: {${settings}}` : readFromDisk(one)?.replace(unsimulated, '')),
  });

  const { reading } = routingOf(readingOf(read), { files: [], applications: new Map() });
  const files = pathsOf(reading).filter((one) => /[^./]\.\w+$|passwd|secret|Caddyfile/.test(one));
  const spec = specOf(translate(reading, new Map(files.map((one) => [one, fileItem(one)]))));

  // In the simulator, the image decides whether a container exits.
  const services = spec.services.map((service) => {
    const { innerNetworks: _networks, gpus: _gpus, ...lrp } = service.lrp;
    return { ...service, lrp: lrp.completes === 'must' ? { ...lrp, image: 'job' } : lrp };
  });
  return { ...spec, services };
}

interface Outcome {
  readonly kind: 'not deployable' | 'no data' | 'protected' | 'named obstacle' | 'silent';
  readonly detail?: string;
}

async function deploy(file: string): Promise<Outcome> {
  const cluster = await ComposeCluster.start();
  let kind: Outcome['kind'] = 'not deployable';
  try {
    await cluster.plan(specWith(file, ''));

    kind = 'named obstacle';
    const first = await cluster.plan(specWith(file, 'failover: 15m'));
    const spec = specWith(
      file,
      `failover: 15m, ${/`(bindsAsVolumes.*?)`/.exec(first.warnings.join())?.[1] ?? ''}`,
    );
    const { warnings } = await cluster.plan(spec);

    kind = 'silent';
    await cluster.up(spec);
    await cluster.untilProtected();
    return judge(cluster, spec, warnings);
  } catch (error) {
    return { kind, detail: messageOf(error) };
  }
}

function judge(
  { shop, volumes, unprotected }: ComposeCluster,
  spec: ApplicationSpec,
  warnings: readonly string[],
): Outcome {
  const failed = shop.state.applications
    .get('shop')
    ?.value.apply.steps.find(({ state }) => state === 'failed');
  if (failed !== undefined) return { kind: 'silent', detail: JSON.stringify(failed) };

  const binds = spec.services
    .flatMap(({ lrp }) => dataPlaces(lrp))
    .filter(({ kind, isWritten }) => kind === 'host' && isWritten);
  const gaps = [
    ...binds.map(({ source }) => `bind mount ${source}`),
    ...unprotected.map(({ name }) => `cover volume ${name}`),
  ];
  if (gaps.length === 0) return { kind: volumes.length > 0 ? 'protected' : 'no data' };

  const isNamed = gaps.every((gap) => warnings.join().includes(gap));
  const detail = [...gaps, ...unprotected.flatMap(({ failover }) => failover?.obstacle?.text ?? [])].join(
    '; ',
  );
  return { kind: isNamed ? 'named obstacle' : 'silent', detail };
}

describe.skipIf(because(noSharedCompose))('with real files', () => {
  longTest(
    'at least 114 have all their data protected, and the plans of the others name the obstacle',
    async () => {
      const outcomes = [];
      for (const { file } of expectedOf<{ file: string }>('')) {
        const { kind, detail = '' } = await deploy(file);
        console.info(`${kind}: ${file} ${detail}`);
        outcomes.push({ file, kind });
      }

      expect(outcomes.filter(({ kind }) => kind === 'silent')).toEqual([]);
      expect(outcomes.filter(({ kind }) => kind === 'protected').length).toBeGreaterThanOrEqual(114);
    },
    3_600_000,
  );
});
