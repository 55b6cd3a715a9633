/**
 * The Compose file of an application as text that an operator edits. It stands for what runs, wherever the UI was started.
 * So it gets no variable and no file from this machine.
 */

import { exportApplication } from '../../../compose/export/export.ts';
import { type Finding, keyOf, type Path } from '../../../compose/read/finding.ts';
import { readProject } from '../../../compose/read/read-project.ts';
import { hasTraefikLabels } from '../../../compose/traefik/traefik.ts';
import { pathsOf } from '../../../compose/translate/disk.ts';
import { isObject } from '../../../compose/translate/spot.ts';
import { translate, withoutStored } from '../../../compose/translate/translate.ts';
import type { ApplicationSpec } from '../../../model/application.ts';

const head = `# Save and leave the editor to see the plan. To change nothing, leave without saving.
# This text gets nothing from this machine: no .env, no variable of the shell, no file.
# Variables under x-skep.stored keep the values that the cluster has.
`;

/** Throws when the application cannot be written as a file. */
export const fileOf = (spec: ApplicationSpec): string => head + exportApplication(spec);

const file = 'compose.yaml';
const why = 'the terminal UI reads no file of this machine. Use skep up';

/** An empty value in the place of a password or a tag would be such a surprise. */
function refuseUnset(finding: Finding): Finding {
  if (finding.isUnset !== true) return finding;
  const text =
    'This variable has no value here. Write the value, or use skep up. For a plain "$", write "$$".';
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
      : refused(['name'], `It must stay ${name}. Another name is another application.`)),
    ...Object.entries(project.services).flatMap(([key, { build, 'x-skep': own }]) =>
      build === undefined && !(isObject(own) && 'build' in own)
        ? []
        : refused(['services', key, 'build'], 'The terminal UI builds no image. Use skep up.'),
    ),
    ...(hasTraefikLabels(project)
      ? refused(['services'], "Only skep up reads Traefik's labels. Here, use x-skep.routes.")
      : []),
    ...(backups?.length
      ? refused(
          ['volumes'],
          'Only skep up sets backups, because it must show their password. Or use skep volume backup.',
        )
      : []),
  ].toSorted((a, b) => a.line - b.line);
  return spec === undefined || findings.some(({ severity }) => severity === 'refused')
    ? { findings }
    : { spec, findings };
}
