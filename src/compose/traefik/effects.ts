/** The effects of a router's middlewares, expressed as route settings. */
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
  /** Keyed by lowercase header name. */
  readonly requestHeaders: Headers;
  readonly responseHeaders: Headers;
  /** `pathSteps` and `redirects` depend on the host and path, so they are resolved per route. */
  readonly pathSteps: ({ readonly prefixes: readonly string[] } | { readonly rewrite: Rewrite })[];
  readonly redirects: { readonly settings: Settings; readonly at: Voice }[];
  toHttps: boolean;
  /** Set if the allowlist applies to the client behind a proxy rather than to the connecting address. */
  behindProxy?: { readonly skips: readonly string[]; readonly at: Voice };
  /** True if Traefik passes a trusted proxy's forwarded headers to the auth service. */
  loginTrusts?: boolean;
}

export type Voice = Pick<Location, 'refuse' | 'warn' | 'note'>;

/**
 * @param at reports findings at a setting's line or, for a middleware defined elsewhere, at the label that references
 * it
 */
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
