/** Extracts the Compose file and commands from docs/start/getting-started.md. */
import { readFileSync } from 'node:fs';

export const page = readFileSync(new URL('../../../docs/start/getting-started.md', import.meta.url), 'utf8');

export const blocksOf = (language: string, markdown = page): string[] =>
  [...markdown.matchAll(new RegExp(`^\`\`\`${language}\\n([^]*?)^\`\`\``, 'gm'))].map(
    ([, text = '']) => text,
  );

export const [composeFile = ''] = blocksOf('yaml');

/** In page order. `place` is the shell prompt without the `$`. */
export const commands = blocksOf('sh')
  .flatMap((block) => block.trimEnd().split('\n'))
  .map((line) => {
    const [, place, command] = /^(checkout|laptop)\$ (.+)$/.exec(line) ?? [];
    if (place === undefined || command === undefined) throw new Error(`this line has no prompt: ${line}`);
    return { place, command };
  });

const readme = readFileSync(new URL('../../../README.md', import.meta.url), 'utf8');

/** The lines below the README's "Three hosts". */
export const threeHosts = (/## Three hosts[^]*?```sh\n([^]*?)\n```/.exec(readme)?.[1] ?? '').split('\n');
