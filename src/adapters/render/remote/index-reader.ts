import { SHORT_LEXEMES_MAX } from "../../../core/manifests/yaml/document.ts";
import { parseSyntaxTrees } from "../../../core/manifests/yaml/syntax-trees.ts";
import {
  isJsonObject,
  type Json,
  listAt,
  parseJson,
  textAt,
} from "../../../core/model/object/json.ts";
import { offload } from "../../../workers/pool.ts";
import { type Download, downloadError } from "./downloader.ts";
import { FlowIndexScanner, type Scanner, YamlIndexScanner } from "./index-scanners.ts";

/** The most text that is parsed at once. YAML takes about 50 times its size in memory. */
const PARSED_MIB_MAX = 1;
const PARSED_LENGTH_MAX = PARSED_MIB_MAX * 2 ** 20;
const VERSIONS_MAX = 100_000;
/** Captures the first character that is no space, comment, directive or document marker. */
const FIRST_CHARACTER = /^[ \t]*(?:--- +)?([^\s#%-])/m;
const INVALID = "the response is not valid YAML or JSON";

export interface IndexEntry {
  readonly version: string;
  readonly link: string;
  readonly digest: string;
  /** When the version was published, if the index says so. */
  readonly created?: string | undefined;
}

/**
 * Reads one chart's entries from a repository's `index.yaml` while it is downloaded. A public index
 * can have a hundred megabytes, so the rest is neither parsed nor kept.
 */
export class IndexReader {
  readonly #name: string;
  readonly #download: Download;
  readonly #decoder = new TextDecoder();
  readonly #entries: IndexEntry[] = [];
  #scanner: Scanner | undefined;
  /** The start of the index, for a layout that the scanner does not recognise. */
  #head = "";
  /** Set if an entry is not valid on its own, for example because it has an alias. */
  #hasInvalidEntry = false;

  constructor(name: string, download: Download) {
    this.#name = name;
    this.#download = download;
  }

  /** @throws {RenderError} */
  write(chunk: Buffer): void {
    const text = this.#decoder.decode(chunk, { stream: true });
    const hasRoom = this.#head.length <= PARSED_LENGTH_MAX;
    if (hasRoom) this.#head += text;
    if (this.#scanner !== undefined) this.#scanner.write(text);
    else if (hasRoom) this.#startScanner();
    if ((this.#scanner?.pendingLength ?? 0) > PARSED_LENGTH_MAX) {
      throw this.#error(`it has a line or an entry of more than ${PARSED_MIB_MAX} MiB`);
    }
  }

  /** @throws {RenderError} */
  async end(): Promise<readonly IndexEntry[]> {
    if (this.#scanner?.end() === "scanned" && !this.#hasInvalidEntry) return this.#entries;
    if (this.#head.length > PARSED_LENGTH_MAX) {
      const incomplete = `it has more than ${PARSED_MIB_MAX} MiB, but no complete list of entries; use the layout of helm repo index`;
      throw this.#error(this.#hasInvalidEntry ? INVALID : incomplete);
    }
    const index = await offload(this.#head.length, parseIndex, this.#head);
    if (index === undefined) throw this.#error(INVALID);
    this.#entries.length = 0;
    this.#add(listAt(index, "entries", this.#name));
    return this.#entries;
  }

  #startScanner(): void {
    const [, first] = FIRST_CHARACTER.exec(this.#head) ?? [];
    if (first === undefined) return;
    this.#scanner =
      first === "{"
        ? new FlowIndexScanner(this.#name, (text) => this.#add([this.#parsePart(text)]))
        : new YamlIndexScanner(this.#name, (text) =>
            this.#add(listAt(this.#parsePart(text), this.#name)),
          );
    this.#scanner.write(this.#head);
  }

  #add(entries: readonly Json[]): void {
    for (const entry of entries) {
      this.#entries.push({
        version: textAt(entry, "version") ?? "",
        link: textAt(entry, "urls", 0) ?? "",
        digest: textAt(entry, "digest")?.replace(/^sha256:/, "") ?? "",
        created: textAt(entry, "created"),
      });
    }
    if (this.#entries.length > VERSIONS_MAX) {
      throw this.#error(`it lists more than ${VERSIONS_MAX} versions of ${this.#name}`);
    }
  }

  #parsePart(text: string): Json {
    const value = this.#hasInvalidEntry ? undefined : parseIndex(text, SHORT_LEXEMES_MAX);
    this.#hasInvalidEntry = value === undefined;
    return value ?? null;
  }

  #error(reason: string): Error {
    return downloadError(this.#download, reason);
  }
}

/** `undefined` if the text is invalid, and `null` if it is no mapping. */
export function parseIndex(text: string, lexemesMax?: number): Json | undefined {
  try {
    const value = parseJson(text) ?? parseYaml(text, lexemesMax);
    return isJsonObject(value) ? value : null;
  } catch {
    return undefined;
  }
}

function parseYaml(text: string, lexemesMax: number | undefined): unknown {
  const [document] = parseSyntaxTrees(text, {}, lexemesMax);
  const [error] = document?.errors ?? [];
  if (error !== undefined) throw error;
  const value: unknown = document?.toJS();
  return value;
}
