// The `yaml` package composes a document in one call, which takes seconds for the largest. So the
// items of a large collection are composed first, a slice at a time. The collection is then
// composed empty, and filled with them.

import { Composer, type CST, type Document, isCollection, visit, type YAMLError } from "yaml";
import { isTolerated } from "./dialect.ts";
import type { Steps } from "./steps.ts";

/** The most syntax errors reported for one document. Later ones often follow from the first. */
export const ERRORS_MAX = 20;
/** A slice ends with the item that takes it beyond this number of tokens. */
const SLICE_TOKENS = 4096;

type Collection = CST.BlockMap | CST.BlockSequence | CST.FlowCollection;

/** Private members of the package's composer. Its version is pinned, and tests cover each use. */
interface ComposerInternals {
  readonly errors: readonly YAMLError[];
  onError: (source: unknown, code: string, message: string, isWarning?: boolean) => void;
}

/** A composer that creates only the errors that may be reported, because each costs a stack trace. */
export function createComposer(): Composer {
  const composer = new Composer({
    schema: "failsafe",
    merge: false,
    resolveKnownTags: false,
    // Duplicate keys are found while converting, where `1` and `"1"` are the same key.
    uniqueKeys: false,
    keepSourceTokens: true,
    logLevel: "silent",
  });
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- private members have no declared type
  const internals = composer as unknown as ComposerInternals;
  const { onError } = internals;
  internals.onError = (source, code, message, isWarning = false) => {
    if (isWarning || isTolerated(code, message) || internals.errors.length >= ERRORS_MAX) return;
    onError(source, code, message);
  };
  return composer;
}

/** The large collections of one document, composed ahead of it. */
export class ComposedSlices {
  readonly #itemsByToken = new Map<CST.Token | undefined, unknown[]>();
  readonly #errors: YAMLError[] = [];
  #depth = 0;

  /** The deepest level of a token. The document itself is level 0. */
  get depth(): number {
    return this.#depth;
  }

  /**
   * Composes and empties the large collections in a token, innermost first.
   *
   * @returns The number of tokens that are left in it.
   */
  *extract(token: CST.Token | null | undefined, depth: number): Steps<number> {
    if (token === null || token === undefined) return 0;
    this.#depth = Math.max(this.#depth, depth);
    if (!("items" in token)) return 1;
    let tokenCount = 1;
    let from = 0;
    let { offset } = token;
    const composed: unknown[] = [];
    for (const [index, { start, key, sep, value }] of token.items.entries()) {
      tokenCount += start.length + (sep?.length ?? 0);
      tokenCount += (yield* this.extract(key, depth + 1)) + (yield* this.extract(value, depth + 1));
      const isLast = index === token.items.length - 1;
      if (tokenCount < SLICE_TOKENS && !(isLast && from > 0)) continue;
      const { items, range } = this.#compose(sliceOf(token, from, index + 1, offset));
      const hasPlaceholder = token.type === "flow-collection" && from > 0;
      composed.push(...items.slice(hasPlaceholder ? 1 : 0));
      offset = range[isLast ? 2 : 1] ?? offset;
      from = index + 1;
      tokenCount = 1;
      yield;
    }
    if (from === 0) return tokenCount;
    // An empty item makes the collection end where it did. Errors after it are reported there.
    token.items = [{ start: [{ type: "space", offset, indent: 0, source: "" }] }];
    this.#itemsByToken.set(token, composed);
    return 1;
  }

  /** Puts the items and their errors back into the composed document. */
  restore(document: Document.Parsed): void {
    this.#fill(document);
    if (this.#errors.length === 0) return;
    document.errors = [...this.#errors, ...document.errors].toSorted((a, b) => a.pos[0] - b.pos[0]);
  }

  #compose(value: Collection): { readonly items: readonly unknown[]; readonly range: number[] } {
    const [document] = createComposer().compose([
      { type: "document", offset: 0, start: [], value },
    ]);
    if (document === undefined) return { items: [], range: [] };
    this.#fill(document);
    // A slice has no closing bracket. Only the outermost collection gets this message.
    this.#errors.push(
      ...document.errors.filter(({ message }) => !/^Flow \w+ must end/.test(message)),
    );
    const { contents } = document;
    return isCollection(contents) ? contents : { items: [], range: [] };
  }

  #fill(document: Document.Parsed): void {
    if (this.#itemsByToken.size === 0) return;
    visit(document, {
      Collection: (_, node) => {
        const items = this.#itemsByToken.get(node.srcToken);
        if (items === undefined) return undefined;
        node.items = items;
        return visit.SKIP;
      },
    });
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
