/** Hashes all build inputs, so that the same sources give the same image name on every machine. */
import { hash, scryptSync } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { isRemote } from '../../compose/read/paths.ts';
import type { Build } from '../../compose/translate/builds.ts';
import { externalInputs } from '../../compose/translate/dockerfile.ts';
import { fullImageName } from '../../model/image-name.ts';
import { contextHash } from './build-context.ts';

/** A base image that may not be in any registry, so the hash must cover it. */
export interface LocalBase {
  readonly image: string;
  readonly id: string;
  /** False if Docker cannot tell whether it was built or pulled. */
  readonly isBuilt: boolean;
}

export interface Inputs {
  readonly hash: string;
  /** Other builds in the file that this one is based on, in build order. */
  readonly bases: readonly Build[];
  readonly localBases: readonly LocalBase[];
  /** The hash does not cover all inputs, or the file requires a build every time. */
  readonly isAlwaysBuilt: boolean;
}

export interface BuildEnvironment {
  /** The project's directory. */
  readonly folder: string;
  readonly builds: readonly Build[];
  readonly signal: AbortSignal;
  findLocalBase(image: string): Promise<LocalBase | undefined>;
}

/**
 * @param above the builds that are based on this one
 * @param known a cache, so that a shared base is read only once
 */
export async function inputsOf(
  shop: BuildEnvironment,
  build: Build,
  above: readonly Build[] = [],
  known = new Map<Build, Inputs>(),
): Promise<Inputs> {
  const { folder, signal } = shop;
  const { context, dockerfile, contexts, args, settings } = build.sources;
  const path = dockerfile === undefined || isRemote(context) ? undefined : resolve(folder, dockerfile);
  // Leave it to Docker to report a missing Dockerfile.
  const text = build.input ?? (path && (await readFile(path, 'utf8').catch(() => ''))) ?? '';
  const outside = externalInputs(text, args);
  const images = outside.images.filter((image) => !Object.hasOwn(contexts, image));
  const facts: unknown[] = [text, settings, Object.keys(contexts)];
  const bases = new Set<Build>();
  let isAlwaysBuilt = build.isAlwaysBuilt || outside.fetches;
  const localBases: LocalBase[] = [];
  for (const [at, place] of [context, ...Object.values(contexts)].entries()) {
    if (!isRemote(place)) {
      const directory = resolve(folder, place);
      const own = at === 0 && path !== undefined ? [`${path}.dockerignore`] : [];
      facts.push(await contextHash(directory, [...own, `${directory}/.dockerignore`], signal));
      continue;
    }
    facts.push(place);
    const [, image] = /^docker-image:\/\/(.+)/.exec(place) ?? [];
    if (image === undefined) isAlwaysBuilt = true;
    else images.push(image);
  }
  const chain = [...above, build];
  for (const image of images) {
    const makes = (one: Build) => one.tags.some((tag) => fullImageName(tag) === fullImageName(image));
    // `image: nginx` with `FROM nginx`: each build replaces the base.
    if (chain.some(makes)) continue;
    const base = shop.builds.find(makes);
    const inputs = base && (known.get(base) ?? (await inputsOf(shop, base, chain, known)));
    const local = inputs ? { image, id: inputs.hash, isBuilt: true } : await shop.findLocalBase(image);
    facts.push(local?.id);
    if (local !== undefined) localBases.push(local);
    isAlwaysBuilt ||= inputs?.isAlwaysBuilt === true;
    for (const one of base && inputs ? [...inputs.bases, base] : []) bases.add(one);
  }
  const sum = withArguments(hash('sha256', JSON.stringify(facts)), build);
  const result = { hash: sum, bases: [...bases], localBases, isAlwaysBuilt };
  known.set(build, result);
  return result;
}

/** Viewers can see the image name. A slow hash hinders brute-forcing passwords from it. */
function withArguments(sum: string, { sources: { args }, env, command }: Build): string {
  if (command !== undefined) return scryptSync(JSON.stringify(command), sum, 32).toString('hex');
  const text = JSON.stringify(Object.entries(args).sort(([a], [b]) => (a < b ? -1 : 1)));
  const hasPassword = Object.keys(args).some((name) => Object.hasOwn(env, name));
  return hasPassword ? scryptSync(text, sum, 32).toString('hex') : hash('sha256', sum + text);
}
