/**
 * In Git deployments, passwords come from the cluster. The reader gets a placeholder for each value, so the file parses
 * as it would in `skep up` with that variable set. A secret that holds a placeholder keeps its stored value.
 */
import type { ApplicationSpec } from '../../model/application.ts';
import { holdsPassword, innerPassword, isPassword, spelledPasswords } from '../../model/passwords.ts';
import type { Finding, Path } from '../read/finding.ts';
import type { Reading } from '../read/reading.ts';
import { base64Of } from '../translate/contents.ts';
import { projectExtensionSchema } from '../translate/extension.ts';
import { distinct, Location, walk } from '../translate/location.ts';

const sign = 'skep0stored0';
const markOf = (variable: string): string => `${sign}${variable}0end`;

/** @param envTexts the repository's env files, whose values take precedence unless they are passwords */
export function marksFor(stored: readonly string[], envTexts: readonly string[]): Record<string, string> {
  const lines = envTexts.flatMap((text) => [...text.matchAll(/^[ \t]*(?:export )?(\w+)[ \t]*[=:](.*)/gm)]);
  const inGit = lines.flatMap(([, name = '', value = '']) =>
    holdsPassword(name, value || 'none') ? [] : name,
  );
  return Object.fromEntries(
    stored.filter((name) => !inGit.includes(name)).map((name) => [name, markOf(name)]),
  );
}

const isMarked = (text: string): boolean => text.includes(sign);

const isCommand = (path: Path): boolean => ['command', 'entrypoint', 'healthcheck'].includes(`${path[2]}`);

/** Rejects passwords committed to the repository, and stored values that would be needed in plaintext. */
export function passwordFindings({ project, sources }: Reading): Finding[] {
  const findings: Finding[] = [];
  const top = new Location(sources, findings);
  const { plain = [], stored = [] } = projectExtensionSchema.safeParse(project['x-skep']).data ?? {};
  const refuse = (location: Location, name: string): undefined =>
    location.refuse(
      `This password is stored in Git. Use \${${name}} here, and store it as a secret: skep secret set ${project.name}_${name}. If it is not a password, add ${name} to x-skep.plain.`,
    );
  walk(project.services, ['services'], (value, path) => {
    // Check the whole command, since a flag and its password are separate arguments.
    if (Array.isArray(value) && value.every((word) => typeof word === 'string') && isCommand(path)) {
      const isExcused = [...plain, ...stored].some(
        (name) =>
          name === 'PASSWORD' ||
          value.some((_word, at) =>
            top.at(...path, at).parts.some(({ variable }) => variable?.name === name),
          ),
      );
      if (!isExcused && !spelledPasswords(value.join(' ')).every(isMarked))
        refuse(top.at(...path), 'PASSWORD');
    }
    if (typeof value !== 'string') return true;
    const location = top.at(...path);
    const [, , section, key] = path.map(String);
    const variables = location.parts.flatMap(({ variable, text }) =>
      variable ? { name: variable.name, text } : [],
    );
    if (variables.some(({ name }) => stored.includes(name) || plain.includes(name))) return true;
    const given = variables.find(({ name, text }) => !isMarked(text) && holdsPassword(name, text));
    const name = section === 'environment' && /^[A-Za-z_]\w*$/.test(key ?? '') ? (key ?? '') : 'PASSWORD';
    if (section !== 'environment' && !isCommand(path)) return true;
    const isWhole = section === 'environment' && isPassword(key ?? '', value);
    const passwords = isWhole ? [value] : [...(value.match(innerPassword) ?? []), ...spelledPasswords(value)];
    if (plain.includes(key ?? '') || plain.includes(name)) return true;
    if (given !== undefined || !passwords.every(isMarked)) refuse(location, given?.name ?? name);
    return true;
  });
  for (const [key, { external, environment, content = '' }] of Object.entries(project.secrets ?? {})) {
    if (!external && (environment === undefined || !isMarked(content)))
      top
        .at('secrets', key)
        .refuse(
          `Secrets must be stored in the cluster. Set "external: true" and "name: ${project.name}_${key}", then run: skep secret set ${project.name}_${key}`,
        );
  }
  return distinct(findings);
}

/** @param decode decodes base64 to text */
export function withoutMarks(
  spec: ApplicationSpec,
  stored: readonly string[],
  decode: (base64: string) => string,
): { readonly spec: ApplicationSpec; readonly misplaced: string[] } {
  const marks = new Set(stored.map((name) => base64Of(markOf(name))));
  const secrets = spec.secrets.map((one) =>
    marks.has(one.base64 ?? '') ? { kind: one.kind, name: one.name } : one,
  );
  const texts = [
    JSON.stringify({ ...spec, secrets }),
    ...secrets.map((one) => ('base64' in one ? decode(one.base64 ?? '') : '')),
  ];
  const misplaced = stored.filter((name) =>
    texts.some((text) => text.toLowerCase().includes(markOf(name).toLowerCase())),
  );
  return { spec: { ...spec, secrets }, misplaced };
}

/** Replaces placeholders with variable names, since a message may quote a value. */
export const withVariableNames = (text: string): string =>
  text.replace(new RegExp(`${sign}(\\w+?)0end`, 'g'), (_mark, name: string) => `\${${name}}`);
