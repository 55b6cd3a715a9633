/** `ports` in short and long form. */
import { ipAddress } from '../../model/ip.ts';
import { type Context, either, fields, listOf, refuse, type Shape, single } from './shape.ts';
import {
  at,
  mappingOf,
  type Node,
  plain,
  shown,
  type Text,
  textAt,
  withDefaults,
  withFields,
  without,
} from './tree.ts';
import { checked, oneOf, text, whole } from './values.ts';

function rangeOf(text: string, least: number): { readonly first: number; readonly size: number } | undefined {
  const [, first, last = first] = /^(\d{1,5})(?:-(\d{1,5}))?$/.exec(text) ?? [];
  const size = Number(last) - Number(first) + 1;
  return size > 0 && Number(first) >= least && Number(last) <= 65_535
    ? { first: Number(first), size }
    : undefined;
}

const isAddress = (text: string): boolean => ipAddress(text) !== undefined;

const isProtocol = (text: string): boolean => /^(tcp|udp|sctp)$/i.test(text);

/** Has no source text, which distinguishes it from a mode that the file sets. */
const defaultMode = ({ place }: Node): Text => ({ kind: 'text', value: 'ingress', parts: [], place });

function shortPort(node: Text, context: Context): Node | undefined {
  const wrong = (why: string) => refuse(node, context, `${shown(node)} ${why}`);
  const [ports = '', protocol = 'tcp', ...more] = node.value.split('/');
  const pieces = ports.split(':');
  const targets = rangeOf(pieces.pop() ?? '', 1);
  const outer = pieces.pop() ?? '';
  const published = rangeOf(outer, 0);
  const address = pieces.join(':').replace(/^\[(.*)\]$/, '$1');
  if (!targets || (outer !== '' && !published) || more.length > 0) {
    return wrong(
      'is not a valid port. Use 80, 8080:80 or 127.0.0.1:8080:80/udp, with ports from 1 to 65535.',
    );
  }
  if (!isProtocol(protocol)) return wrong('has an unknown protocol. Use tcp, udp or sctp.');
  if (address !== '' && !isAddress(address)) return wrong('does not start with an IP address.');
  if (published && targets.size > 1 && published.size !== targets.size) {
    return wrong('has port ranges of different lengths.');
  }
  context.report.spend(targets.size * 5, node.place);
  const items = Array.from({ length: targets.size }, (_, index) =>
    mappingOf(
      {
        mode: defaultMode(node),
        host_ip: address || undefined,
        target: { kind: 'simple', value: targets.first + index, place: node.place, parts: node.parts },
        published: published && (published.size === targets.size ? String(published.first + index) : outer),
        protocol: protocol.toLowerCase(),
      },
      node.place,
    ),
  );
  return { kind: 'list', items, place: node.place };
}

const portFields = fields(
  {
    name: text,
    mode: oneOf('ingress', 'host'),
    host_ip: checked('an IP address', isAddress),
    target: whole(1, 65_535),
    published: checked('a port or port range', (text) => text === '' || rangeOf(text, 0) !== undefined),
    protocol: checked('tcp, udp or sctp', isProtocol),
    app_protocol: text,
  },
  { required: ['target'] },
);

const longPort: Shape = (node, context) => {
  const port = portFields(node, context);
  if (!port) return undefined;
  const protocol = textAt(port, 'protocol')?.toLowerCase() ?? 'tcp';
  const full = withFields(withDefaults(port, { mode: defaultMode(port) }), { protocol });
  return textAt(port, 'published') === '' ? without(full, 'published') : full;
};

function identity(port: Node): string {
  const target = at(port, 'target');
  const address = textAt(port, 'host_ip') ?? '0.0.0.0';
  return JSON.stringify([
    address,
    textAt(port, 'published'),
    target && plain(target),
    textAt(port, 'protocol'),
  ]);
}

export const ports = listOf(
  either('a port', { text: single('a port', shortPort), mapping: longPort }),
  identity,
);
