/** What the middlewares of a router do, in the terms of a route. */
import type { RouteSpec } from '../../../model/route.ts';
import type { Spot } from '../translate/spot.ts';
import type { Setting, Settings } from './settings.ts';

type Headers = Map<string, { name: string; value: string }>;

export interface Effects {
  readonly fields: {
    -readonly [Key in 'users' | 'allowFrom' | 'rateLimit' | 'maxBodyBytes']?: RouteSpec[Key];
  };
  /** By their names in small letters. */
  readonly requestHeaders: Headers;
  readonly responseHeaders: Headers;
  /** These two depend on the host and the path, so each route decides about them. */
  readonly strips: { readonly prefixes: readonly string[]; readonly at: Voice }[];
  readonly redirects: { readonly settings: Settings; readonly at: Voice }[];
  toHttps: boolean;
}

export type Voice = Pick<Spot, 'refuse' | 'warn' | 'note'>;

/** @param at speaks at the line of a setting. For a middleware from elsewhere, it speaks at the label that names it. */
export type Apply = (settings: Settings, effects: Effects, at: (setting?: Setting) => Voice) => void;

export const noEffects = (): Effects => ({
  fields: {},
  requestHeaders: new Map(),
  responseHeaders: new Map(),
  strips: [],
  redirects: [],
  toHttps: false,
});

export const isGuarded = ({ users, allowFrom }: Pick<RouteSpec, 'users' | 'allowFrom'>): boolean =>
  users !== undefined || allowFrom !== undefined;
