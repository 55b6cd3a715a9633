/** Runs programs with only the capabilities that systemd grants the agent. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Returns a PATH in which the programs are wrapped. They log their calls to `DIRECTORY/calls`. */
export function pathAsInService(directory: string, ...programs: string[]): string {
  const unit = readFileSync(new URL('../../../packaging/skep.service', import.meta.url), 'utf8');
  const kept = /^CapabilityBoundingSet=(.*)$/m
    .exec(unit)?.[1]
    ?.toLowerCase()
    .replace(/ ?cap_/g, ',+');
  for (const program of programs) {
    const script = `#!/bin/sh\necho "$@" >>'${directory}/calls'\nPATH=\${PATH#*:} exec setpriv --inh-caps=-all --bounding-set=-all${kept} ${program} "$@"\n`;
    writeFileSync(join(directory, program), script, { mode: 0o755 });
  }
  return `${directory}:${process.env['PATH']}`;
}
