import { parseSyntaxTrees } from "../../../core/manifests/yaml/syntax-trees.ts";
import { isJsonObject, type Json, listAt, textAt } from "../../../core/model/object/json.ts";
import { type Download, downloadError } from "./downloader.ts";
import { JsonIndexScanner, type Scanner, YamlIndexScanner } from "./index-scanners.ts";

/** The most text that is parsed at once. YAML takes about 50 times its size in memory. */
const PARSED_MIB_MAX = 1;
const PARSED_LENGTH_MAX = PARSED_MIB_MAX * 2 ** 20;
const VERSIONS_MAX = 100_000;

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

  constructor(name: string, download: Download) {
    this.#name = name;
    this.#download = download;
  }

  /** @throws {RenderError} */
  write(chunk: Buffer): void {
    const text = this.#decoder.decode(chunk, { stream: true });
    if (this.#head.length <= PARSED_LENGTH_MAX) this.#head += text;
    if (this.#scanner === undefined) this.#startScanner();
    else this.#scanner.write(text);
    if ((this.#scanner?.pendingLength ?? 0) > PARSED_LENGTH_MAX) {
      throw this.#error(`it has a line or an entry of more than ${PARSED_MIB_MAX} MiB`);
    }
  }

  /** @throws {RenderError} */
  end(): readonly IndexEntry[] {
    if (this.#scanner?.end() === "scanned") return this.#entries;
    if (this.#head.length > PARSED_LENGTH_MAX) {
      throw this.#error(
        `it has more than ${PARSED_MIB_MAX} MiB, but no complete list of entries in JSON or block-style YAML`,
      );
    }
    this.#entries.length = 0;
    this.#add(listAt(this.#parse(this.#head, parseYaml), "entries", this.#name));
    return this.#entries;
  }

  #startScanner(): void {
    const [first] = /\S/.exec(this.#head) ?? [];
    if (first === undefined) return;
    this.#scanner =
      first === "{"
        ? new JsonIndexScanner(this.#name, (text) => this.#add([this.#parse(text, JSON.parse)]))
        : new YamlIndexScanner(this.#name, (text) =>
            this.#add(listAt(this.#parse(text, parseYaml), this.#name)),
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

  #parse(text: string, parse: (text: string) => unknown): Json {
    try {
      const value = parse(text);
      return isJsonObject(value) ? value : null;
    } catch {
      throw this.#error("the response is not valid YAML or JSON");
    }
  }

  #error(reason: string): Error {
    return downloadError(this.#download, reason);
  }
}

function parseYaml(text: string): unknown {
  const [document] = parseSyntaxTrees(text);
  const [error] = document?.errors ?? [];
  if (error !== undefined) throw error;
  return document?.toJS();
}
