/** Runs WordPress and Gitea under writes, and shows that their checker detects missing files. */
import type { Playable } from '../definition.ts';
import { waitUntilProtected } from '../failover/shop.ts';
import { addHosts, type } from '../hosts/laptop.ts';
import type { Notes } from '../notes.ts';
import { hosts, makeHosts } from '../upkeep/world.ts';
import { Application } from './application.ts';
import type { Kind } from './ledger.ts';
import { uploadPath } from './wordpress.ts';

const repositories = '/data/git/repositories/alice';

export const realApplications: Playable = {
  id: 200,
  name: 'real-applications',
  fault:
    'WordPress and Gitea are deployed with `failover` and used, and then some of their files are deleted',
  outcome:
    'All volumes are protected and all confirmed writes are readable. The checker detects each deletion',
  packages: ['git'],
  async play(notes) {
    const blog = new Application('wordpress');
    const withPostgres = new Application('gitea-postgres');
    const withSqlite = new Application('gitea-sqlite');

    await makeHosts(hosts.length);
    await addHosts(notes, hosts);
    for (const application of [blog, withPostgres, withSqlite]) await deployAndUse(notes, application);

    const volumes = await waitUntilProtected();
    await type(notes, 'skep volumes');
    notes.holds(
      "PostgreSQL is copied together with Gitea's files",
      volumes.every(({ mirror }) => mirror === undefined),
    );

    await deleteFiles(notes, blog, 'upload', uploadPath);
    await deleteFiles(notes, withPostgres, 'repository', (id) => `${repositories}/${id}.git`);
    await deleteFiles(notes, withSqlite, 'attachment', () => '/data/gitea/attachments');
    await deleteFiles(notes, withSqlite, 'push', (id) => `${repositories}/project.git/refs/heads/${id}`);
  },
};

async function deployAndUse(notes: Notes, application: Application): Promise<void> {
  await application.prepare();
  await application.deploy(notes);

  await application.startWriting();
  await application.waitForWrites(0);
  await application.stopWriting();

  const { kept, violations } = await application.check();
  notes.holds(
    `${application.name} has all ${kept.length} writes`,
    violations.length === 0,
    violations.join('; '),
  );
}

async function deleteFiles(
  notes: Notes,
  application: Application,
  kind: Kind,
  pathOf: (id: string) => string,
): Promise<void> {
  const id = (await application.check()).kept.find((write) => write.kind === kind)?.id;
  if (id === undefined) throw new Error(`${application.name} has no intact ${kind}`);

  const service = kind === 'upload' ? 'wordpress' : 'server';
  await type(notes, `skep exec ${application.name}_${service} -- rm -r ${pathOf(id)}`);

  const found = (await application.check()).violations.join('; ');
  const expected = kind === 'push' ? id : `${id} is unreadable`;
  notes.holds(`the checker detects the deleted ${kind}`, found.includes(expected), found);
}
