/** Prints findings for Compose files, and implements `skep up --check`. */

import type { Finding } from '../../compose/read/finding.ts';
import { printable } from '../../compose/read/printable.ts';
import { redactedProject } from '../../compose/translate/redact.ts';
import { routeName } from '../../model/route.ts';
import { settingsOf, targetsText } from '../../wording/routes/route-text.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { type Cli, printData } from '../session/cli.ts';
import type { Loaded } from './load.ts';
import { bindMountLines, settingLines } from './plan-end.ts';

/** Uses the compiler format that editors understand: `compose.yml:12: warning: services.web.ipc: …`. */
export function printFindings(cli: Cli, findings: readonly Finding[]): void {
  for (const { severity, file, line, key, text } of findings) {
    const all = [line === 0 ? file : `${file}:${line}`, severity, key, text].filter(Boolean).join(': ');
    if (severity === 'note') cli.note(all);
    else cli.warn(all);
  }
}

/** Returns the exit status, which is 0 only when everything can be honoured. */
export async function printCheck(cli: Cli, { reading, findings, spec }: Loaded): Promise<number> {
  if (reading !== undefined && cli.flags.quiet !== true)
    await printData(
      cli.format === 'json' ? cli : { ...cli, format: 'yaml' },
      printable(redactedProject(reading)),
    );
  // Print routes to standard error, because programs parse standard output as a Compose file.
  for (const route of spec?.routes ?? []) {
    const settings = settingsOf({ ...route, users: route.users?.map(({ name }) => name) });
    cli.note([`${routeName(route)} routes to ${targetsText(route)}`, ...settings].join('; '));
  }
  printFindings(cli, findings);
  if (reading !== undefined && spec !== undefined)
    for (const line of [...bindMountLines(spec), ...settingLines(reading.project, spec)]) cli.note(line);
  return findings.every(({ severity }) => severity === 'note') ? exitCodes.done : exitCodes.failed;
}
