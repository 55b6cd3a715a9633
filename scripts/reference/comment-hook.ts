/**
 * A loader hook that exposes source comments to the generator. Every module loaded after it passes its comments and
 * schema names to comment-marks.ts. The shipped program does not include them.
 */
import { registerHooks } from 'node:module';
import { basename } from 'node:path';
import { type Comment, type Expression, type Program, parseSync, Visitor } from 'oxc-parser';

const sourceUrl = new URL('../../src/', import.meta.url).href;
const marksUrl = new URL('comment-marks.ts', import.meta.url).href;

interface Insertion {
  readonly at: number;
  readonly text: string;
}

/** Returns each doc comment's text, keyed by the offset of the code that follows it. */
function commentsByPlace(source: string, comments: readonly Comment[]): Map<number, string> {
  const docs = comments.filter(({ type, value }) => type === 'Block' && value.startsWith('*'));
  return new Map(
    docs.map(({ value, end }) => [
      end + source.slice(end).search(/\S/),
      value
        .replace(/^\s*\*/gm, ' ')
        .replace(/\s+/g, ' ')
        .trim(),
    ]),
  );
}

const wrap = ({ start, end }: Expression, mark: string, argument: unknown): Insertion[] => [
  { at: start, text: `$marks.${mark}(` },
  { at: end, text: `, ${JSON.stringify(argument)})` },
];

/** Attaches comments to object properties and array elements. */
function markFields(program: Program, comments: ReadonlyMap<number, string>): Insertion[] {
  const insertions: Insertion[] = [];
  new Visitor({
    ObjectExpression({ properties }) {
      for (const property of properties) {
        const comment = comments.get(property.start);
        if (comment === undefined || property.type !== 'Property') continue;
        if (property.method || property.kind !== 'init') continue;
        if (property.shorthand && property.key.type === 'Identifier')
          insertions.push({ at: property.start, text: `${property.key.name}: ` });
        insertions.push(...wrap(property.value, 'describe', comment));
      }
    },
    ArrayExpression({ elements }) {
      for (const element of elements) {
        if (element === null || element.type === 'SpreadElement') continue;
        const comment = comments.get(element.start);
        if (comment !== undefined) insertions.push(...wrap(element, 'describe', comment));
      }
    },
  }).visit(program);
  return insertions;
}

function markConstants(program: Program, comments: ReadonlyMap<number, string>, file: string): Insertion[] {
  return program.body.flatMap((statement) => {
    const isExported = statement.type === 'ExportNamedDeclaration';
    const declaration = isExported ? statement.declaration : statement;
    if (declaration?.type !== 'VariableDeclaration') return [];
    const comment = comments.get(statement.start);
    return declaration.declarations.flatMap(({ id, init }) =>
      id.type === 'Identifier' && init !== null && (comment !== undefined || id.name.endsWith('Schema'))
        ? wrap(init, 'declare', { name: id.name, file, isExported, comment })
        : [],
    );
  });
}

function withMarks(source: string, file: string): string {
  const { program, comments } = parseSync(file, source);
  const byPlace = commentsByPlace(source, comments);
  const insertions = [...markConstants(program, byPlace, file), ...markFields(program, byPlace)].toSorted(
    (a, b) => a.at - b.at,
  );
  const pieces = insertions.map(({ at, text }, i) => source.slice(insertions[i - 1]?.at ?? 0, at) + text);
  const rest = source.slice(insertions.at(-1)?.at ?? 0);
  return `${pieces.join('')}${rest}\nimport * as $marks from ${JSON.stringify(marksUrl)};\n`;
}

registerHooks({
  load(url, context, nextLoad) {
    const loaded = nextLoad(url, context);
    if (!url.startsWith(sourceUrl)) return loaded;
    const source = Buffer.from(loaded.source as string | Uint8Array).toString();
    return source.includes('Schema') || source.includes("from 'zod'")
      ? { ...loaded, source: withMarks(source, basename(url)) }
      : loaded;
  },
});
