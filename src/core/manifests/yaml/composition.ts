// The `yaml` package composes a document in one call, which takes seconds for the largest. So the
// items of a large collection are composed first, a slice at a time. The collection is then
// composed empty, and filled with them.

import { Composer, CST, type Document, isCollection, visit, type YAMLError } from "yaml";
import { isTolerated } from "./dialect.ts";
import { rereadScalar } from "./line-breaks.ts";
import { extractQuoted, isLongQuoted } from "./long-scalars.ts";
import type { YamlDialect } from "./scalars.ts";
import { type Steps, weightOf } from "./steps.ts";

/** The most syntax errors reported for one document. Later ones often follow from the first. */
export const ERRORS_MAX = 20;
/** A slice ends with the item that takes it beyond this number of tokens. */
const SLICE_TOKENS = 4096;

type ComposerOptions = ConstructorParameters<typeof Composer>[0];

type Collection = CST.BlockMap | CST.BlockSequence | CST.FlowCollection;

/** Some items of a collection, composed. */
interface Slice {
  readonly items: readonly unknown[];
  /** The offsets of its start, of the end of its last item, and of the end of any comments after that. */
  readonly range: readonly number[];
  readonly errors: readonly YAMLError[];
}

/** Private members of the package's composer. Its version is pinned, and tests cover each use. */
interface ComposerInternals {
  readonly errors: YAMLError[];
  onError: (source: number | object, code: string, message: string, isWarning?: boolean) => void;
}

/** A composer of the `yaml` package that can do most of the work for a document in steps. */
export class SlicingComposer {
  /** What was taken out of an emptied collection: its composed items, and their tokens. */
  readonly #contentByToken = new WeakMap<
    CST.Token,
    { items: unknown[]; tokens: Collection["items"] }
  >();
  readonly #valueByToken = new WeakMap<CST.Token, string>();
  /** The errors in an emptied collection, by the token that stands for its items. */
  readonly #errorsByPlaceholder = new WeakMap<object, readonly YAMLError[]>();
  readonly #text: string;
  readonly #dialect: YamlDialect;
  readonly #options: ComposerOptions;
  readonly #composer: Composer;
  #hasSlices = false;
  /** The stray tokens since the last document or directive. Each costs a stack trace. */
  #strayCount = 0;

  /** @param text The text whose tokens it gets. */
  constructor(text: string, dialect: YamlDialect, options: ComposerOptions = {}) {
    this.#text = text;
    this.#dialect = dialect;
    this.#options = options;
    this.#composer = this.#createComposer();
  }

  /** The errors that belong to no document. */
  get errors(): readonly YAMLError[] {
    return this.#composer.streamInfo().errors;
  }

  /** Composes and empties the large collections of a document. Returns how deeply it nests. */
  *prepare({ value }: CST.Document): Steps<number> {
    return (yield* this.#extract(value)).depth;
  }

  /** Takes the next top-level token, or `undefined` at the end, and returns any finished document. */
  next(token: CST.Token | undefined): readonly Document.Parsed[] {
    if (token?.type === "document" || token?.type === "directive") this.#strayCount = 0;
    if (token?.type === "error") {
      this.#strayCount += 1;
      if (this.#strayCount > ERRORS_MAX) return [];
    }
    const documents = token === undefined ? this.#composer.end() : this.#composer.next(token);
    return Array.from(documents, (document) => this.#fill(document));
  }

  /** Returns the number of tokens that are left in the token, and its depth. */
  *#extract(token: CST.Token | null | undefined): Steps<{ size: number; depth: number }> {
    if (token === null || token === undefined) return { size: 0, depth: 0 };
    if (CST.isScalar(token)) yield* this.#extractScalar(token);
    if (!("items" in token)) {
      return { size: weightOf("source" in token ? token.source.length : 0), depth: 1 };
    }
    const slices: Slice[] = [];
    let size = 1;
    let depth = 1;
    let from = 0;
    for (const [index, item] of token.items.entries()) {
      const key = yield* this.#extract(item.key);
      const value = yield* this.#extract(item.value);
      size += item.start.length + (item.sep?.length ?? 0) + key.size + value.size;
      depth = Math.max(depth, key.depth + 1, value.depth + 1);
      const isRest = from > 0 && index === token.items.length - 1;
      if (size < SLICE_TOKENS && !isRest) continue;
      slices.push(this.#compose(token, from, index + 1, slices.at(-1)?.range[1] ?? token.offset));
      from = index + 1;
      size = 1;
      yield;
    }
    if (from > 0) this.#empty(token, slices);
    return { size, depth };
  }

  *#extractScalar(token: CST.FlowScalar | CST.BlockScalar): Steps<void> {
    // `extractQuoted` overwrites the source, so it comes last.
    const reread = rereadScalar(token, this.#text, this.#dialect);
    const extracted = isLongQuoted(token) ? yield* extractQuoted(token) : undefined;
    const text = reread ?? extracted;
    if (text !== undefined) {
      this.#valueByToken.set(token, text);
      this.#hasSlices = true;
    }
  }

  #compose(token: Collection, from: number, to: number, offset: number): Slice {
    const value = sliceOf(token, from, to, offset);
    const [document] = this.#createComposer().compose([
      { type: "document", offset, start: [], value },
    ]);
    const contents = document && this.#fill(document).contents;
    const { items = [], range = [] } = isCollection(contents) ? contents : {};
    return {
      items: items.slice(token.type === "flow-collection" && from > 0 ? 1 : 0),
      range,
      // A slice has no closing bracket. Only the outermost collection gets this message.
      errors: document?.errors.filter(({ message }) => !/^Flow \w+ must end/.test(message)) ?? [],
    };
  }

