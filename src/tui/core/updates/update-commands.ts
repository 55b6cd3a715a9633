/** The commands for pages about updates: `:updates`, `:history web`. */

import { instanceNamed } from '../actions/subject.ts';
import type { AppModel } from '../app/app-model.ts';
import type { Command } from '../command.ts';
import type { Effect, Page } from '../page.ts';
import { updatesOf } from '../running-updates.ts';

const open = (page: Page): readonly Effect[] => [{ do: 'open', page }];

/** Returns the oldest update in progress, or else the latest to end while the UI was open, preferring unseen ones. */
function latestUpdate({ status, ended = [] }: AppModel): string | undefined {
  return (updatesOf(status)[0] ?? ended.findLast(({ isSeen }) => !isSeen) ?? ended.at(-1))?.name;
}

const guidOf = (name: string): string => instanceNamed(name)?.guid ?? name;

export const updateCommands: readonly Command[] = [
  {
    names: ['updates'],
    takes: '[NAME]',
    help: 'Show the current or last update, comparing old and new versions',
    run: ({ words: [name], model, pages }) => {
      const guid = name === undefined ? latestUpdate(model) : guidOf(name);
      if (guid !== undefined) return open(pages.update(guid));
      return [
        {
          do: 'flash',
          level: 'info',
          text: 'no update is in progress',
          hint: 'use :history NAME for earlier updates',
        },
      ];
    },
  },
];
