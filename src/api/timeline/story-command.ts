/**
 * Builds a `skep why --at` command. It uses an absolute UTC time, so it works in any time zone and on any later day.
 */
import { shellWord } from '../../base/core/text.ts';

/** The subject kinds, in name lookup order. */
export const storyKinds = ['lrp', 'task', 'schedule', 'cell'] as const;
export type StoryKind = (typeof storyKinds)[number];

export interface StoryQuestion {
  readonly kind: StoryKind;
  /** `web`, `web/2`, a task, a schedule or a cell. */
  readonly name: string;
  readonly at: number;
}

/** Formats a time as `2026-03-01T03:12:05Z`, rounding up so that events at `at` are included. */
export const timeWord = (at: number): string =>
  `${new Date(Math.ceil(at / 1_000) * 1_000).toISOString().slice(0, -5)}Z`;

export const storyCommand = ({ kind, name, at }: StoryQuestion): string =>
  `skep why ${shellWord(name)}${kind === 'lrp' ? '' : ` --kind ${kind}`} --at ${timeWord(at)}`;
