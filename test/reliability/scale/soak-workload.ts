/** One round of the soak test: deployments, jobs, syncs, backups, consoles and a failover. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { VolumeView } from '../../../src/api/volumes/volume-routes.ts';
import { testImage } from '../../kit/e2e-cluster.ts';
import type { MirroredShop } from '../../kit/mirror/database.ts';
import type { TestTerminal } from '../../kit/tui/pty.ts';
import { eventually } from '../../kit/wait.ts';
import { laptop } from '../hosts/laptop.ts';
import { must, rig } from '../hosts/rig.ts';

export const siteFile = `name: site
x-skep: {failover: 15m}
services:
  web:
    image: ${testImage}
    command: [sh, -c, 'httpd -p 80 -h /www; while sleep 0.5; do echo "edition $$EDITION is up"; done']
    environment: {EDITION: '\${EDITION:-0}'}
    expose: [80]
    restart: always
    stop_grace_period: 0s
    deploy: {replicas: 2, update_config: {monitor: 0s}}
    x-skep:
      routes: [site.example.com]
      schedules:
        tick: {cron: '* * * * *', command: [date]}
        manual: {cron: '0 0 29 2 *', command: [date]}
  files:
    image: ${testImage}
    command: [sh, -c, 'while sleep 2; do head -c 65536 /dev/urandom >/data/$$((RANDOM % 16)); done']
    volumes: ['files:/data']
    restart: always
    stop_grace_period: 0s
volumes: {files: {}}
`;

export interface Soak {
  readonly shop: MirroredShop;
  readonly ui: TestTerminal;
}

type Activity = (soak: Soak, round: number) => Promise<unknown>;

const runAll = async (...commands: string[]): Promise<void> => {
  for (const command of commands) await must(laptop, command);
};

/** These run concurrently. */
export const activities: Record<string, Activity> = {
  deployments: (_, round) =>
    runAll(...['a', 'b'].map((part) => `EDITION=${round}${part} skep up --yes -f site.yaml`)),
  jobs: () => runAll('skep task run --like site_web -- date', 'skep schedule run site_web_manual'),
  // A backup takes as much CPU as several rounds of everything else.
  'syncs and backups': (_, round) =>
    runAll('skep volume standby site/files --now', ...(round % 3 === 1 ? ['skep backup now'] : [])),
  async consoles({ ui }, round) {
    await runAll('skep exec site_files -- ls /data', 'skep logs site_web --tail 100');
    await press(
      ui,
      '2',
      '\r',
      '\t',
      '\t',
      '\x1b',
      '3',
      '4',
      '6',
      '7',
      '!',
      '\x1b',
      '5',
      '/',
      'site_files',
      '\r',
      'm',
      '\x1b',
      'S',
    );

    await ui.untilScreen(/\/ #/);
    ui.type(`seq 2000; echo round-$((${round}))\r`);
    await ui.untilScreen(new RegExp(`round-${round}`));
    ui.type('exit\r');
    await ui.untilScreen(/volumes/i);
    await press(ui, '\x1b', '1');
  },
};

async function press(ui: TestTerminal, ...keys: string[]): Promise<void> {
  for (const key of keys) {
    await sleep(1_500);
    ui.type(key);
  }
}

function waitForVolume(
  { shop }: Soak,
  ref: string,
  host: string,
  isMet: (volume: VolumeView) => boolean,
): Promise<VolumeView> {
  const [domain = '', name = ''] = ref.split('/');
  return eventually(`${ref} meets ${String(isMet)}`, async () => {
    await sleep(2_000);
    const signal = AbortSignal.timeout(10_000);
    const volume = await shop.cluster.api(host).call('getVolume', { params: { domain, name } }, { signal });
    if (!isMet(volume)) throw new Error(JSON.stringify(volume.problems));
    return volume;
  });
}

const volumes = ['site/files', 'shop/data'] as const;
const isProtected = ({ failsOverTo, job }: VolumeView): boolean =>
  failsOverTo !== undefined && job === undefined;

/** Alternates between a standby copy and a mirror. Uses a partition, because a reboot would hide the agent's leaks. */
export async function failOver(soak: Soak, round: number): Promise<void> {
  const failing = volumes[round % 2 === 0 ? 0 : 1];
  const { home = '', failsOverTo = '' } = await waitForVolume(soak, failing, 'h1', isProtected);

  await rig('partition', home);
  try {
    await waitForVolume(soak, failing, failsOverTo, (volume) => volume.home !== home);
  } finally {
    await rig('heal');
  }

  await soak.shop.cluster.settled();
  for (const ref of volumes) {
    const { sets } = await waitForVolume(soak, ref, 'h1', isProtected);
    for (const { id, kind } of sets) if (kind === 'aside') await runAll(`skep volume rm ${ref}@${id} --yes`);
  }
}
