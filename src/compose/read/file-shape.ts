/** The top-level keys of a Compose file. */
import { partOf } from './interpolate.ts';
import { isBindOption } from './paths.ts';
import { service, shortFor } from './service-shape.ts';
import { anything, either, fields, listOf, named, oneOrList, refuse, type Shape } from './shape.ts';
import { at, mappingAt, textAt, textOfParts, withFields } from './tree.ts';
import { count, flag, labels, localPath, options, rebased, text, texts } from './values.ts';

/** `external: {name: x}` is the old way to write `external: true` and `name: x`. */
function resource(table: Readonly<Record<string, Shape>>): Shape {
  const external = either('true or false', { text: flag, mapping: fields({ name: text }) });
  const shape = fields({ name: text, external, labels, ...table });
  return (node, context) => {
    const given = shape(node, context);
    if (!given || !mappingAt(given, 'external')) return given;
    const name = at(given, 'external', 'name');
    if (name && (textAt(given, 'name') ?? textAt(name)) !== textAt(name)) {
      return refuse(
        name,
        context,
        '"name" conflicts with "external.name". Keep "name", and set "external: true".',
      );
    }
    return withFields(given, { external: true, name });
  };
}

/** The value of a secret's or config's variable is looked up where the file is read: an include has its own `.env`. */
function withContent(table: Readonly<Record<string, Shape>>): Shape {
  const shape = resource({ file: localPath, environment: text, template_driver: text, ...table });
  return (node, context) => {
    const given = shape(node, context);
    if (given?.kind !== 'mapping') return undefined;
    const sources = ['file', 'environment', 'content'].filter((key) => textAt(given, key) !== undefined);
    if (sources.length > 1) return refuse(node, context, `Specify only one of ${sources.join(' and ')}.`);
    const name = textAt(given, 'environment');
    const value = name === undefined ? undefined : context.lookup(name);
    if (name === undefined || !value) return given;
    return withFields(given, {
      content: textOfParts([partOf(name, value)], (at(given, 'environment') ?? node).place),
    });
  };
}

const driven = { driver: text, driver_opts: options };

/** A bind volume's `device` is a path, resolved like the other relative paths in its file. */
const volume: Shape = (node, context) => {
  const given = resource(driven)(node, context);
  const settings = mappingAt(given, 'driver_opts');
  const device = at(settings, 'device');
  if (given?.kind !== 'mapping' || !settings || device?.kind !== 'text' || device.value === '') return given;
  if (!isBindOption(textAt(settings, 'o'))) return given;
  return withFields(given, { driver_opts: withFields(settings, { device: rebased(device, context) }) });
};

const network = resource({
  ...driven,
  attachable: flag,
  enable_ipv4: flag,
  enable_ipv6: flag,
  internal: flag,
  ipam: fields({
    driver: text,
    config: listOf(
      fields({ subnet: text, ip_range: text, gateway: text, aux_addresses: options }),
      (item) => textAt(item, 'subnet') ?? '',
    ),
    options,
  }),
});

const include = fields(
  { path: oneOrList(localPath), env_file: oneOrList(localPath), project_directory: localPath },
  { required: ['path'] },
);

export const composeFile = fields(
  {
    version: (node, { report, path }) => {
      report.say('note', node.place, path, 'This key is ignored, as it is by Docker Compose.');
      return undefined;
    },
    name: text,
    include: listOf(shortFor('path', include)),
    services: named(service),
    jobs: anything,
    networks: named(network),
    volumes: named(volume),
    secrets: named(withContent(driven)),
    configs: named(withContent({ content: text })),
    models: named(
      fields({ name: text, model: text, context_size: count, runtime_flags: texts }, { required: ['model'] }),
    ),
  },
  {
    advice: (_, value) =>
      (at(value, 'image') ?? at(value, 'build'))
        ? 'If this key is a service, indent it under "services:".'
        : undefined,
  },
);
