/**
 * Writes or checks docs/reference/: commands, settings, LRP and task fields, API routes, metrics, keys, limits and JSON
 * schemas. Everything is generated from the code's help texts, tables, constants, schemas and comments.
 * `node scripts/reference.ts` checks that the pages are up to date.
 * `node scripts/reference.ts --write` regenerates them.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { root } from '../test/repo/sources.ts';
import { commandPages } from './reference/commands.ts';
import { limitsPage } from './reference/limits.ts';
import { metricsPage } from './reference/metrics.ts';
import { problemsPage } from './reference/problems.ts';
import type { SchemaPages } from './reference/schema-pages.ts';
import { terminalUiPage } from './reference/terminal-ui.ts';

let schemaPages: SchemaPages | undefined;

function schemaPage(path: keyof SchemaPages): Record<string, () => string> {
  const make = (): SchemaPages => {
    const program = join(root, 'scripts/reference/schema-pages.ts');
    const options = { encoding: 'utf8', maxBuffer: 2 ** 26, timeout: 120_000 } as const;
    return JSON.parse(execFileSync(process.execPath, [program], options)) as SchemaPages;
  };
  return { [path]: () => (schemaPages ??= make())[path] };
}

/** The generator of each page, by path. */
export const pages: Readonly<Record<string, () => string | Promise<string>>> = {
  ...commandPages,
  ...schemaPage('docs/reference/settings.md'),
  ...schemaPage('docs/reference/lrps-and-tasks.md'),
  ...schemaPage('docs/reference/http.md'),
  ...schemaPage('docs/reference/openapi.json'),
  ...schemaPage('docs/reference/compose.schema.json'),
  ...schemaPage('docs/reference/agent.schema.json'),
  'docs/reference/limits.md': limitsPage,
  'docs/reference/metrics.md': metricsPage,
  'docs/reference/problems.md': problemsPage,
  'docs/reference/terminal-ui.md': terminalUiPage,
};

/** Returns the page's current contents, or '' if it does not exist. */
export function currentPage(path: string): string {
  try {
    return readFileSync(join(root, path), 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return '';
    throw error;
  }
}

async function main(isWriting: boolean): Promise<number> {
  let isGood = true;
  for (const [path, make] of Object.entries(pages)) {
    const wanted = await make();
    const isCurrent = currentPage(path) === wanted;
    if (!isCurrent && isWriting) {
      mkdirSync(dirname(join(root, path)), { recursive: true });
      writeFileSync(join(root, path), wanted);
    }
    if (!isCurrent && !isWriting) isGood = false;
    console.log(
      `${path} ${isCurrent ? 'is current' : isWriting ? 'was written' : 'is out of date: add --write'}`,
    );
  }
  return isGood ? 0 : 1;
}

if (import.meta.main) process.exitCode = await main(process.argv.includes('--write'));
