/** The laptop's part in the scale scenarios. */

import { laptop } from '../hosts/laptop.ts';
import { must } from '../hosts/rig.ts';
import { backUpOverSftp } from '../lost/rows.ts';
import { giveNames } from '../lost/shop.ts';
import type { Notes } from '../notes.ts';

/** Switches to the release on h1. The sources use several times its CPU and memory. */
export async function useInstalledRelease(): Promise<void> {
  await must(
    laptop,
    'rm /usr/local/bin/skep; ssh h1 tar -chC / opt/skep usr/local/bin/skep | tar -xC / && skep --version',
  );
}

export async function backUpTo(notes: Notes, nas: string, hosts: readonly string[]): Promise<void> {
  giveNames([laptop, ...hosts], { nas });
  await backUpOverSftp(notes, nas);
}
