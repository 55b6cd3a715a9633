/** Part of scenario 130: a drill on a spare host while the cluster is live. */
import { attempt, laptop, type } from '../hosts/laptop.ts';
import { addressOf, must, shell } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { containers } from '../upkeep/world.ts';
import { visit } from './shop.ts';

interface Hosts {
  readonly living: readonly string[];
  readonly spare: string;
  readonly nas: string;
}

type Visit = Awaited<ReturnType<typeof visit>>;

/** Even a short-lived lock would change its directory's mtime. */
const stateOfTarget =
  "cd /srv/backups/shop; find . -printf '%p %T@\\n' | sort; find . -type f | sort | xargs sha256sum";

/** @param commands the guide's commands to start the drill, inspect the data and wipe the host */
export async function drill(
  notes: Notes,
  hosts: Hosts,
  commands: readonly { readonly command: string }[],
  real: Visit,
): Promise<void> {
  const { living, spare, nas } = hosts;
  const [begin = '', look = '', wipe = ''] = commands.map(({ command }) => command);
  const onLiving = (command: string) => Promise.all(living.map((host) => must(host, command)));
  await onLiving(`iptables -t raw -I PREROUTING -s ${addressOf(spare)}`);
  const [target, running] = [await must(nas, stateOfTarget), await containers(living)];

  const report = await type(notes, `${begin} --map h2=${spare}`);
  notes.holds('the drill passes', report.includes('Restore drill passed'));
  notes.holds('the drill has the rows of PostgreSQL', (await type(notes, look)).trim() === '100000');
  await checkApart(notes, hosts, real);
  const refusal = await attempt(notes, `${wipe} root@${living[0]}`);
  notes.holds(
    'the wipe refuses a living host',
    refusal.code === 4 && refusal.output.includes('is not a restore drill'),
  );
  await type(notes, wipe);
  const left = await must(spare, 'ls -d /opt/skep /etc/skep /var/lib/skep /usr/bin/docker 2>/dev/null; true');
  const contexts = (await must(laptop, 'skep ctx ls -o name')).trim();
  notes.holds('the wipe leaves a bare host, and no context', left + contexts === 'default', left + contexts);

  const packets = async (): Promise<number> => {
    const lines = await onLiving(`iptables -t raw -vxnL PREROUTING | grep -w ${addressOf(spare)}`);
    return lines.reduce((sum, line) => sum + Number.parseInt(line, 10), 0);
  };
  notes.count('packets from the drill to the living hosts', await packets(), 0);
  await must(spare, `bash -c ': </dev/tcp/${addressOf(living[0] ?? '')}/22'`);
  notes.holds('one connection would have been counted', (await packets()) > 0);
  notes.holds('the target is unchanged, byte for byte', target === (await must(nas, stateOfTarget)));
  notes.holds('the living containers have run on', running === (await containers(living)));
}

async function checkApart(notes: Notes, { spare, nas }: Hosts, real: Visit): Promise<void> {
  const { page, certificate } = await visit(spare);
  notes.holds(
    'its route shows the shop, with another certificate',
    page === real.page && certificate !== real.certificate,
    page,
  );
  const dial = (flag: string) =>
    shell(laptop, `skep exec ${flag} shop_web -- sh -c 'echo | nc -w 5 ${addressOf(nas)} 22' | grep SSH`);
  const [outside, inside] = [await dial(''), await dial('--context drill')];
  notes.holds('its container does not reach what the real one does', outside.code === 0 && inside.code !== 0);
  const schedules = (flag: string) => must(laptop, `skep schedule ls -o name ${flag}`);
  notes.holds(
    'it has no schedule',
    (await schedules('')) !== '' && (await schedules('--context drill')) === '',
  );
  const { output } = await attempt(notes, 'skep backup now --context drill');
  notes.holds('it makes no backup', output.includes('was created for a restore drill'), output);
  for (const command of ['status', 'apps shop']) await attempt(notes, `skep ${command} --context drill`);
}
