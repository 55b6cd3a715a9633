/** Picks out and parses the Traefik configuration files passed with `-f`: static or dynamic, YAML or TOML. */
import { parse, TomlError } from 'smol-toml';
import { Files, givenFile } from '../read/files.ts';
import type { Finding } from '../read/finding.ts';
import { newlinesIn } from '../read/pasted.ts';
import type { ReadRequest } from '../read/reading.ts';
import { GivenUp, Report } from '../read/report.ts';
import { type Mapping, plain } from '../read/tree.ts';
import { flatten, type Setting, under } from './settings.ts';
import { staticRemarks } from './statics.ts';

export interface SortedFiles {
  readonly compose: readonly string[];
  /** The combined settings from all Traefik files. */
  readonly settings: readonly Setting[];
  readonly findings: readonly Finding[];
}

const tomlName = /\.toml$/i;
const traefikKey = /^["']?(entrypoints|providers|certificatesresolvers|http|tcp|udp|tls)["']?:/im;
const composeKey = /^["']?(services|include)["']?:/m;

export function sortFiles(names: readonly string[], read: ReadRequest['read']): SortedFiles {
  const report = new Report();
  const files = new Files(read, report);
  const compose: string[] = [];
  let settings: Setting[] = [];
  try {
    for (const file of names) {
      // Leave errors in a possible Compose file for the Compose reader to report.
      const isToml = tomlName.test(file);
      const text = (isToml ? files : new Files(read, new Report())).text(givenFile(file)) ?? '';
      if (isToml || (traefikKey.test(text) && !composeKey.test(text))) {
        settings = [...settings, ...settingsIn(file, text, () => files.yaml(givenFile(file)), report)];
      } else compose.push(file);
    }
  } catch (error) {
    if (!(error instanceof GivenUp)) throw error;
  }
  if (compose.length === 0 && report.refusals === 0) {
    report.refuse(
      { file: names[0] ?? '', line: 0 },
      [],
      'This is a Traefik configuration file. Also specify a Compose file with -f.',
    );
  }
  return { compose, settings, findings: report.findings };
}

function settingsIn(
  file: string,
  text: string,
  yaml: () => readonly Mapping[] | undefined,
  report: Report,
): Setting[] {
  const template = /^[^#\n]*\{\{/m.exec(text);
  if (template) {
    const line = 1 + newlinesIn(text.slice(0, template.index));
    return (
      report.refuse(
        { file, line },
        [],
        'Traefik templates are not supported. Specify a rendered copy of the file.',
      ) ?? []
    );
  }
  const settings = tomlName.test(file)
    ? fromToml(file, text, report)
    : (yaml() ?? []).flatMap((one) => flatten(plain(one)));
  for (const key of ['http.routers', 'tcp.routers', 'udp.routers', 'frontends', 'tls.certificates']) {
    if (!settings.some((one) => one.key.startsWith(`${key}[`)) && under(settings, key).length === 0) continue;
    const instead = key.startsWith('tls')
      ? 'Certificates are issued automatically, or you can add your own: skep https --help'
      : 'Add routes with: skep route add';
    report.say(
      'warning',
      { file, line: 0 },
      [key],
      `Skep reads only middlewares and entry points from this file. ${instead}`,
    );
  }
  for (const { setting, severity, text: words } of staticRemarks(settings))
    report.say(severity, { file, line: 0 }, setting.written.split('.').slice(0, 6), words);
  return settings;
}

function fromToml(file: string, text: string, report: Report): Setting[] {
  try {
    return flatten(parse(text, { maxDepth: 64 }));
  } catch (error) {
    const line = error instanceof TomlError ? error.line : 0;
    // Omit the parser's message, which quotes nearby lines that may contain a password.
    return (
      report.refuse({ file, line }, [], 'Invalid TOML syntax. Check the quotes, brackets and "=" signs.') ??
      []
    );
  }
}
