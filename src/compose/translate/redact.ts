/** Replaces the passwords in a project with placeholders, so that `skep up --check` can print it. */
import { isRecord } from '../../base/core/collections.ts';
import { innerPassword, isPassword } from '../../model/passwords.ts';
import { hidden } from '../../model/shown-command.ts';
import type { Project } from '../read/project.ts';
import type { Reading } from '../read/reading.ts';
import { Contents } from './contents.ts';
import { extensionOf, projectExtensionSchema } from './extension.ts';
import { Location } from './location.ts';
import { Passwords, replaceSpelled } from './passwords.ts';

export function redactedProject({ project, sources }: Reading): Project {
  const top = new Location(sources, []);
  const extension = extensionOf(projectExtensionSchema, project, top);
  const members = Object.entries(project.services).map(([name, service]) => ({
    name,
    service,
    location: top.at('services', name),
  }));
  const passwords = new Passwords({ project, top, extension, members, contents: new Contents(project.name) });

  function redactText(value: string, location: Location): string {
    const key = `${location.path.at(-1)}`;
    const { parts } = location;
    const text = parts.some((part) => passwords.isSecret(part))
      ? parts.map((part) => (passwords.isSecret(part) ? `\${${part.variable?.name}}` : part.text)).join('')
      : value;
    if (extension.plain.includes(key) || /^\$\{[^}]*\}$/.test(text)) return text;

    const isCredential = isPassword(key, value) || /(^hash|auth\.users)$/i.test(key);
    if (isCredential || (location.path[0] === 'secrets' && key === 'content')) return hidden;
    return passwords.hideLiterals(text, hidden).replace(innerPassword, hidden);
  }

  function redact(value: unknown, location: Location): unknown {
    if (typeof value === 'string') return hideInWords([redactText(value, location)])[0];
    if (Array.isArray(value)) {
      const items = value.map((item, at) => redact(item, location.at(at)));
      return items.every((item) => typeof item === 'string') ? hideInWords(items) : items;
    }
    if (!isRecord(value)) return value;
    return Object.fromEntries(
      Object.entries(value).map(([key, item]) => [key, redact(item, location.at(key))]),
    );
  }

  const redacted = redact(project, top) as Project;
  const services = Object.entries(redacted.services).map(([name, service]) => {
    // A flag at the end of the entrypoint takes its value from the command.
    const { entrypoint = [], command } = service;
    return [
      name,
      { ...service, command: command && hideInWords([...entrypoint, ...command]).slice(entrypoint.length) },
    ];
  });
  return { ...redacted, services: Object.fromEntries(services) };
}

const hideInWords = (words: readonly string[]): string[] =>
  replaceSpelled(
    words.map((word) => [word]),
    () => hidden,
  ).map((parts) => parts.filter((part) => typeof part === 'string').join(''));
