/** Decides which values are secrets, and extracts them from service definitions. */
import {
  holdsPassword,
  inlinePasswordSuffix,
  innerPassword,
  isPassword,
  spelledPasswordSpans,
} from '../../model/passwords.ts';
import type { TextPart } from '../../model/references.ts';
import type { Path } from '../read/finding.ts';
import type { Part } from '../read/reading.ts';
import { base64Of } from './contents.ts';
import type { Job, Member } from './job.ts';
import { type Location, walk } from './location.ts';

/** True for fields where the cell substitutes secrets, and for fields that are not stored in a definition. */
function mayHoldSecrets(path: Path): boolean {
  const [section, , key, inner] = path.map(String);
  if (path.some((step, at) => at !== 1 && /^x-(?!skep$)/.test(`${step}`))) return true;
  if (section !== 'services') return key === 'content';
  if (path.at(-1) === 'hash' || path.some((step) => /^traefik\..*\.users$/i.test(`${step}`))) return true;
  if (key === 'x-skep' && (inner === 'setup' || inner === 'main'))
    return path.at(-2) === 'args' || ['from', 'to', 'value'].includes(`${path.at(-1)}`);
  const keys = ['environment', 'command', 'entrypoint', 'develop', 'pre_start', 'post_start', 'pre_stop'];
  return keys.includes(key ?? '') || ['healthcheck.test', 'build.args'].includes(`${key}.${inner}`);
}

/**
 * Replaces the passwords that follow a flag such as `--requirepass`. It takes a whole command, because a flag and its
 * value are often separate arguments.
 */
export function replaceSpelled(
  words: readonly (readonly TextPart[])[],
  replace: (password: string) => TextPart,
): TextPart[][] {
  const textOf = (part: TextPart): string => (typeof part === 'string' ? part : '$');
  const line = words.map((parts) => parts.map(textOf).join('')).join(' ');
  const spans = spelledPasswordSpans(line).sort(([a], [b]) => a - b);

  let offset = 0;
  return words.map((parts) => {
    const wordStart = offset;
    const replaced = parts.flatMap((part): TextPart[] => {
      const partEnd = offset + textOf(part).length;
      const pieces: TextPart[] = [];
      for (const [start, end] of typeof part === 'string' ? spans : []) {
        // An argument of its own is a password as a whole. A Swarm template is left for the host to fill in.
        const stop = start === wordStart ? partEnd : Math.min(end, partEnd);
        if (start < offset || start >= stop || line.slice(start, stop).includes('{{')) continue;
        pieces.push(line.slice(offset, start), replace(line.slice(start, stop)));
        offset = stop;
      }
      pieces.push(typeof part === 'string' ? line.slice(offset, partEnd) : part);
      offset = partEnd;
      return pieces;
    });
    offset += 1;
    return replaced;
  });
}

type Scope = Pick<Job, 'project' | 'top' | 'extension' | 'contents'> & {
  readonly members: readonly Pick<Member, 'name' | 'service' | 'location'>[];
};

export class Passwords {
  readonly #job: Scope;
  /** Variables that are not secrets, because the plan shows them anyway or the file marks them as plain. */
  readonly #plain: Set<string>;
  /** Values to redact from messages, and the names to show instead. */
  readonly #hidden = new Map<string, string>();
  /** Literal passwords in the file, and the names of their secrets. */
  readonly #spelled = new Map<string, string>();

