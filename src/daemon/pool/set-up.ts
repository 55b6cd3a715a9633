/** Creates or grows this host's pool. Every step can be repeated after an interruption. */
import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { chmod, mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { markName, memoryName } from '../../agent/host/volume-directories.ts';
import { formatBytes } from '../../base/core/text.ts';
import { writeDurably } from '../../base/durable.ts';
import type { PoolRequest } from '../../model/storage-pool.ts';
import type { PoolFacts } from '../core/pool-plan.ts';
import { scriptPath } from '../script-path.ts';
import { moveIn, setOriginalsAside } from './move-in.ts';
import { isMountPoint, type PoolHost, readUuid, run, succeeds } from './pool-host.ts';

const unitDirectory = '/etc/systemd/system';
const unitName = 'skep-pool.service';

const runScript = (...args: readonly string[]): Promise<string> => run('sh', scriptPath('pool.sh'), ...args);

/** @param facts must have passed `planPool` */
export async function setUpPool(host: PoolHost, facts: PoolFacts, request: PoolRequest): Promise<void> {
  if (!facts.hasXfsTools) await installXfsTools(host);

  if (facts.record?.isActive) {
    await setOriginalsAside(host);
    await runScript('grow', host.root, ...('bytes' in request ? [host.file, String(request.bytes)] : []));
    if (facts.volumes.length > 0) await moveIn(host, host.root);
  } else {
    host.report('creating the pool');
    await rm(host.points, { recursive: true, force: true, maxRetries: 3 });
    await markVolumeDirectory(host);
    await installUnit(host, await stagePool(host, request));
    await moveIn(host, host.staging);
  }

  const { freeBytes, totalBytes } = await host.volumes().disk();
  host.report(`the pool has ${formatBytes(freeBytes)} of ${formatBytes(totalBytes)} free`);
  if (host.readRecord()?.originals.some((path) => existsSync(path)))
    host.report(
      `the original data was kept. To delete it: skep host storage ${facts.host} --delete-originals`,
    );
}

async function installXfsTools({ report }: PoolHost): Promise<void> {
  report('installing xfsprogs');
  const env = ['DEBIAN_FRONTEND=noninteractive', 'NEEDRESTART_MODE=l'];
  const apt = (...args: string[]) =>
    run('env', ...env, 'apt-get', '-qy', '-oDPkg::Lock::Timeout=120', ...args);
  const install = () => apt('install', '--no-install-recommends', 'xfsprogs');

  await install().catch(() => apt('update').then(install));
  await run('sync', '--file-system', '/usr', '/var/lib/dpkg');
}

/** With these two files, the agent notices an unmounted pool even if it has never created a volume. */
async function markVolumeDirectory(host: PoolHost): Promise<void> {
  await mkdir(host.root, { recursive: true, mode: 0o700 });
  await writeDurably(join(host.root, markName), '');
  await writeDurably(join(host.config.dataDir, memoryName), host.volumes().root);
}

/** Mounts the new pool at the staging directory, and returns its source for `pool.sh mount`. */
async function stagePool(host: PoolHost, request: PoolRequest): Promise<string> {
  const { file, staging } = host;
  if (await isMountPoint(staging)) await run('umount', staging);

  const device = 'device' in request ? request.device : undefined;
  const found = await readUuid(device ?? file);
  const isOwn = found === host.readRecord()?.uuid;
  const isReusable = isOwn && ('device' in request || statSync(file).size === request.bytes);
  const uuid = isReusable ? found : randomUUID();
  const source = device ? `UUID=${uuid}` : file;

  await host.saveRecord({
    uuid,
    mountPoint: host.root,
    device,
    file: device ? undefined : file,
    isActive: false,
    originals: [],
  });
  await mkdir(host.directory, { recursive: true, mode: 0o700 });

  if (!isReusable || !(await succeeds(runScript('mount', source, staging)))) {
    try {
      await rm(file, { force: true });
      if ('bytes' in request) await runScript('format', file, String(request.bytes), uuid);
      else await run('mkfs.xfs', isOwn ? '-qf' : '-q', '-m', `reflink=1,uuid=${uuid}`, request.device);
      await runScript('mount', source, staging);
    } catch (error) {
      await rm(file, { force: true });
      throw error;
    }
  }
  await chmod(staging, 0o700);
  return source;
}

/** The pool gets its own copy of the script, so that it still mounts after Skep is rolled back or uninstalled. */
async function installUnit({ directory, root }: PoolHost, source: string): Promise<void> {
  await writeDurably(join(directory, 'pool.sh'), readFileSync(scriptPath('pool.sh')));

  const unit = readFileSync(scriptPath(unitName), 'utf8')
    .replaceAll('@DIRECTORY@', directory)
    .replaceAll('@VOLUMES@', root)
    .replaceAll('@SOURCE@', source);
  await writeDurably(join(unitDirectory, unitName), unit, { mode: 0o644 });
  await run('systemctl', 'enable', unitName);
  await run('sync', '--file-system', unitDirectory, directory);
}
