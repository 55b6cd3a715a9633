/** Release files of this checkout, each built once on demand. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { checkout } from '../../kit/install/install.ts';
import { type ReleaseFactory, releaseFactory } from '../../kit/install/release.ts';

export const { version } = JSON.parse(readFileSync(join(checkout, 'package.json'), 'utf8')) as {
  version: string;
};
export const nextVersion = version.replace(/\d+$/, (patch) => String(Number(patch) + 1));

let factory: ReleaseFactory | undefined;

export function releaseFile(numbered = version): string {
  if (factory === undefined) {
    factory = releaseFactory();
    process.on('exit', () => factory?.remove());
  }
  return factory.whole(numbered);
}
