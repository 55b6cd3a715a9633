/** Parses alert channel URLs. A URL may contain a token or password, so errors never include it. */
import { SkepError } from '../../base/core/errors.ts';

export const channelKinds = ['webhook', 'ntfy', 'slack', 'telegram', 'gotify', 'mail', 'heartbeat'] as const;
export type ChannelKind = (typeof channelKinds)[number];

interface Url {
  readonly protocol: string;
  readonly username: string;
  readonly password: string;
  readonly host: string;
  readonly hostname: string;
  readonly port: string;
  readonly pathname: string;
  readonly search: string;
  readonly hash: string;
  readonly searchParams: { get(name: string): string | null };
}
declare const URL: { parse(text: string): Url | null };

/** Options given in addition to the URL. */
export interface ChannelOptions {
  readonly kind?: ChannelKind | undefined;
  readonly to?: readonly string[] | undefined;
  readonly from?: string | undefined;
}

export interface ChannelAddress {
  readonly kind: ChannelKind;
  /** The scheme, host and port. Omits the credentials, path and query, which may contain tokens. */
  readonly shown: string;
}

const urlMaxChars = 2_048;
const recipientsMax = 20;

const refusal = (message: string, hint: string, field = 'url'): SkepError =>
  new SkepError('InvalidRequest', message, { field, hint });

/** Parses a channel URL. Throws `InvalidRequest` if the channel could never receive a message. */
export function parseChannelUrl(text: string, options: ChannelOptions = {}): ChannelAddress {
  if (!/^(https?|smtps?):\/\//i.test(text)) {
    throw refusal(
      'the URL must start with https://, http://, smtp:// or smtps://',
      'for examples, run: skep alert add --help',
    );
  }
  const url = readUrl(text);
  const isSmtp = url.protocol.startsWith('smtp');
  const kind = options.kind ?? (isSmtp ? 'mail' : kindOf(url));
  if (isSmtp !== (kind === 'mail')) {
    const schemes = isSmtp ? 'https:// or http://' : 'smtp:// or smtps://';
    throw refusal(`a ${kind} channel URL must start with ${schemes}`, 'check the URL and the channel type');
  }
  if (kind === 'mail') mailOf(url, options);
  else if (options.from !== undefined || (options.to?.length ?? 0) > 0) {
    throw refusal('only mail channels have a sender and recipients', 'remove --to and --from', 'to');
  }
  if (kind === 'ntfy') ntfyOf(url);
  if (kind === 'telegram' && !(isTelegram(url) && url.searchParams.get('chat_id'))) {
    const form = 'https://api.telegram.org/botTOKEN/sendMessage?chat_id=CHAT';
    throw refusal('a Telegram URL must include a bot token and a chat ID', `use the format '${form}'`);
  }
  if (kind === 'gotify' && gotifyToken(url) === '') {
    const form = 'https://HOST/message?token=TOKEN';
    throw refusal('a Gotify URL must include an application token', `use the format '${form}'`);
  }
  const hasMore = url.pathname.length > 1 || url.search !== '';
  return { kind, shown: `${url.protocol}//${url.host}${hasMore ? '/...' : ''}` };
}

