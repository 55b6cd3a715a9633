/** Parses the values of port and egress flags. */
import { SkepError } from '../../base/core/errors.ts';
import type { EgressRule, ExposedPort, Protocol, PublishedPort } from '../../model/service.ts';
import { parseWhole, wrongValue } from '../core/quantity.ts';

const port = (flag: string, text: string): number => parseWhole(flag, text, 1, 65_535);

/** Parses `8080:80`, `8080:80/udp` or `127.0.0.1:8080:80`. */
export function parsePublished(text: string): PublishedPort {
  const [, address, host = '', container = '', protocol = 'tcp'] =
    /^(?:([^/]*):)?(\d+):(\d+)(?:\/(tcp|udp))?$/.exec(text) ?? [];
  if (host === '') throw wrongValue('-p', text, 'PORT or HOST-PORT:PORT, such as 80, 8080:80 or 53:53/udp');
  if (address !== undefined && address !== '127.0.0.1' && address !== '0.0.0.0') {
    throw new SkepError('InvalidRequest', `-p: cannot bind a published port to ${address}`, {
      field: '-p',
      hint: `publish it on all addresses (-p ${host}:${container}) or on localhost only (-p 127.0.0.1:${host}:${container}). Use --allow-from to restrict who can connect`,
    });
  }
  return {
    hostPort: port('-p', host),
    containerPort: port('-p', container),
    protocol: protocol as Protocol,
    ...(address === '127.0.0.1' ? { hostOnly: true } : {}),
  };
}

/** Parses a bare port such as `80`, which the cell publishes on a free host port. */
export function parsePort(text: string): number {
  if (/^\d+\/udp$/.test(text)) {
    const [number] = text.split('/');
    throw new SkepError('InvalidRequest', `-p: ${text} requires a host port`, {
      field: '-p',
      hint: `to publish the port on every host, use -p ${number}:${text}; to expose it only within the cluster, use --expose ${text}`,
    });
  }
  return port('-p', text);
}

/** Parses a port such as `80` or `53/udp`. */
export function parseExposed(text: string): ExposedPort {
  const [, number = '', protocol = 'tcp'] = /^(\d+)(?:\/(tcp|udp))?$/.exec(text) ?? [];
  if (number === '') throw wrongValue('--expose', text, 'a port such as 5432 or 53/udp');
  return { port: port('--expose', number), protocol: protocol as Protocol };
}

const egressForm = 'none, or PROTOCOL:RANGE[:PORTS] such as tcp:10.0.0.0/8:443 or all:192.168.0.0/16';

/** Parses `none` on its own, or rules such as `tcp:10.0.0.0/8:443,8000-8100`. */
export function parseEgress(texts: readonly string[]): EgressRule[] {
  if (texts.includes('none')) {
    if (texts.length === 1) return [];
    throw new SkepError('InvalidRequest', '--egress: none cannot be combined with other rules', {
      field: '--egress',
      hint: 'remove --egress none: anything the rules do not allow is already blocked',
    });
  }
  return texts.map((text) => {
    const [, protocol, ranges = '', ports] =
      /^(tcp|udp|icmp|all):([\d./,]+)(?::([\d,-]+))?$/.exec(text) ?? [];
    if (protocol === undefined) throw wrongValue('--egress', text, egressForm);
    return {
      protocol: protocol as EgressRule['protocol'],
      destinations: ranges.split(','),
      ...(ports === undefined ? {} : { ports: ports.split(',').map(parsePorts) }),
    };
  });
}

/** Parses a port or range, such as `443` or `8000-8100`. */
function parsePorts(text: string): { from: number; to: number } {
  const [from = '', to = from] = text.split('-');
  return { from: port('--egress', from), to: port('--egress', to) };
}