  /**
   * Replaces the items with a token that ends where they did. The composer reports that token as
   * unexpected, which puts the errors of the items in their place among the others.
   */
  #empty(token: Collection, slices: readonly Slice[]): void {
    const offset = slices.at(-1)?.range[2] ?? token.offset;
    const placeholder = { type: "directive-line", offset, indent: 0, source: "" } as const;
    const items = slices.flatMap((slice) => slice.items);
    this.#contentByToken.set(token, { items, tokens: token.items });
    token.items = [{ start: [placeholder] }];
    this.#errorsByPlaceholder.set(
      placeholder,
      slices.flatMap(({ errors }) => errors),
    );
    this.#hasSlices = true;
  }

  #fill(document: Document.Parsed): Document.Parsed {
    if (!this.#hasSlices) return document;
    visit(document, {
      Scalar: (_, node) => {
        const value = node.srcToken && this.#valueByToken.get(node.srcToken);
        if (value === undefined) return;
        // A tag such as `!!binary` has converted the spaces, so the value stays text instead.
        if (typeof node.value !== "string") delete node.tag;
        node.value = value;
        node.source = value;
      },
      Collection: (_, node) => {
        const { srcToken } = node;
        const content = srcToken && this.#contentByToken.get(srcToken);
        if (srcToken === undefined || content === undefined) return undefined;
        node.items = content.items;
        Object.assign(srcToken, { items: content.tokens });
        return visit.SKIP;
      },
    });
    return document;
  }

  /** The composer creates only the errors that may be reported, because each costs a stack trace. */
  #createComposer(): Composer {
    const composer = new Composer({
      schema: "failsafe",
      merge: false,
      resolveKnownTags: false,
      // Duplicate keys are found while converting, where `1` and `"1"` are the same key.
      uniqueKeys: false,
      keepSourceTokens: true,
      logLevel: "silent",
      ...this.#options,
    });
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- private members have no declared type
    const internals = composer as unknown as ComposerInternals;
    const { onError } = internals;
    internals.onError = (source, code, message, isWarning = false) => {
      if (isWarning || isTolerated(code, message) || internals.errors.length >= ERRORS_MAX) return;
      const errors = typeof source === "object" ? this.#errorsByPlaceholder.get(source) : undefined;
      if (errors === undefined) onError(source, code, message);
      else internals.errors.push(...errors.slice(0, ERRORS_MAX));
    };
    return composer;
  }
}

/** Some items of a collection. Those before them end at `offset`. */
function sliceOf(token: Collection, from: number, to: number, offset: number): Collection {
  if (token.type === "block-map") return { ...token, offset, items: token.items.slice(from, to) };
  if (token.type === "block-seq") return { ...token, offset, items: token.items.slice(from, to) };
  // Commas are checked differently in the first and last item, so placeholders take those places.
  const key = { type: "scalar", offset, indent: 0, source: "" } as const;
  const items = [
    ...(from > 0 ? [{ start: [], key, sep: [] }] : []),
    ...token.items.slice(from, to),
    ...(to < token.items.length ? [{ start: [] }] : []),
  ];
  return { ...token, items, end: [] };
}
