/** Parses a service's volumes, secrets, configs and devices. */
import { cleanPath } from './paths.ts';
import { type Context, either, fields, listOf, refuse, type Shape, single, warn } from './shape.ts';
import {
  at,
  type Mapping,
  mappingOf,
  type Node,
  shown,
  sliceOf,
  type Text,
  textAt,
  withDefaults,
  withFields,
  without,
} from './tree.ts';
import { bytes, fileMode, flag, labels, oneOf, rebased, text } from './values.ts';

/** Splits at colons, except the one after a Windows drive letter. */
function sections(node: Text): Text[] {
  const found: Text[] = [];
  let from = /^[a-z]:[\\/].*:/i.test(node.value) ? 2 : 0;
  let start = 0;
  while (found.length < 3) {
    const colon = node.value.indexOf(':', from);
    if (colon < 0) break;
    found.push(sliceOf(node, start, colon));
    start = colon + 1;
    from = start;
  }
  return [...found, sliceOf(node, start)];
}

const propagation = /^r?(private|shared|slave)$/;
const consistency = /^(cached|delegated|consistent)$/;

function shortMount(node: Text, context: Context): Mapping | undefined {
  const pieces = sections(node);
  if (pieces.length > 3 || pieces.some(({ value }) => value === '')) {
    const why = pieces.length > 3 ? 'too many colons' : 'an empty section';
    return refuse(node, context, `${shown(node)} has ${why}. Use SOURCE:TARGET or SOURCE:TARGET:ro.`);
  }
  const [source, target, modes] = pieces.length === 1 ? [undefined, node] : pieces;
  const words = modes?.value.split(',') ?? [];
  if (
    words.some(
      (word) => !/^(ro|rw|z|Z|nocopy)$/.test(word) && !propagation.test(word) && !consistency.test(word),
    )
  ) {
    warn(node, context, `${shown(node)} has an unknown option, which is ignored. For read-only, use ro.`);
  }
  const isBind = /^([./~]|\\\\|[a-zA-Z]:)/.test(source?.value ?? '');
  const bind = mappingOf(
    {
      propagation: words.findLast((word) => propagation.test(word)),
      selinux: words.findLast((word) => /^z$/i.test(word)),
      create_host_path: isBind || undefined,
    },
    node.place,
  );
  return mappingOf(
    {
      type: isBind ? 'bind' : 'volume',
      source,
      target,
      read_only: words.findLast((word) => /^r[ow]$/.test(word)) === 'ro' || undefined,
      bind: bind.entries.size > 0 ? bind : undefined,
      volume: words.includes('nocopy') ? mappingOf({ nocopy: true }, node.place) : undefined,
    },
    node.place,
  );
}

const longMount = fields(
  {
    type: oneOf('bind', 'volume', 'tmpfs', 'cluster', 'npipe', 'image'),
    source: text,
    target: text,
    read_only: flag,
    consistency: text,
    bind: fields({
      propagation: text,
      create_host_path: flag,
      recursive: oneOf('enabled', 'disabled', 'writable', 'readonly'),
      selinux: oneOf('z', 'Z'),
    }),
    volume: fields({ labels, nocopy: flag, subpath: text }),
    tmpfs: fields({ size: bytes, mode: fileMode }),
    image: fields({ subpath: text }),
  },
  { required: ['type', 'target'] },
);

const mount: Shape = (node, context) => {
  const given = node.kind === 'text' ? shortMount(node, context) : longMount(node, context);
  if (!given) return undefined;
  const source = at(given, 'source');
  const written = textAt(given, 'target') ?? '';
  if (written === '') return refuse(node, context, 'The target is empty. Specify a path in the container.');
  const clean = written === cleanPath(written) ? given : withFields(given, { target: cleanPath(written) });
  const hasSource = source?.kind === 'text' && source.value !== '';
  if (textAt(given, 'type') !== 'bind') return hasSource ? clean : without(clean, 'source');
  if (!hasSource) return refuse(node, context, 'A bind mount requires a source.');
  const whole = rebased(source, context);
  if (source.value.startsWith('~') && whole !== source) {
    const text = `As in Compose, ~ expands to your home directory, so this mounts ${shown(whole)} on the host.`;
    context.report.say('note', node.place, context.path, text);
  }
  return withFields(clean, { source: whole });
};

const byTarget = (item: Node): string => textAt(item, 'target') ?? textAt(item, 'source') ?? '';

export const mounts = listOf(mount, byTarget);

const fileFields = fields(
  { source: text, target: text, uid: text, gid: text, mode: fileMode },
  { required: ['source'] },
);

const fileUse = either('a name, or a mapping with "source"', {
  text: (node) => mappingOf({ source: node }, node.place),
  mapping: fileFields,
});

export const fileUses = listOf(fileUse, (item) => cleanPath(`/${byTarget(item)}`));

export const secretUses = listOf(
  (node, context) => {
    const use = fileUse(node, context);
    return use?.kind === 'mapping'
      ? withDefaults(use, { target: `/run/secrets/${textAt(use, 'source')}` })
      : undefined;
  },
  (item) => byTarget(item).replace(/^\/run\/secrets\//, ''),
);

const shortDevice = single('a device', (node, context) => {
  const [source, target = source, permissions = 'rwm', more] = sections(node);
  if (more)
    return refuse(node, context, `${shown(node)} has too many colons. Use SOURCE:TARGET:PERMISSIONS.`);
  return mappingOf({ source, target, permissions }, node.place);
});

export const devices = listOf(
  either('a device', {
    text: shortDevice,
    mapping: fields({ source: text, target: text, permissions: text }, { required: ['source'] }),
  }),
  byTarget,
);
