/** The examples of a command. Most have them at the end of their text; the small ones have them here. */
import { Command } from 'commander';
import { pathOf, wordsOf } from '../usage.ts';

/** What follows the command. One that needs no argument is its own example. */
const argumentsOf: Readonly<Record<string, string>> = {
  address: '203.0.113.10',
  alert: 'phone',
  app: 'shop',
  backup: 'NAME',
  cert: 'host-4',
  ctx: 'prod',
  'ctx set': 'prod --address 203.0.113.7',
  'ctx rename': 'default prod',
  file: 'nginx.conf',
  https: 'shop.example.com',
  'https import': 'acme.json',
  image: 'shop:1',
  registry: 'registry.example.com',
  'registry set': 'registry.example.com --ca ca.pem',
  rehearsal: 'NAME',
  route: 'shop.example.com',
  secret: 'db-password',
  sink: 'loki',
  token: 'ID',
  user: 'ann',
  volume: 'shop/data',
};

/** The text that a command has added to its help, and the examples in it. Each begins with `$`, and may have more lines. */
export function manualOf(command: Command): { readonly text: string; readonly examples: readonly string[] } {
  let all = '';
  const writeOut = (part: string): void => {
    all += part;
  };
  command.configureHelp({ formatHelp: () => '' }).configureOutput({ writeOut });
  Command.prototype.outputHelp.call<Command, [], void>(command);
  const [section = '', lines = ''] = /^Examples?:\n((?: {2}.*\n?)+)/m.exec(all) ?? [];
  return {
    text: all
      .replace(section, '')
      .replace(/\n{3,}/g, '\n\n')
      .trim(),
    examples: lines
      .trimEnd()
      .split(/\n(?= {2}\$ )/)
      .filter((example) => example !== ''),
  };
}

export function examplesOf(command: Command): readonly string[] {
  const isOwn = (example: string): boolean => `${example} `.includes(`${pathOf(command)} `);
  const { examples } = manualOf(command);
  if (examples.some(isOwn)) return examples;
  if (command.commands.length > 0)
    return command.commands.slice(0, 4).flatMap((sub) => examplesOf(sub).slice(0, 1));
  const ofNoun = command.parent === null ? [] : manualOf(command.parent).examples.filter(isOwn);
  if (ofNoun.length > 0) return ofNoun;
  const words = argumentsOf[wordsOf(command)] ?? argumentsOf[command.parent?.name() ?? ''];
  return [`  $ ${pathOf(command)}${command.registeredArguments[0]?.required ? ` ${words}` : ''}`];
}
