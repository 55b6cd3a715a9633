/** What the middlewares of a router do, in the terms of a route. */
import type { RouteSpec } from '../../model/route.ts';
import type { Rewrite } from '../../model/route-rewrite.ts';
import type { Project } from '../read/project.ts';
import type { Location } from '../translate/location.ts';
import type { Setting, Settings } from './settings.ts';

type Headers = Map<string, { name: string; value: string }>;

export interface Effects {
  readonly fields: {
    -readonly [Key in 'users' | 'allowFrom' | 'rateLimit' | 'maxBodyBytes' | 'forwardAuth']?: RouteSpec[Key];
  };
  /** By their names in small letters. */
  readonly requestHeaders: Headers;
  readonly responseHeaders: Headers;
  /** These two depend on the host and the path, so each route decides about them. */
  readonly pathSteps: ({ readonly prefixes: readonly string[] } | { readonly rewrite: Rewrite })[];
  readonly redirects: { readonly settings: Settings; readonly at: Voice }[];
  toHttps: boolean;
  /** Present: the list of addresses is for the client behind a proxy, and not for whoever connects. */
  behindProxy?: { readonly skips: readonly string[]; readonly at: Voice };
  /** `true`: Traefik too tells the login service what a trusted proxy says of the client. */
  loginTrusts?: boolean;
}

export type Voice = Pick<Location, 'refuse' | 'warn' | 'note'>;

/** @param at speaks at the line of a setting. For a middleware from elsewhere, it speaks at the label that names it. */
export type Apply = (
  settings: Settings,
  effects: Effects,
  at: (setting?: Setting) => Voice,
  project: Project,
) => void;

export const noEffects = (): Effects => ({
  fields: {},
  requestHeaders: new Map(),
  responseHeaders: new Map(),
  pathSteps: [],
  redirects: [],
  toHttps: false,
});
