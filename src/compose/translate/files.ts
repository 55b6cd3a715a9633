/** Secrets, configs, and the files and directories uploaded with an application. */
import { someOf } from '../../base/core/text.ts';
import { holdsPassword } from '../../model/passwords.ts';
import type { SecretKind, SecretUse } from '../../model/secret.ts';
import { secretMaxBytes } from '../../model/secret-use.ts';
import { cleanPath } from '../read/paths.ts';
import type { Config, FileUse } from '../read/project.ts';
import { base64Of } from './contents.ts';
import { isOfSwarm } from './deploy.ts';
import type { DiskItem } from './disk.ts';
import { contentExtensionSchema, extensionOf } from './extension.ts';
import type { Job, Member } from './job.ts';
import type { Location } from './location.ts';
import type { Passwords } from './passwords.ts';

export interface Carried {
  readonly kind: SecretKind;
  readonly use: SecretUse;
  /** Its text content, which may mention other services' ports. */
  readonly text: string;
}

/** Keystores are binary, so they can only be recognised by name. */
const keyName = /(^|[./])(env|keys?|p12|pfx|jks|keystore|keytab)$|secret|passw/i;
/** A private key, `password = x`, a URL with a password, or a directory with a `.env`. */
const keyText =
  /-----BEGIN [A-Z ]{0,20}PRIVATE KEY|(passw(or)?d|secret|token|api_?key)\w{0,30}["']? {0,9}[=:] {0,9}\S|requirepass|:\/\/[^\s:/@]{0,256}:[^\s/@]{1,256}@|^\.env$/im;
const holdsKeys = (path: string, text: string): boolean => keyName.test(path) || keyText.test(text);

/**
 * Stores a local file or directory. If it appears to contain keys, it becomes a secret.
 * @param preferredName its name in the application
 */
export function carry(
  { contents }: Job,
  location: Location,
  {
    path,
    item,
    preferredName,
    isSecret,
  }: { path: string; item: DiskItem; preferredName: string; isSecret?: boolean },
): Carried | undefined {
  if (item.kind === 'missing') return location.refuse(`${path} does not exist.`);
  if (item.kind === 'unreadable') return location.refuse(`Cannot read ${path}: ${item.why}.`);
  const hasKeyFile = item.kind === 'folder' && item.names?.some((name) => keyName.test(name));
  const kind = isSecret || hasKeyFile || holdsKeys(path, item.text) ? 'secret' : 'file';
  if (item.kind === 'folder') {
    if ('why' in item.packed)
      return location.refuse(
        `${path} cannot be uploaded with the application: ${item.packed.why}. Mount it read-write so that it becomes a volume, or add it to the image.`,
      );
    return {
      kind,
      use: { name: contents.add(kind, preferredName, item.packed.base64), folder: true, ...item.owner },
      text: item.text,
    };
  }
  if (item.base64 === undefined)
    return location.refuse(
      `${path} is larger than ${secretMaxBytes / 1_024} KiB, so it cannot be uploaded with the application. Mount its directory read-write, or add it to the image.`,
    );
  const name = contents.add(kind, preferredName, item.base64);
  const { uid, gid, mode } = item.access;
  return { kind, use: { name, uid, gid, mode: octalOf(mode) }, text: item.text };
}

const octalOf = (mode: number): string => `0${(mode & 0o777).toString(8).padStart(3, '0')}`;

/** Compose mounts the file itself, whereas Swarm copies the content and makes it world-readable. */
function asInSwarm(
  { uid: _uid, gid: _gid, mode, ...content }: SecretUse,
  use: FileUse,
  location: Location,
): SecretUse {
  const had = Number.parseInt(mode ?? '444', 8);
  if ((had & 0o004) === 0 && use.mode === undefined)
    location.note(
      'With "deploy", the mode defaults to 0444, as in Swarm. To override it, set uid, gid and mode here.',
    );
  return { ...content, mode: had & 0o100 ? '0555' : undefined };
}

/** The secrets and configs of a service. */
export function namedFilesOf(job: Job, passwords: Passwords, { service, location }: Member): Carried[] {
  return (['secrets', 'configs'] as const).flatMap((section) =>
    (service[section] ?? []).flatMap((use, at) => {
      const declared = job.project[section]?.[use.source];
      const place = location.at(section, at);
      const content = declared && contentOf(job, passwords, section, use.source, declared);
      if (content === undefined) return [];
      const { target = use.source } = use;
      const path = cleanPath(
        target.startsWith('/') || section === 'configs' ? `/${target}` : `/run/secrets/${target}`,
      );
      const own =
        isOfSwarm(service) && !content.use.folder ? asInSwarm(content.use, use, place) : content.use;
      return { ...content, use: { ...own, path, ...ownerOf(use, place, own) } };
    }),
  );
}

/** Attaches the signals from `x-skep.reload` to their files. */
export function withSignals(carried: readonly Carried[], { extension, location }: Member): Carried[] {
  const signals = new Map<string, SecretUse['signal']>();
  const files = carried.flatMap(({ use }) => (use.folder ? [] : (use.path ?? [])));
  for (const [written, signal] of Object.entries(extension.reload)) {
    const path = cleanPath(written);
    const place = location.at('x-skep', 'reload', written);
    if (files.includes(path)) signals.set(path, signal);
    else if (carried.some(({ use }) => use.folder && `${path}/`.startsWith(`${use.path}/`)))
      place.refuse(
        'Skep cannot update a mounted directory in a running container. Mount each file individually.',
      );
    else
      place.refuse(
        `No secret, config or project file is mounted at this path.${files.length === 0 ? '' : ` Mounted paths: ${someOf(files, 5)}.`}`,
      );
  }
  return carried.map((one) => {
    const signal = signals.get(one.use.path ?? '');
    return signal === undefined ? one : { ...one, use: { ...one.use, signal } };
  });
}

function ownerOf({ uid, gid, mode }: FileUse, location: Location, content: SecretUse): Partial<SecretUse> {
  const number = (id: string | undefined, key: string) =>
    id === undefined || id === ''
      ? undefined
      : /^\d+$/.test(id)
        ? Number(id)
        : location.at(key).refuse('This must be a number.');
  const owner = { uid: number(uid, 'uid') ?? content.uid, gid: number(gid, 'gid') ?? content.gid };
  if (content.folder) {
    if (mode !== undefined)
      location
        .at('mode')
        .warn('Files in a mounted directory keep their own permissions. Set them with chmod.');
    return owner;
  }
  // If an owner is set, Skep's default mode would deny access to other users.
  if (mode === undefined) return { ...owner, mode: content.mode ?? ((uid ?? gid) && '0444') };
  const octal = octalOf(mode);
  if (mode > 0o777)
    location.at('mode').warn(`The resulting file mode is ${octal}. Octal modes start with 0, as in 0555.`);
  return { ...owner, mode: octal };
}

function contentOf(
  job: Job,
  passwords: Passwords,
  section: 'secrets' | 'configs',
  key: string,
  declared: Config,
): Carried | undefined {
  const { contents, project, disk } = job;
  const location = job.top.at(section, key);
  const { stored = false, folder } = extensionOf(contentExtensionSchema, declared, location);
  const { name, external, file, environment, content } = declared;
  const kind = section === 'secrets' ? 'secret' : 'file';
  if (external) return { kind, use: { name: contents.keep(kind, name, stored), folder }, text: '' };
  const preferredName = name.startsWith(`${project.name}_`) ? name.slice(project.name.length + 1) : name;
  if (preferredName === name) location.at('name').note(`Its name in the cluster is ${project.name}_${name}.`);
  if (file !== undefined) {
    const path = cleanPath(file);
    const item = disk.get(path) ?? { kind: 'missing' };
    return carry(job, location.at('file'), { path, item, preferredName, isSecret: kind === 'secret' });
  }
  if (content === undefined)
    return environment === undefined
      ? location.refuse('Specify file, content, environment or external: true.')
      : location.at('environment').refuse(`The variable ${environment} is not set.`);
  const { parts } = location.at('content');
  if (
    parts.some(({ variable }) => variable?.from === 'unset' && job.extension.stored.includes(variable.name))
  )
    return location
      .at('content')
      .refuse(
        'Secrets stored in the cluster are interpolated only in environment variables, commands and health checks. To use this variable here, set it in .env or in the shell.',
      );
  const isSecret = kind === 'secret' || environment !== undefined || holdsKeys('', content);
  const secretParts = parts.filter((part) => passwords.isSecret(part));
  if (!isSecret) noteMasking(location.at('content'), secretParts);
  const real = isSecret || secretParts.length > 0 ? 'secret' : 'file';
  return { kind: real, use: { name: contents.add(real, preferredName, base64Of(content)) }, text: content };
}

/** Masking comes as a surprise if none of the config's variables looks like a password. */
function noteMasking(location: Location, parts: Location['parts']): void {
  if (parts.length === 0 || parts.some(({ variable, text }) => holdsPassword(variable?.name ?? '', text)))
    return;
  const names = [...new Set(parts.flatMap(({ variable }) => variable?.name ?? []))];
  location.note(
    `This config uses variables, so it is stored as a secret and its lines are masked in logs. If it is not sensitive, add ${someOf(names, 5)} to x-skep.plain.`,
  );
}
