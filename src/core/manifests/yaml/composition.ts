import { Composer, CST, type Document, isScalar, type YAMLError } from "yaml";
import { isTolerated } from "./dialect.ts";
import { forEachNode } from "./document.ts";
import { rereadScalar } from "./line-breaks.ts";
import type { YamlDialect } from "./scalars.ts";

/** The most syntax errors reported for one document. Later ones often follow from the first. */
export const ERRORS_MAX = 20;

/** Private members of the package's composer. Its version is pinned, and tests cover each use. */
interface ComposerInternals {
  readonly errors: YAMLError[];
  onError: (source: number | object, code: string, message: string, isWarning?: boolean) => void;
}

/**
 * A composer of the `yaml` package that reads line breaks as the dialect does. It creates only the errors
 * that may be reported, because each costs a stack trace.
 */
export class DialectComposer {
  readonly #text: string;
  readonly #dialect: YamlDialect;
  readonly #composer: Composer;
  /** The stray tokens since the last document or directive. */
  #strayCount = 0;

  /** @param text The text whose tokens it gets. */
  constructor(
    text: string,
    dialect: YamlDialect,
    options: ConstructorParameters<typeof Composer>[0] = {},
  ) {
    this.#text = text;
    this.#dialect = dialect;
    this.#composer = new Composer({
      schema: "failsafe",
      merge: false,
      resolveKnownTags: false,
      // Duplicate keys are found while converting, where `1` and `"1"` are the same key.
      uniqueKeys: false,
      keepSourceTokens: true,
      logLevel: "silent",
      ...options,
    });
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- private members have no declared type
    const internals = this.#composer as unknown as ComposerInternals;
    const { onError } = internals;
    internals.onError = (source, code, message, isWarning = false) => {
      if (isWarning || isTolerated(code, message) || internals.errors.length >= ERRORS_MAX) return;
      onError(source, code, message);
    };
  }

  /** The errors that belong to no document. */
  get errors(): readonly YAMLError[] {
    return this.#composer.streamInfo().errors;
  }

  /** Takes the next top-level token, or `undefined` at the end, and returns any finished document. */
  next(token: CST.Token | undefined): readonly Document.Parsed[] {
    if (token?.type === "document" || token?.type === "directive") this.#strayCount = 0;
    if (token?.type === "error") {
      this.#strayCount += 1;
      if (this.#strayCount > ERRORS_MAX) return [];
    }
    const documents = [
      ...(token === undefined ? this.#composer.end() : this.#composer.next(token)),
    ];
    for (const document of documents) this.#rereadScalars(document);
    return documents;
  }

  #rereadScalars({ contents }: Document.Parsed): void {
    forEachNode(contents, (node) => {
      if (!isScalar(node) || !CST.isScalar(node.srcToken)) return;
      const value = rereadScalar(node.srcToken, this.#text, this.#dialect);
      if (value === undefined) return;
      // A tag such as `!!binary` has converted the spaces, so the value stays text instead.
      if (typeof node.value !== "string") delete node.tag;
      node.value = value;
      node.source = value;
    });
  }
}
