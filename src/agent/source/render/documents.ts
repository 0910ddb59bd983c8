import { createHash } from "node:crypto";
import type { Variables } from "../../../core/manifests/inputs/variables/substitution.ts";
import type { ParsedFile, ParsedManifest, SourceFile } from "../../../core/manifests/manifest.ts";
import { OBJECTS_MAX } from "../../../core/manifests/parsing/assembly.ts";
import { WeakValues } from "../../../core/model/base/collections.ts";
import { parseFileAsync } from "../../../workers/parsing.ts";
import { INLINE_LENGTH_MAX } from "../../../workers/pool.ts";
import { takeTurn } from "../../runtime/turns.ts";

const SEPARATOR = "\n---\n";
const CONTENT_LINE = /^(?!---$)[ \t]*[^\s#]/m;

/** One document of a build's output that has neither errors nor warnings. */
export interface ParsedDocument {
  readonly variables: Variables | undefined;
  readonly profile: SourceFile["profile"];
  /** Their lines count from the start of the document. */
  readonly manifests: readonly ParsedManifest[];
  readonly lineCount: number;
}

export interface ParsedText {
  readonly result: ParsedFile;
  /** They stay cached for as long as this list is kept. */
  readonly documents: readonly ParsedDocument[];
}

/** Parses the output of builds, and knows each document by its digest, so that it is parsed once. */
export class DocumentCache {
  /** The length of all text that was parsed. */
  parsedLength = 0;
  readonly #byDigest = new WeakValues<ParsedDocument>();
  #lengthSinceYield = 0;

  async parse(file: SourceFile, variables: Variables | undefined): Promise<ParsedText> {
    const documents: ParsedDocument[] = [];
    const manifests: ParsedManifest[] = [];
    let linesBefore = 0;
    for (const text of splitDocuments(file.text)) {
      const document = await this.#parseDocument({ ...file, text }, variables);
      if (document === undefined || manifests.length > OBJECTS_MAX) {
        // Messages count lines from the start of the file, and some depend on the other documents.
        this.parsedLength += file.text.length;
        return { result: await parseFileAsync(file, variables), documents };
      }
      documents.push(document);
      for (const each of document.manifests) manifests.push(movedDown(each, linesBefore));
      linesBefore += document.lineCount;
    }
    const skippedInputs = manifests.length === 0 ? [{ where: file.path, fault: null }] : [];
    return { result: { ok: true, value: { manifests, warnings: [], skippedInputs } }, documents };
  }

  async #parseDocument(
    file: SourceFile,
    variables: Variables | undefined,
  ): Promise<ParsedDocument | undefined> {
    const { path, text, profile, allowsRepeatedKeys, declaresFluxChildren } = file;
    await this.#yieldAfter(text.length);
    const hash = createHash("sha256").update(
      JSON.stringify([path, allowsRepeatedKeys, declaresFluxChildren]),
    );
    const digest = hash.update(text).digest("base64");
    const known = this.#byDigest.get(digest);
    if (known !== undefined && known.variables === variables && known.profile === profile) {
      return known;
    }
    this.parsedLength += text.length;
    const parsed = await parseFileAsync(file, variables);
    if (!parsed.ok) return undefined;
    const { manifests, warnings, skippedInputs } = parsed.value;
    const isUnderstood =
      manifests.length > 0 ? skippedInputs.length === 0 : !CONTENT_LINE.test(text);
    if (!isUnderstood || warnings.length > 0 || skippedInputs.some(({ fault }) => fault)) {
      return undefined;
    }
    const document = { variables, profile, manifests, lineCount: countLines(text) };
    this.#byDigest.set(digest, document);
    return document;
  }

  async #yieldAfter(length: number): Promise<void> {
    this.#lengthSinceYield += length;
    if (this.#lengthSinceYield <= INLINE_LENGTH_MAX) return;
    this.#lengthSinceYield = 0;
    await takeTurn();
  }
}

/** In YAML, a line of `---` ends a document even inside a string. Each part keeps the line that starts it. */
function* splitDocuments(text: string): Generator<string> {
  for (let start = 0; start < text.length;) {
    const end = text.indexOf(SEPARATOR, start) + 1 || text.length;
    yield text.slice(start, end);
    start = end;
  }
}

function countLines(text: string): number {
  let count = 0;
  for (let at = text.indexOf("\n"); at >= 0; at = text.indexOf("\n", at + 1)) count += 1;
  return count;
}

function movedDown(manifest: ParsedManifest, lineCount: number): ParsedManifest {
  const { location } = manifest;
  return lineCount === 0
    ? manifest
    : { ...manifest, location: { ...location, line: location.line + lineCount } };
}