  constructor(job: Scope) {
    this.#job = job;
    this.#plain = new Set(job.extension.plain);
    walk(job.project, [], (value, path) => {
      if (typeof value !== 'object') this.#look(job.top.at(...path));
      return true;
    });
    for (const { name, service, location } of job.members) {
      for (const [key, value] of Object.entries(service.environment ?? {})) {
        const isSpelled = value !== null && this.#isSpelledPassword(location.at('environment', key), value);
        // Skip plain words such as `postgres`, which may mean something else in a command.
        if (isSpelled && /^(?![a-z]+$|\d+$).{6,}/is.test(value) && !this.#spelled.has(value))
          this.#spelled.set(value, `${name}_${key}`);
      }
    }
  }

  #look(location: Location): void {
    for (const part of location.parts) {
      const { variable, text } = part;
      // Reserve the stored secret's name so that a new value cannot take it.
      if (variable !== undefined && this.#isKept(part))
        this.#job.contents.add('secret', variable.name, undefined);
      if (variable === undefined || this.#job.extension.plain.includes(variable.name)) continue;
      const { name } = variable;
      const isGuarded = holdsPassword(name, text);
      if (isGuarded) this.#hidden.set(text, name);
      if (mayHoldSecrets(location.path)) continue;
      if (isGuarded || this.#isKept(part))
        location.refuse(
          `\${${name}} looks like a password, and would be stored in plaintext here. If that is acceptable, add ${name} to x-skep.plain.`,
        );
      else this.#plain.add(name);
    }
  }

  isSecret({ variable, text }: Part): boolean {
    if (variable === undefined) return false;
    if (this.#job.extension.stored.includes(variable.name)) return true;
    if (this.#plain.has(variable.name)) return false;
    if (variable.from === 'default') return holdsPassword(variable.name, text);
    return text !== '';
  }

  #isKept = ({ variable }: Part): boolean =>
    (variable?.from === 'unset' || variable?.from === 'default') &&
    this.#job.extension.stored.includes(variable.name);

  /** Whether the variable is named like a password and at least part of its value is a literal in the file. */
  #isSpelledPassword(location: Location, value: string): boolean {
    const key = `${location.path.at(-1)}`;
    if (!isPassword(key, value) || this.#job.extension.plain.includes(key)) return false;
    const { parts } = location;
    if (parts.some(({ variable }) => this.#job.extension.stored.includes(variable?.name ?? ''))) return false;
    return parts.some(
      (part) => part.text !== '' && !this.isSecret(part) && !this.#plain.has(part.variable?.name ?? ''),
    );
  }

  /** Splits an environment value into text and secret references. */
  ofVariable(location: Location, value: string): TextPart[] {
    const [, service, , key] = location.path;
    if (this.#job.extension.plain.includes(`${key}`)) return this.#partsOf(location, (text) => [text]);
    if (this.#isSpelledPassword(location, value)) return [this.#store(`${service}_${key}`, value, true)];
    return this.#partsOf(location, (text) => this.#withoutPasswords(text, `${service}_${key}`));
  }

  /** Splits a command or health check argument into text and secret references. */
  ofWord(location: Location): TextPart[] {
    const [, service, key, inner] = location.path;
    const isStep = key === 'x-skep' && (inner === 'setup' || inner === 'main');
    return this.#partsOf(location, (text) =>
      this.#withoutPasswords(text, `${service}_${isStep ? inner : key}`),
    );
  }

  /** Stores the passwords that follow a flag in a command as secrets. */
  ofCommand(service: string, words: readonly (readonly TextPart[])[]): TextPart[][] {
    return replaceSpelled(words, (password) => this.#store(service + inlinePasswordSuffix, password, false));
  }

  #withoutPasswords(text: string, request: string): TextPart[] {
    return this.#withoutSpelled(text).flatMap((piece): TextPart[] => {
      if (typeof piece !== 'string') return [piece];
      const passwords = piece.match(innerPassword) ?? [];
      return piece.split(innerPassword).flatMap((plain, at) => {
        const password = passwords[at];
        return password === undefined ? [plain] : [plain, this.#store(request, password, true)];
      });
    });
  }

  #partsOf(location: Location, ofText: (text: string) => TextPart[]): TextPart[] {
    const result: TextPart[] = [];
    let plain = '';
    for (const part of location.parts) {
      if (part.variable === undefined || !this.isSecret(part)) {
        plain += part.text;
        continue;
      }
      const { name, from, whole } = part.variable;
      // Two env files may set the same variable to different values.
      const file =
        from === 'env_file'
          ? location.place.file.replace(/^.*\/|^\.env$/g, '').replace(/^\.(env$)?/, '')
          : '';
      const request = `${file && `${file}_`}${name}${whole ? '' : '_part'}`;
      result.push(...ofText(plain), this.#store(request, this.#isKept(part) ? undefined : part.text, false));
      plain = '';
    }
    return [...result, ...ofText(plain)];
  }

  /** Passwords are often repeated in a health check or in another service's URL. */
  #withoutSpelled(text: string): TextPart[] {
    for (const [value, preferredName] of this.#spelled) {
      if (!text.includes(value)) continue;
      const secret = this.#store(preferredName, value, true);
      return text
        .split(value)
        .flatMap((piece, at) => [...(at > 0 ? [secret] : []), ...this.#withoutSpelled(piece)]);
    }
    return [text];
  }

  /** The reference is the secret's name without the application prefix, and is a valid environment variable name. */
  #store(request: string, value: string | undefined, isHidden: boolean): TextPart {
    const { contents, project } = this.#job;
    const variable = request.replace(/\W/g, '_').replace(/^(?=\d)/, '_');
    const name = contents.add('secret', variable, value === undefined ? undefined : base64Of(value));
    const ref = name.slice(project.name.length + 1);
    if (isHidden && value !== undefined) this.#hidden.set(value, ref);
    return { ref };
  }

  /** Redacts the literal passwords of environment variables, wherever the text repeats them. */
  hideLiterals(text: string, mask: string): string {
    return [...this.#spelled.keys()].reduce((shown, value) => shown.replaceAll(value, mask), text);
  }

  /** Redacts passwords from a message, which may quote values from the file. */
  hide(text: string): string {
    let shown = text;
    for (const [value, name] of this.#hidden)
      if (/^(?![a-z]{1,10}$).{4,}/is.test(value)) shown = shown.replaceAll(value, () => `\${${name}}`);
    return shown;
  }
}
