/** Deduplicates shapes and names them after their constants: `lrpViewSchema` becomes `LrpView`. */
import { stepTreeSchema } from '../../src/model/step.ts';
import { type Constant, schemaConstants } from './comment-marks.ts';
import { mapShape, type Shape, shapeOf, without } from './shape.ts';

/** A context in which schemas are used, such as requests or responses. */
export interface Dialect {
  readonly io: 'input' | 'output';
  /** Appended to the names of its object types. */
  readonly suffix: string;
  /** Transforms each shape, innermost first. */
  adapt(shape: Shape): Shape;
}

const capitalized = (text: string): string =>
  text.replace(/(?:^|[^a-zA-Z\d]+)(.?)/g, (_, letter: string) => letter.toUpperCase());

/** Vague or conflicting names are prefixed with the file's topic. */
function nameOf({ name, file, isExported }: Constant): string {
  const own = capitalized(name.replace(/Schema$/, ''));
  const topic = capitalized(file.replace(/(-shapes|-routes)?\.ts$/, ''));
  const isTaken = schemaConstants.some((one) => one.name === name && one.file !== file && one.isExported);
  const isVague = !isExported && /^[A-Z][a-z]*$/.test(own);
  if (!isVague && !isTaken) return own;
  return topic.endsWith(own) ? topic : own.startsWith(topic) ? own : topic + own;
}

export class Components {
  readonly #prefix: string;
  readonly #shapes = new Map<string, Shape>();

  /** @param prefix the prefix of references, such as `#/definitions/` */
  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  get all(): Record<string, Shape> {
    return Object.fromEntries([...this.#shapes].toSorted(([a], [b]) => (a < b ? -1 : 1)));
  }

  /** Returns the shape with every named schema replaced by a reference. */
  share(shape: Shape, dialect: Dialect): Shape {
    return mapShape(shape, (one) => this.#shareOne(one, dialect));
  }

  #shareOne(shape: Shape, dialect: Dialect): Shape {
    const { constant, description, default: byDefault, shortForm } = shape;
    const body = dialect.adapt(without(shape, 'constant', 'description', 'default', 'shortForm'));
    // The description of a field replaces that of its type.
    const own = description === undefined ? body : without(body, 'description');
    const shared = this.#reference(own, constant, dialect) ?? own;
    const isRepeated = shared.$ref !== undefined && description === constant?.comment;
    return {
      ...(description !== undefined && !isRepeated && { description }),
      ...(shortForm === undefined ? shared : { anyOf: [dialect.adapt(shortForm), shared] }),
      ...(byDefault !== undefined && dialect.io === 'input' && { default: byDefault }),
    };
  }

  /** Returns undefined if the shape should stay inline. */
  #reference(body: Shape, constant: Constant | undefined, dialect: Dialect): Shape | undefined {
    if (constant?.name === 'stepSchema' && constant.file === 'step.ts') return this.#steps(dialect);
    // The step tree is the only recursive schema.
    if (body.$ref === '#') return { $ref: `${this.#prefix}Step${dialect.suffix}` };
    if (constant === undefined || !(body.properties ?? body.oneOf ?? body.enum)) return undefined;
    const name = constant.name === 'stepTreeSchema' ? 'Step' : nameOf(constant);
    return this.#add(name + (body.enum ? '' : dialect.suffix), {
      ...(constant.comment !== undefined && { description: constant.comment }),
      ...this.#withNamedOptions(body, name, dialect),
    });
  }

  /** `stepSchema` checks the depth before it calls the schema of the tree, so it has no shape of its own. */
  #steps(dialect: Dialect): Shape {
    return without(this.share(shapeOf(stepTreeSchema, dialect.io), dialect), 'description');
  }

  /** Each option of a union gets a name, such as `CheckHttp`, so that a client knows the type by its `kind`. */
  #withNamedOptions(union: Shape, name: string, { suffix }: Dialect): Shape {
    if (union.discriminator === undefined || union.oneOf === undefined) return union;
    const { propertyName } = union.discriminator;
    const mapping: Record<string, string> = {};
    const oneOf = union.oneOf.map((option) => {
      const tag = this.#resolve(this.#resolve(option).properties?.[propertyName] ?? {});
      const values = (tag.enum ?? [tag.const]).map(String);
      const named = option.$ref ? option : this.#add(name + capitalized(values[0] ?? '') + suffix, option);
      for (const value of values) mapping[value] = named.$ref ?? '';
      return named;
    });
    return { ...union, oneOf, discriminator: { propertyName, mapping } };
  }

  #resolve(shape: Shape): Shape {
    return this.#shapes.get(shape.$ref?.slice(this.#prefix.length) ?? '') ?? shape;
  }

  #add(name: string, shape: Shape): Shape {
    const before = this.#shapes.get(name) ?? shape;
    if (JSON.stringify(before) !== JSON.stringify(shape))
      throw new Error(`two different schemas would be called ${name}: rename one of their constants`);
    this.#shapes.set(name, shape);
    return { $ref: this.#prefix + name };
  }
}
