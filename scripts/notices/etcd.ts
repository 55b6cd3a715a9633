/** Licence notices for Debian's etcd and the Go libraries that are statically linked into it. */
import { execFileSync } from 'node:child_process';
import { existsSync, globSync, mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ShippedEtcd } from '../release-parts.ts';
import { formatNotice } from './npm.ts';

const run = (command: string, args: readonly string[], cwd: string): string =>
  execFileSync(command, args, { cwd, encoding: 'utf8', stdio: 'pipe', maxBuffer: 2 ** 28, timeout: 900_000 });

const privateBuild =
  'The notices of the libraries in etcd are not included. To distribute Skep, build it with `npm run dist`.';

/** @param withLibraries download the libraries' notices, which needs Debian's archive */
export function etcdNotices(etcd: ShippedEtcd, work: string, withLibraries: boolean): string {
  if (!existsSync(etcd.copyright))
    throw new Error(`etcd has no licence at ${etcd.copyright}. Install Debian's etcd-server package`);

  const own = formatNotice(`etcd ${etcd.version}`, readFileSync(etcd.copyright, 'utf8'));
  const notices = own + (withLibraries ? fetchLibraryNotices(etcd.builtUsing, work) : `\n${privateBuild}\n`);

  // Debian's copyright files only refer to the common licences.
  const common = new Set(notices.match(/\/usr\/share\/common-licenses\/[\w.-]*\w/g));
  return notices + [...common].map((path) => formatNotice(path, readFileSync(path, 'utf8'))).join('');
}

function fetchLibraryNotices(builtUsing: string, work: string): string {
  const sources = [...builtUsing.matchAll(/([^\s,]+) \(= ([^)]+)\)/g)];
  if (sources.length === 0) throw new Error('cannot tell which libraries etcd contains. Run apt-get update');

  const packages = smallestPackages(run('apt-cache', ['dumpavail'], work));
  const libraries = sources.map(([, source = '', version]) => {
    const name = packages.get(source);
    if (name === undefined) throw new Error(`no package found for ${source}. Run apt-get update`);
    return { name, title: `${source} ${version} (used to build etcd)` };
  });

  const directory = mkdtempSync(join(work, 'licences-'));
  run('apt-get', ['-q', 'download', ...libraries.map(({ name }) => name)], directory);
  for (const file of globSync('*.deb', { cwd: directory })) run('dpkg-deb', ['-x', file, '.'], directory);

  return libraries
    .map(({ name, title }) => {
      const docs = join(directory, 'usr/share/doc', name);
      return formatNotice(
        title,
        run('gzip', ['-cdf', 'copyright', ...globSync('NOTICE*', { cwd: docs })], docs),
      );
    })
    .join('');
}

/** Maps each source package to its smallest binary package. They all have the same copyright file. */
function smallestPackages(index: string): Map<string, string> {
  const packages = index.split('\n\n').map((entry) => {
    const field = (name: string) => new RegExp(`^${name}: (\\S+)`, 'm').exec(entry)?.[1];
    const name = field('Package') ?? '';
    return { name, source: field('Source') ?? name, size: Number(field('Size') ?? 0) };
  });
  return new Map(packages.sort((a, b) => b.size - a.size).map(({ source, name }) => [source, name]));
}
