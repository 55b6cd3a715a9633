/** The bind mounts that `x-skep.bindsAsVolumes` can store in volumes. */
import { slugOf } from './application-names.ts';
import { isDataDirectory, isWithin, systemPath } from './host-mounts.ts';
import { allMounts, type Mounting } from './volume-use.ts';

type Service = Mounting & { readonly networkMode?: string | undefined };

const fileName = /[^./]\.(?!d$)[a-z]\w{0,5}$/;

export const convertedVolumeName = (path: string): string => `${slugOf(path)}.host`;

/** The outermost mounted directories that services write to. A common parent would cost a database its mirror. */
export function convertibleBinds(services: readonly Service[]): string[] {
  const binds = services.flatMap((service) =>
    allMounts(service).flatMap((mount) =>
      mount.kind === 'host' && !systemPath.test(mount.source)
        ? { ...mount, cannotFailOver: service.everyCell === true || service.networkMode === 'host' }
        : [],
    ),
  );

  const sources = [...new Set(binds.map(({ source }) => source))];
  const paths = sources.filter((path) => {
    const inside = binds.filter(({ source }) => isWithin(source, path));
    const isOutermost = sources.every((other) => other === path || !isWithin(path, other));
    const isWritten = inside.some(({ source, readOnly }) => !readOnly && !fileName.test(source));
    return isOutermost && isWritten && isDataDirectory(path) && !inside.some((bind) => bind.cannotFailOver);
  });

  // Two paths cannot share a volume name.
  const names = paths.map(convertedVolumeName);
  return paths.filter((path, at) => names.indexOf(convertedVolumeName(path)) === at);
}

/** The setting as a line of a Compose file, in which `$` would start a variable. */
export function bindsAsVolumesLine(paths: readonly string[]): string {
  const quoted = (path: string) => JSON.stringify(path).replaceAll('$', () => '$$');
  return `bindsAsVolumes: [${paths.map((path) => (/^[\w./-]+$/.test(path) ? path : quoted(path))).join(', ')}]`;
}
