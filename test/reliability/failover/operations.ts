/** Everyday operations on an application with failover. Each must leave it protected. */
import { attempt, type } from '../hosts/laptop.ts';
import type { Notes } from '../notes.ts';
import { addSshViewer } from '../upkeep/world.ts';
import { waitUntilProtected } from './shop.ts';

const commands = [
  'skep volume backup-config shop/sqlite --to /var/backups/skep/sqlite --yes',
  'skep volume backup shop/sqlite',
  'skep volume restore shop/sqlite --yes',
  "sed -i 's/-p 8081/-v -p 8081/' compose.yaml && skep up --yes",
  'skep rollback shop --yes',
];

export async function operate(notes: Notes): Promise<void> {
  for (const command of commands) {
    await type(notes, command);
    const volumes = await waitUntilProtected();
    notes.count(
      'failovers',
      volumes.flatMap(({ sets }) => sets.filter(({ lostWrites }) => lostWrites)).length,
      0,
    );
  }

  await addSshViewer();
  const { code, output } = await attempt(notes, 'skep volume failover shop/sqlite off --context viewer');
  notes.holds('a viewer cannot disable failover', code === 8, output);
}
