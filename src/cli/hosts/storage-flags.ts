/** The flags that describe a storage pool. */
import { SkepError } from '../../base/core/errors.ts';
import type { PoolRequest } from '../../model/storage-pool.ts';
import { parseMebibytes } from '../core/quantity.ts';
import { type Command, Option } from '../parsing/command.ts';

export type StorageRequest = PoolRequest | 'delete-originals';

export interface StorageFlags {
  readonly size?: PoolRequest;
  readonly device?: PoolRequest;
  readonly deleteOriginals?: boolean;
  readonly plan?: boolean;
}

export const sizeOption = (flag: string, description: string): Option =>
  new Option(`${flag} <size>`, description).argParser((text): PoolRequest => {
    const mebibytes = parseMebibytes(flag, text);
    if (mebibytes >= 1_024) return { bytes: mebibytes * 2 ** 20 };
    throw new SkepError('InvalidRequest', `${flag} must be at least 1G`, {
      hint: `for example ${flag} 100G`,
    });
  });

export const deviceOption = (flag: string, description: string): Option =>
  new Option(`${flag} <path>`, description).argParser((device): PoolRequest => {
    if (device.startsWith('/dev/')) return { device };
    throw new SkepError('InvalidRequest', `${flag} must be a path in /dev`, {
      hint: `for example ${flag} /dev/sdb`,
    });
  });

export const withStorageFlags = (command: Command): Command =>
  command
    .addOption(
      sizeOption('--size', 'create or grow a pool in a file of this size, such as 100G').conflicts('device'),
    )
    .addOption(
      deviceOption(
        '--device',
        'create a pool on this empty disk or partition, or grow it to fill the device',
      ),
    )
    .addOption(
      new Option('--delete-originals', 'delete the data that was kept when the volumes moved').conflicts([
        'size',
        'device',
      ]),
    )
    .option('--plan', 'preview the changes without applying them');

export function requestOf({ size, device, deleteOriginals }: StorageFlags): StorageRequest {
  const request = deleteOriginals ? 'delete-originals' : (size ?? device);
  if (request !== undefined) return request;

  throw new SkepError('InvalidRequest', 'specify --size, --device or --delete-originals', {
    hint: "to see a host's current storage, run 'skep host show HOST'",
  });
}

export function flagsOf(request: StorageRequest): string[] {
  if (request === 'delete-originals') return ['--delete-originals'];
  if ('device' in request) return ['--device', request.device];

  const mebibytes = request.bytes / 2 ** 20;
  return ['--size', mebibytes % 1_024 === 0 ? `${mebibytes / 1_024}G` : `${mebibytes}M`];
}