/** Also used to parse log sink URLs. */
export function readUrl(text: string): Url {
  const encode = 'in a password, encode # as %23, / as %2F, ? as %3F, % as %25 and a space as %20';
  if (text.length > urlMaxChars) {
    throw refusal(
      `the URL is longer than ${urlMaxChars} characters`,
      'make sure the input contains only the URL',
    );
  }
  const url = /[\s\p{Cc}\\]/u.test(text) ? null : URL.parse(text);
  // `smtp://me:12#x@host` parses with `me:12` as its host, which would show a part of the password.
  const hasCutLogin = /^[^/]+\/\/[^/?#@]*:\d*(?:[?#][^=]*|\/[^/?]*)@/.test(text);
  if (url === null || url.hostname === '' || url.hash !== '' || hasCutLogin) {
    throw refusal('invalid URL', `check the host and port; ${encode}`);
  }
  try {
    loginOf(url);
  } catch {
    throw refusal('invalid credentials in the URL', encode);
  }
  return url;
}

export interface Login {
  readonly user: string;
  readonly password: string;
}

export function loginOf({ username, password }: Url): Login | undefined {
  if (username === '' && password === '') return undefined;
  return { user: decodeURIComponent(username), password: decodeURIComponent(password) };
}

const isTelegram = ({ pathname }: Url): boolean => /\/bot\d+:[\w-]+\/sendMessage$/i.test(pathname);

const gotifyToken = ({ pathname, searchParams }: Url): string =>
  pathname.endsWith('/message') ? (searchParams.get('token') ?? '') : '';

function kindOf(url: Url): ChannelKind {
  if (isTelegram(url) || url.hostname === 'api.telegram.org') return 'telegram';
  // A webhook may use this path too, so the hostname or token format must also match.
  const token = gotifyToken(url);
  if (/^(A|gtfy)/.test(token) || (token !== '' && url.hostname.startsWith('gotify.'))) return 'gotify';
  if (chatOf(url) !== undefined) return 'slack';
  return url.hostname.startsWith('ntfy.') || ntfyToken(loginOf(url)) !== undefined ? 'ntfy' : 'webhook';
}

export type Chat = 'slack' | 'mattermost' | 'discord';

/** Which program is behind a Slack-compatible URL. Each has its own markup. */
export function chatOf({ hostname, pathname }: Url): Chat | undefined {
  if (/^\/api(\/v\d+)?\/webhooks\/\d+\/[\w-]+(\/slack)?\/?$/.test(pathname)) return 'discord';
  if (/^hooks\.slack(-gov)?\.com$/.test(hostname) || /^\/services\/T\w+\/B\w+\/\w+$/.test(pathname)) {
    return 'slack';
  }
  return /\/hooks\/[a-z0-9]{26}$/.test(pathname) ? 'mattermost' : undefined;
}

/** An ntfy access token, given as only a username or only a password. */
export const ntfyToken = (login: Login | undefined): string | undefined =>
  /^(?::(tk_\w+)|(tk_\w+):)$/.exec(`${login?.user}:${login?.password}`)?.slice(1).join('');

export interface NtfySettings {
  /** The path of the server, which is not `/` behind some proxies. */
  readonly base: string;
  readonly topic: string;
  readonly priority: number | undefined;
  readonly tags: readonly string[];
}

const ntfyPriorities = new Map(Object.entries({ min: 1, low: 2, default: 3, high: 4, max: 5, urgent: 5 }));

export function ntfyOf({ pathname, searchParams }: Url): NtfySettings {
  const [, base, topic] = /^(.*\/)([\w-]{1,64})\/?$/.exec(pathname) ?? [];
  if (base === undefined || topic === undefined) {
    throw refusal(
      'an ntfy URL must end with a topic of up to 64 letters, digits, - and _',
      'use the format https://HOST/TOPIC',
    );
  }
  const word = searchParams.get('priority');
  const priority = word === null ? undefined : (ntfyPriorities.get(word) ?? Number(word));
  if (priority !== undefined && ![1, 2, 3, 4, 5].includes(priority)) {
    throw refusal(
      'invalid ntfy priority',
      'use a priority from 1 to 5, or min, low, default, high or urgent',
    );
  }
  const tags = (searchParams.get('tags') ?? '').split(',').filter((tag) => tag !== '');
  return { base, topic, priority, tags };
}

export interface MailAddresses {
  readonly to: readonly string[];
  readonly from: string;
}

const isMailAddress = (text: string): boolean =>
  text.length <= 254 && /^[\w.!#$%&'*+/=?^`{|}~-]+@[\p{L}\p{N}.-]+$/u.test(text);

/** If the username is an email address, it is the default sender and recipient. */
export function mailOf(url: Url, options: ChannelOptions): MailAddresses {
  if (url.pathname.length > 1 || url.search !== '') {
    throw refusal(
      'an SMTP URL cannot include a path or query',
      'specify recipients with --to and the sender with --from',
    );
  }
  const login = loginOf(url);
  if (login !== undefined && (login.user === '' || login.password === '')) {
    throw refusal(
      'the credentials must include both a username and a password',
      'use the format smtp://USER:PASSWORD@HOST',
    );
  }
  const own = login !== undefined && isMailAddress(login.user) ? [login.user] : [];
  const to = options.to?.length ? options.to : own;
  const [first] = to;
  if (first === undefined) throw refusal('a mail channel requires a recipient', 'add --to ADDRESS', 'to');
  if (to.length > recipientsMax) {
    throw refusal(
      `a channel can have at most ${recipientsMax} recipients`,
      'use a mailing list instead',
      'to',
    );
  }
  const from = options.from ?? own[0] ?? `skep${first.slice(first.indexOf('@'))}`;
  const hint = 'use the format name@example.com';
  if (!to.every(isMailAddress)) throw refusal('invalid recipient email address', hint, 'to');
  if (!isMailAddress(from)) throw refusal('invalid sender email address', hint, 'from');
  return { to, from };
}
