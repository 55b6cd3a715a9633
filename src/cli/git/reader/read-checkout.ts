/** Reads an application from a checkout like `skep up`, but without builds, commands or shell variables. */
import { statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { json } from 'node:stream/consumers';
import { type CheckoutAnswer, type CheckoutJob, pathInCheckout } from '../../../api/gitops/checkout.ts';
import { messageOf } from '../../../base/core/errors.ts';
import {
  marksFor,
  passwordFindings,
  withoutMarks,
  withVariableNames,
} from '../../../compose/checkout/stored-values.ts';
import { chooseFiles } from '../../../compose/read/choose-files.ts';
import { type Finding, isRefused } from '../../../compose/read/finding.ts';
import { joinPath } from '../../../compose/read/paths.ts';
import { readProject } from '../../../compose/read/read-project.ts';
import type { Reading } from '../../../compose/read/reading.ts';
import { sortFiles } from '../../../compose/traefik/own-files.ts';
import { routingOf } from '../../../compose/traefik/traefik.ts';
import { type Disk, type DiskItem, pathsOf } from '../../../compose/translate/disk.ts';
import { Location } from '../../../compose/translate/location.ts';
import { type Translation, translate, withoutStored } from '../../../compose/translate/translate.ts';
import { ignoredFilesText } from '../../../wording/gitops/follow-text.ts';
import { itemAt } from '../../applications/disk.ts';
import { textAt } from '../../applications/project-files.ts';

const outside = 'the path is outside the repository';

/** Files commonly added to otherwise empty directories, which Git does not track. */
const placeholders = ['.gitkeep', '.keep', '.gitignore'];

/** All file system access goes through this class. */
class Checkout {
  readonly #root: string;
  readonly #links: ReadonlyMap<string, string>;
  readonly #unfetched: readonly string[];
  readonly #encrypted: readonly string[];

  constructor({ root, links, unfetched = [], encrypted = [] }: CheckoutJob) {
    this.#encrypted = encrypted;
    this.#unfetched = unfetched;
    this.#root = root;
    this.#links = new Map(links);
  }

  /** Explains why the content at this path is encrypted or missing, if it is. */
  #lackAt(inside: string): string | undefined {
    const isBelow = (path: string, top: string): boolean => top === '.' || `${path}/`.startsWith(`${top}/`);
    const encrypted = this.#encrypted.find((one) => isBelow(one, inside));
    if (encrypted !== undefined)
      return `${encrypted} is encrypted with git-crypt, which Skep cannot decrypt. Store its contents with 'skep secret set', and reference that secret in the Compose file`;
    const found = this.#unfetched.find((one) => isBelow(one, inside) || isBelow(inside, one));
    return (
      found && `${found} is a submodule or Git LFS file, which is not supported. Commit the files directly`
    );
  }

  read = (path: string): string | undefined => {
    const inside = pathInCheckout(this.#links, path);
    try {
      if (inside === undefined) throw new Error(outside);
      const lack = this.#lackAt(inside);
      if (lack !== undefined) throw new Error(lack);
      return textAt(join(this.#root, inside));
    } catch (cause) {
      throw new Error(`cannot read ${path}: ${messageOf(cause)}`, { cause });
    }
  };

  /** Treats a path outside the repository as a file, so reading it reports the error. */
  kindOf(path: string): 'file' | 'folder' | undefined {
    const inside = pathInCheckout(this.#links, path);
    if (inside === undefined) return 'file';
    try {
      return statSync(join(this.#root, inside)).isDirectory() ? 'folder' : 'file';
    } catch {
      return undefined;
    }
  }

  async item(path: string): Promise<DiskItem> {
    const inside = pathInCheckout(this.#links, path);
    if (inside === undefined) return { kind: 'unreadable', why: outside };
    const lack = this.#lackAt(inside);
    if (lack !== undefined) return { kind: 'unreadable', why: lack };
    const link = [...this.#links.keys()].find(
      (one) =>
        (inside === '.' || one.startsWith(`${inside}/`)) && pathInCheckout(this.#links, one) === undefined,
    );
    if (link !== undefined)
      return { kind: 'unreadable', why: `symlink ${link} points outside the repository` };
    const item = await itemAt(join(this.#root, inside), new AbortController().signal);
    if (item.kind !== 'folder' || !item.names?.every((name) => placeholders.includes(name))) return item;
    const { digest: _digest, ...empty } = item;
    return empty;
  }
}

const refusal = (file: string, text: string): Finding => ({
  severity: 'refused',
  file,
  line: 0,
  key: '',
  text,
});

function filesOf(checkout: Checkout, { name, paths, envFiles }: CheckoutJob) {
  const [folder = '.'] = paths;
  if (paths.length > 1 || checkout.kindOf(folder) !== 'folder') return { files: paths, refusals: [] };
  // Select the files that `skep up` would use in that directory.
  const { files, refusals } = chooseFiles({
    read: (path) => (envFiles.length > 0 ? undefined : checkout.read(joinPath(folder, path))),
    exists: (path) => checkout.kindOf(joinPath(folder, path)) === 'file',
    directories: ['.'],
    shell: {},
  });
  const none = refusal(
    folder,
    `This directory has no compose.yaml or docker-compose.yml. To use another path: skep app follow ${name} URL PATH`,
  );
  return {
    files: files.map((file) => joinPath(folder, file)),
    refusals:
      files.length + refusals.length === 0
        ? [none]
        : refusals.map((one) => ({ ...one, file: joinPath(folder, one.file) })),
  };
}

function projectOf(checkout: Checkout, job: CheckoutJob, files: readonly string[]) {
  const { name, envFiles, profiles, stored } = job;
  const envTexts: string[] = [];
  const read = (path: string): string | undefined => {
    const text = checkout.read(path);
    if (basename(path) === '.env' || envFiles.includes(path)) envTexts.push(text ?? '');
    return text;
  };
  const readWith = (texts: readonly string[]) =>
    readProject({
      files,
      read,
      envFiles,
      profiles,
      name,
      folderName: name,
      shell: { ...marksFor(stored, texts), PWD: '/' },
    });
  // The first pass discovers the env files of included Compose files.
  readWith([]);
  return readWith([...envTexts]);
}

async function diskOf(checkout: Checkout, reading: Reading): Promise<Disk> {
  const disk = new Map<string, DiskItem>();
  for (const path of pathsOf(reading)) disk.set(path, await checkout.item(joinPath(reading.folder, path)));
  return disk;
}

/** Reports features that only work with `skep up` on a user's machine. */
function clientFindings({ project, sources }: Reading, { builds, backups = [] }: Translation): Finding[] {
  const findings: Finding[] = [];
  const top = new Location(sources, findings);
  for (const { service } of builds)
    top
      .at('services', service, 'build')
      .refuse(
        'Git deployments cannot build images. Build the image in CI, then push it to a registry or upload it with \'skep image push\'. In the Compose file, set "image" to its tag and remove "build".',
      );
  for (const { volume } of backups)
    top
      .at('volumes', volume)
      .warn(
        `Git deployments cannot set a volume's backup target. To set it: skep volume backup-config ${project.name}/${volume} --to TARGET`,
      );
  return findings;
}

/**
 * Turns unset variables into errors. Git deployments are unattended, so a warning about an empty password or tag would
 * be missed.
 */
function strictly({ name, stored }: CheckoutJob, finding: Finding): Finding {
  if (finding.severity === 'refused' && /^services\..+\.env_file\[\d+\]$/.test(finding.key))
    return { ...finding, text: `${finding.text.replace(/\.$/, '')}. ${ignoredFilesText(name, stored)}` };
  const { isUnset, variable } = finding;
  if (isUnset !== true && variable === undefined) return finding;
  const text =
    variable === undefined
      ? finding.text
      : `The variable ${variable} has no value. Set it in an env file in the repository, or store it as a secret: skep secret set ${name}_${variable}`;
  return { ...finding, severity: 'refused', text };
}

const imageDefaultsOf = ({ project, sources }: Reading) =>
  Object.keys(project.services).flatMap((service) =>
    sources
      .parts(['services', service, 'image'])
      .flatMap(({ variable }) => (variable?.from === 'default' ? { service, variable: variable.name } : [])),
  );

export async function readCheckout(job: CheckoutJob): Promise<CheckoutAnswer> {
  const checkout = new Checkout(job);
  const { files, refusals } = filesOf(checkout, job);
  if (refusals.length > 0) return { findings: [...refusals] };
  const sorted = sortFiles(files, checkout.read);
  if (isRefused(sorted.findings)) return { findings: [...sorted.findings] };
  const { reading, findings: read } = projectOf(checkout, job, sorted.compose);
  if (reading === undefined) return { findings: read.map((one) => strictly(job, one)) };
  // A user scoped to one application cannot see other applications' middlewares.
  const routing = routingOf(reading, { files: sorted.settings, applications: new Map() });
  const translation = translate(routing.reading, await diskOf(checkout, routing.reading), job.earlier);
  const decode = (base64: string): string => Buffer.from(base64, 'base64').toString();
  const { spec, misplaced = [] } = translation.spec ? withoutMarks(translation.spec, job.stored, decode) : {};
  const findings = [
    ...withoutStored(read, reading).map((one) => strictly(job, one)),
    ...passwordFindings(routing.reading),
    ...clientFindings(routing.reading, translation),
    ...routing.findings,
    ...translation.findings,
    ...sorted.findings,
    ...misplaced.map((name) =>
      refusal(
        files[0] ?? '',
        `\${${name}} comes from the secret ${job.name}_${name}. Secrets are interpolated only in environment variables, commands and health checks. Set it in an env file in the repository.`,
      ),
    ),
  ];
  return { findings, imageDefaults: imageDefaultsOf(reading), ...(!isRefused(findings) && { spec }) };
}

/** Reads a job from stdin and writes the result to stdout. */
export async function readerMain(): Promise<void> {
  const job = (await json(process.stdin)) as CheckoutJob;
  const { findings, ...answer } = await readCheckout(job);
  const shown = findings.map((one) => ({
    ...one,
    text: withVariableNames(one.text).replaceAll(`${job.root}/`, ''),
  }));
  process.stdout.write(JSON.stringify({ ...answer, findings: shown }));
}
