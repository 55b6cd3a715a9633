/**
 * Parses IP addresses and ranges. Addresses are compared as strings, so they are stored in canonical form. Kept
 * separate from address.ts so that `skep ps` does not load ipaddr.js.
 */
import ipaddr from 'ipaddr.js';
import { z } from 'zod';

/** Four decimal numbers without leading zeros, which all programs parse the same way. */
export const isIpv4 = (text: string): boolean =>
  // Filters out host names first, because ipaddr.js throws and catches an error for each one, which is slow.
  /^[\d.]+$/.test(text) && ipaddr.IPv4.isValidFourPartDecimal(text);

/** Rejects addresses with a zone such as `%eth0`, which is meaningless on another host. */
export const isIpv6 = (text: string): boolean =>
  text.length <= 45 &&
  !text.includes('%') &&
  ipaddr.IPv6.isValid(text) &&
  (!text.includes('.') || isIpv4(text.slice(text.lastIndexOf(':') + 1)));

/** Whether the address is routable on the internet. */
export const isPublicIpv4 = (text: string): boolean =>
  isIpv4(text) && ipaddr.IPv4.parse(text).range() === 'unicast';

export const isPublicIp = (text: string): boolean =>
  isPublicIpv4(text) || (isIpv6(text) && ipaddr.IPv6.parse(text).range() === 'unicast');

export const isIp = (text: string): boolean => isIpv4(text) || isIpv6(text);

/**
 * `07` is unambiguous and occurs in stored records. `010` keeps its zero and is rejected, because some programs read it
 * as octal.
 */
const withoutZeros = (text: string): string => text.replace(/(?<!\d)0(\d)(?!\d)/g, '$1');

/** Returns the canonical address (`fd00:0:0::01` → `fd00::1`), or undefined if it is invalid. */
export function ipAddress(text: string): string | undefined {
  if (isIpv6(text)) return ipaddr.IPv6.parse(text).toRFC5952String();
  const plain = withoutZeros(text);
  return isIpv4(plain) ? plain : undefined;
}

/** Returns the canonical form of an IPv4 range or address, or undefined if it is neither. */
export function networkRange(text: string): string | undefined {
  const plain = withoutZeros(text);
  const isRange = /\/\d\d?$/.test(plain) && ipaddr.IPv4.isValidCIDRFourPartDecimal(plain);
  return isRange || isIpv4(plain) ? plain : undefined;
}

export const isIpv6Range = (text: string): boolean => isIpv6(text) || ipaddr.IPv6.isValidCIDR(text);

/** `range` is an IPv4 or IPv6 range, or a single address. An invalid range matches nothing. */
export function isInRange(address: string, range: string): boolean {
  const [first = '', bits] = range.split('/');
  if (!isIp(address) || !isIp(first) || isIpv4(address) !== isIpv4(first)) return false;
  const whole = bits === undefined ? `${first}/${isIpv4(first) ? 32 : 128}` : range;
  return ipaddr.isValidCIDR(whole) && ipaddr.parse(address).match(ipaddr.parseCIDR(whole));
}

/** An IPv4 or IPv6 address or range. */
export const ipRangeSchema = z
  .string()
  .refine(
    (text) => networkRange(text) !== undefined || (/^[\da-f:/]+$/i.test(text) && isIpv6Range(text)),
    'must be an address or range such as 10.0.0.0/8 or 2001:db8::/32',
  )
  .overwrite((text) => networkRange(text) ?? text);

/** Other hosts can only reach a link-local address by specifying an interface. */
export const isLinkLocal = (text: string): boolean =>
  isIpv6(text) && ipaddr.IPv6.parse(text).range() === 'linkLocal';

export const ipAddressSchema = z
  .string()
  .refine((text) => ipAddress(text) !== undefined, 'must be an IPv4 or IPv6 address')
  .overwrite((text) => ipAddress(text) ?? text);

/** `10.0.0.0/8`, or one address. */
export const networkRangeSchema = z
  .string()
  .refine((text) => networkRange(text) !== undefined, 'must be an IPv4 address or range such as 10.0.0.0/8')
  .overwrite((text) => networkRange(text) ?? text);
