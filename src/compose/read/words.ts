/** Splits a command into arguments as Compose does, honouring quotes and backslashes without running a shell. */
import type { Part } from './reading.ts';
import { type Context, child, either, refuse, type Shape, single, warn } from './shape.ts';
import { type List, leaf, type Node, pieceOf, type Text, textAt, textOfParts } from './tree.ts';
import { text } from './values.ts';

class Splitter {
  readonly words: Part[][] = [];
  /** The expected closing character: a quote, a backtick or the `)` of `$(`. */
  closer = '';
  isEscaped = false;
  /** The shell operator at which parsing stopped, as it does in Compose. */
  operator = '';
  #word: Part[] = [];
  #hasWord = false;
  #piece = '';
  #last = '';

  take(part: Part): void {
    if (part.text === '') this.#word.push(part);
    for (const char of part.text) {
      if (this.operator !== '') break;
      this.#char(char, part);
      this.#last = char;
    }
    this.#endPiece(part);
  }

  endWord(): void {
    if (this.#hasWord) this.words.push(this.#word);
    this.#word = [];
    this.#hasWord = false;
  }

  #char(char: string, part: Part): void {
    const isQuote = char === '"' || char === "'";
    if (this.isEscaped) {
      this.isEscaped = false;
      this.#add(char);
    } else if (char === '\\' && this.closer !== "'") this.isEscaped = true;
    else if (this.closer !== '') {
      const isEnd = char === this.closer;
      if (isEnd) this.closer = '';
      this.#add(isEnd && isQuote ? '' : char);
    } else if (isQuote || char === '`' || (char === '(' && this.#last === '$')) {
      this.closer = char === '(' ? ')' : char;
      this.#add(isQuote ? '' : char);
    } else if (' \t\r\n'.includes(char)) {
      this.#endPiece(part);
      this.endWord();
    } else if (';&|<>'.includes(char)) {
      this.operator = char;
      // The 2 of `2>` belongs to the operator.
      if (char === '>' && this.#word.length === 0 && /^\d$/.test(this.#piece)) this.#hasWord = false;
    } else this.#add(char);
  }

  #add(chars: string): void {
    this.#piece += chars;
    this.#hasWord = true;
  }

  #endPiece(part: Part): void {
    if (this.#piece !== '') this.#word.push(pieceOf(part, this.#piece));
    this.#piece = '';
  }
}

const atomic = (items: readonly Node[], { place }: Node): List => ({
  kind: 'list',
  items,
  place,
  isAtomic: true,
});

function split(node: Text, context: Context): Node | undefined {
  const splitter = new Splitter();
  for (const part of node.parts) splitter.take(part);
  splitter.endWord();
  const asList = 'or write the command as a list';
  if (splitter.closer !== '' || splitter.isEscaped) {
    const where = node.parts.some((part) => part.variable) ? ", possibly in a variable's value" : '';
    const what = splitter.isEscaped ? 'ends with a backslash' : 'has an unclosed quote or bracket';
    return refuse(node, context, `The command ${what}${where}. Fix it, ${asList}.`);
  }
  if (splitter.operator !== '') {
    const advice = `The command is not run through a shell. Use sh -c "...", ${asList}.`;
    warn(
      node,
      context,
      `As in Compose, the command is cut off at the first unquoted ; & | < or >. ${advice}`,
    );
  }
  context.report.spend(splitter.words.length, node.place);
  return atomic(
    splitter.words.map((parts) => textOfParts(parts, node.place)),
    node,
  );
}

const wordList: Shape = (node, context) =>
  atomic(
    node.kind === 'list' ? node.items.flatMap((item, index) => child(text, item, index, context) ?? []) : [],
    node,
  );

const wanted = 'a command string or a list of arguments';

export const command = either(wanted, { text: single(wanted, split), list: wordList });

export const healthTest = either(wanted, {
  text: (node) => atomic([leaf('CMD-SHELL', node.place), { ...node, tag: undefined }], node),
  list: (node, context) =>
    /^(CMD|CMD-SHELL|NONE)$/.test(textAt(node, 0) ?? 'NONE')
      ? wordList(node, context)
      : refuse(node, context, 'The list must start with CMD, CMD-SHELL or NONE.'),
});
