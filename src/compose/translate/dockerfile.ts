/** Finds a Dockerfile's inputs from outside its build context. */

export interface Outside {
  /** The images in `FROM`, `COPY --from` and `RUN --mount=from=`, without its own stages. */
  readonly images: readonly string[];
  /** `ADD` downloads a URL without a checksum, so the same Dockerfile can produce a different image. */
  readonly fetches: boolean;
}

type Values = Readonly<Record<string, string>>;

export function externalInputs(dockerfile: string, args: Values): Outside {
  const lines = dockerfile
    .replace(/^\uFEFF/, '')
    .split('\n')
    .filter((line) => !/^\s*(#|$)/.test(line))
    .map((line) => line.trimEnd())
    .join('\n')
    .replaceAll('\\\n', '')
    .split('\n');
  const values = new Map<string, string>();
  const stages = new Set(['scratch']);
  const images = new Set<string>();
  let fetches = false;
  const use = (name = ''): void => {
    if (!/^\d*$/.test(name) && !stages.has(name.toLowerCase())) images.add(name);
  };
  for (const line of lines) {
    const [first = '', ...words] = expanded(line, values).replace(/["']/g, '').trim().split(/\s+/);
    const verb = first.toUpperCase();
    const flags = words.filter((word) => word.startsWith('--')).join(' ');
    if (verb === 'ARG') for (const word of words) declare(word, args, values);
    if (verb === 'ADD' && !flags.includes('--checksum=')) fetches ||= /https?:\/\/|git@/.test(words.join());
    if (verb === 'COPY' || verb === 'RUN')
      for (const [, name] of flags.matchAll(/[-=,]from=([^\s,]+)/g)) use(name);
    if (verb !== 'FROM') continue;
    const [image, , stage] = words.filter((word) => !word.startsWith('--'));
    use(image);
    if (stage !== undefined) stages.add(stage.toLowerCase());
  }
  return { images: [...images], fetches };
}

function declare(word: string, args: Values, values: Map<string, string>): void {
  const [name = '', ...rest] = word.split('=');
  const value = Object.hasOwn(args, name) ? args[name] : rest.join('=') || values.get(name);
  values.set(name, value?.slice(0, valueMaxChars) ?? '');
}

/** Longer than any image name. Without a cap, arguments that reference each other could grow without bound. */
const valueMaxChars = 1_024;

const expanded = (line: string, values: ReadonlyMap<string, string>): string =>
  line.replace(
    /\$(?:(\w+)|\{(\w+)(?::?-([^{}]*))?\})/g,
    (_all, bare?: string, braced?: string, otherwise?: string) =>
      values.get(bare ?? braced ?? '') || (otherwise ?? ''),
  );
