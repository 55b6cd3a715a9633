/**
 * An application's Compose file for editing. It represents the running application regardless of the working directory,
 * so it uses no local variables or files.
 */

import { isRecord } from '../../base/core/collections.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import { type Finding, keyOf, type Path } from '../read/finding.ts';
import { readProject } from '../read/read-project.ts';
import { hasTraefikLabels } from '../traefik/traefik.ts';
import { pathsOf } from '../translate/disk.ts';
import { translate, withoutStored } from '../translate/translate.ts';
import { exportApplication } from './export.ts';

const head = `# Save and exit the editor to see the plan. To cancel, exit without saving.
# Local files, .env and shell variables are not available here.
# Variables under x-skep.stored keep their values from the cluster.
`;

/** Renders the application as a Compose file for editing. Throws if it cannot be exported. */
export const fileOf = (spec: ApplicationSpec): string => head + exportApplication(spec);

const file = 'compose.yaml';
const why = "local files are not available when editing a deployed application. Use 'skep up' instead";

/** Rejects unset variables, which would otherwise silently blank a password or a tag. */
function refuseUnset(finding: Finding): Finding {
  if (finding.isUnset !== true) return finding;
  const text =
    'This variable has no value here. Enter the value directly, or use skep up. For a literal "$", use "$$".';
  return { ...finding, severity: 'refused', text };
}

export function readFile(
  name: string,
  text: string,
): { spec?: ApplicationSpec; findings: readonly Finding[] } {
  const read = (path: string): string | undefined => {
    if (path === file || path === '.env') return path === file ? text : undefined;
    throw new Error(why);
  };
  const { reading, findings: first } = readProject({ files: [file], read, shell: {}, folderName: name });
  if (reading === undefined) return { findings: first };
  const { project, sources } = reading;
  const refused = (path: Path, said: string): Finding[] => [
    { ...sources.place(path), severity: 'refused', key: keyOf(path), text: said },
  ];
  const disk = new Map(pathsOf(reading).map((path) => [path, { kind: 'unreadable', why } as const]));
  const { spec, findings: more, backups } = translate(reading, disk);
  const findings = [
    ...withoutStored(first, reading).map(refuseUnset),
    ...more,
    ...(project.name === name
      ? []
      : refused(['name'], `The name must remain ${name}. Changing it would create a different application.`)),
    ...Object.entries(project.services).flatMap(([key, { build, 'x-skep': own }]) =>
      build === undefined && !(isRecord(own) && 'build' in own)
        ? []
        : refused(
            ['services', key, 'build'],
            "Images cannot be built when editing a deployed application. Use 'skep up' instead.",
          ),
    ),
    ...(hasTraefikLabels(project)
      ? refused(['services'], "Traefik labels are supported only by 'skep up'. Use x-skep.routes here.")
      : []),
    ...(backups?.length
      ? refused(
          ['volumes'],
          "Backups cannot be configured in the editor, because Skep needs to display the backup password. Use 'skep up' or 'skep volume backup'.",
        )
      : []),
  ].toSorted((a, b) => a.line - b.line);
  return spec === undefined || findings.some(({ severity }) => severity === 'refused')
    ? { findings }
    : { spec, findings };
}

export const findingText = ({ key, text }: Finding): string => (key === '' ? text : `${key}: ${text}`);

/** Returns the errors, each with its zero-based line index. */
export const refusalsOf = (findings: readonly Finding[]) =>
  findings
    .filter(({ severity }) => severity === 'refused')
    .map((one) => ({ problem: findingText(one).replaceAll('\n', ' '), line: Math.max(0, one.line - 1) }));

/** A warning if the application has changed while its text was in the editor. */
export const overtakenTexts = (edited: number, now = edited): string[] =>
  now === edited
    ? []
    : [
        `You edited revision ${edited}, but revision ${now} has since been deployed. This plan reverts the changes made in the meantime.`,
      ];
