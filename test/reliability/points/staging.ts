/** Visits, updates, refreshes and removes a staging copy of WordPress. */

import { poll } from '../failover/shop.ts';
import { laptop, type } from '../hosts/laptop.ts';
import { addressOf, must, shell } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';

const site = 'staging.example.test';
const restore = `skep restore wordpress --as staging --route ${site} --yes`;

const statusFor = (login: string): Promise<string> =>
  must(
    laptop,
    `curl -sk -m 30 -o /dev/null -w '%{http_code}' -u ${login} --resolve ${site}:443:${addressOf('h1')} 'https://${site}/index.php?rest_route=/wp/v2/posts'`,
  );

/** Tries to read the greeting of a host's SSH server. */
async function reachesOutside(service: string): Promise<boolean> {
  const connect = `sleep 2 | timeout 5 nc ${addressOf('h3')} 22; true`;
  return (await must(laptop, `skep exec ${service} -- sh -c '${connect}'`)).includes('SSH');
}

export async function useStagingCopy(notes: Notes): Promise<void> {
  const password = /shown only once: (\w+)/.exec(await type(notes, restore))?.[1];
  const check = async (when: string) => {
    await poll(`the staging copy answers ${when}`, async () => {
      const status = await statusFor(`staging:${password}`);
      if (status !== '200') throw new Error(`status ${status}`);
    });
    notes.holds(`it needs the password ${when}`, (await statusFor('staging:wrong')) === '401');
    notes.holds(`it has no outbound traffic ${when}`, !(await reachesOutside('staging_wordpress')));
  };

  notes.holds('the original has outbound traffic', await reachesOutside('wordpress_wordpress'));
  await check('at first');

  await type(notes, 'cd wordpress && skep up -p staging --yes');
  await check('after an update');

  await type(notes, restore);
  await check('after a refresh');

  await type(notes, 'skep down staging --yes');
  const { stdout } = await shell(laptop, 'skep volumes -o name; skep apps -o name');
  notes.holds('nothing is left of it', stdout.includes('wordpress') && !stdout.includes('staging'), stdout);
}
