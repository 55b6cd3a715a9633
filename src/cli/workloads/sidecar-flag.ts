/** `--sidecar NAME=IMAGE`. */
import { sidecarNamePattern } from '../../model/sidecar-use.ts';
import { wrongValue } from '../core/quantity.ts';

export interface NamedSidecar {
  readonly name: string;
  readonly image: string;
}

export function collectSidecars(text: string, before: readonly NamedSidecar[] = []): NamedSidecar[] {
  const [, name = '', image = ''] = /^([^=]*)=(.+)$/s.exec(text) ?? [];
  if (!sidecarNamePattern.test(name))
    throw wrongValue('--sidecar', text, 'NAME=IMAGE, such as proxy=nginx:1.27');
  if (before.some((one) => one.name === name))
    throw wrongValue('--sidecar', text, `unique: another sidecar is named "${name}"`);
  return [...before, { name, image }];
}

/**
 * An existing sidecar keeps its position and other fields. Dropping its digest makes the server pin the image again.
 */
export function mergeSidecars(
  before: readonly (NamedSidecar & { readonly imageDigest?: string | undefined })[],
  given: readonly NamedSidecar[],
): NamedSidecar[] {
  const known = before.map((old) => {
    const { imageDigest: _old, ...rest } = old;
    const named = given.find(({ name }) => name === old.name);
    return named === undefined ? old : { ...rest, ...named };
  });
  return [...known, ...given.filter(({ name }) => !before.some((old) => old.name === name))];
}
