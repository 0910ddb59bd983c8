import { parseSourceText, type SourceText } from "../../core/drift/adopt/built/source-edit.ts";
import { CIPHERTEXT } from "../../core/manifests/files/ciphertext.ts";
import { entriesInFootprint } from "../../core/manifests/files/footprint.ts";
import type { SelectedFile } from "../../core/manifests/files/selection.ts";
import type { TreeEntry } from "../../core/manifests/files/source-tree.ts";
import type { ParsedManifest } from "../../core/manifests/manifest.ts";
import type { HelmSettings } from "../../core/manifests/render/settings.ts";
import { SourceError, tolerate } from "../../core/model/base/errors.ts";
import { offload } from "../../workers/pool.ts";
import type { CheckOutOptions } from "../source/checkout.ts";
import { decodeEditableText } from "../source/editable-text.ts";
import { type RenderOutputs, renderFiles } from "../source/render/outputs.ts";
import { parseRendered } from "../source/render/parsing.ts";
import type { RenderSource } from "../source/render/selection-options.ts";
import { openSourceCache } from "../source/render/source-cache.ts";
import { draftSource, type EntriesByPath, indexByPath } from "./draft-source.ts";

interface FileText {
  readonly path: string;
  readonly text: string;
}

/** A commit with edits in memory, which can be rendered like the commit itself. */
export class DraftCommit {
  readonly entries: EntriesByPath;
  readonly #source: RenderSource;
  #options: CheckOutOptions;
  readonly #editedFiles = new Map<string, string>();
  readonly #openedFiles = new Map<string, SourceText | undefined>();
  #hadTransientError = false;

  constructor(source: RenderSource, entries: readonly TreeEntry[], options: CheckOutOptions) {
    this.#source = source;
    this.entries = indexByPath(entries);
    this.#options = options;
  }

  get editedFiles(): ReadonlyMap<string, string> {
    return this.#editedFiles;
  }

  /** Whether a render failed with a transient error. */
  get hadTransientError(): boolean {
    return this.#hadTransientError;
  }

  /** Opens a file for editing, unless it is too large or not a regular, unencrypted YAML file. */
  async open(path: string): Promise<SourceText | undefined> {
    const entry = this.entries.get(path);
    if (entry?.kind === "file" && !this.#openedFiles.has(path)) {
      const text = await readEditable(this.#source, entry.oid);
      this.#openedFiles.set(path, await offload(text?.length ?? 0, parseSourceText, path, text));
    }
    return this.#openedFiles.get(path);
  }

  /** The text of any regular, unencrypted file, with the accepted edits. */
  async readText(path: string): Promise<string | undefined> {
    const entry = this.entries.get(path);
    if (entry?.kind !== "file") return undefined;
    const text = this.#editedFiles.get(path) ?? (await readEditable(this.#source, entry.oid));
    return text === undefined || CIPHERTEXT.test(text) ? undefined : text;
  }

  /** Those of the words that are in no file that the builds read. */
  async findAbsentWords(
    builds: readonly SelectedFile[],
    words: readonly string[],
  ): Promise<readonly string[]> {
    const { accessedPaths } = await this.renderUnparsed(builds);
    let absent = words;
    for (const { path } of entriesInFootprint(accessedPaths, [...this.entries.values()])) {
      const text = (await this.readText(path)) ?? "";
      absent = absent.filter((word) => !text.includes(word));
    }
    return absent;
  }

  async acceptEdit({ path, text }: FileText): Promise<void> {
    this.#editedFiles.set(path, text);
    this.#openedFiles.set(path, await offload(text.length, parseSourceText, path, text));
  }

  /** Renders with other Helm settings from now on. */
  acceptHelmSettings(helm: HelmSettings): void {
    this.#options = { ...this.#options, helm };
  }

  get helm(): HelmSettings {
    return this.#options.helm;
  }

  /**
   * Renders and parses the builds, with `trialEdit` and `settings` applied to this render only.
   * Returns `undefined` if a build, the variables or the parsed output has an error.
   */
  async render(
    builds: readonly SelectedFile[],
    trialEdit?: FileText,
    settings?: Partial<CheckOutOptions>,
  ): Promise<readonly ParsedManifest[] | undefined> {
    return this.parse(await this.renderUnparsed(builds, trialEdit, settings), settings);
  }

  async parse(
    { files, problems }: RenderOutputs,
    settings?: Partial<CheckOutOptions>,
  ): Promise<readonly ParsedManifest[] | undefined> {
    const { variables } = { ...this.#options, ...settings };
    if (problems.length > 0 || variables?.ok === false) return undefined;
    const cache = openSourceCache();
    const parsedFiles = await Promise.all(
      files.map(async (file) => parseRendered(file, cache, variables?.value, this.#options)),
    );
    return parsedFiles.every((each) => each.ok)
      ? parsedFiles.flatMap(({ value }) => value.manifests)
      : undefined;
  }

  async renderUnparsed(
    builds: readonly SelectedFile[],
    trialEdit?: FileText,
    settings?: Partial<CheckOutOptions>,
  ): Promise<RenderOutputs> {
    const texts = new Map(this.#editedFiles);
    if (trialEdit !== undefined) texts.set(trialEdit.path, trialEdit.text);
    const entries = new Map(this.entries);
    const blobs = new Map<string, string>();
    for (const [path, text] of texts) {
      const oid = `draft:${path}`;
      entries.set(path, { path, kind: "file", oid });
      blobs.set(oid, text);
    }
    // A plain manifest is read through its `entry`, not the tree, so replace the entry too.
    const files = builds.map((each) => {
      const entry = texts.has(each.path) ? entries.get(each.path) : undefined;
      return entry === undefined ? each : { ...each, entry };
    });
    const outputs = await renderFiles("draft", files, {
      ...this.#options,
      ...settings,
      // Use a separate cache: draft blob ids are not content hashes, and trial renders must not
      // evict the stack's cached renders.
      cache: openSourceCache(),
      source: draftSource(this.#source, entries, blobs),
    });
    this.#hadTransientError ||= outputs.retryAtMs !== undefined;
    return outputs;
  }
}

/** Reads a blob as text. Returns `undefined` unless it is UTF-8 and at most 4 MiB. */
export async function readEditable(source: RenderSource, oid: string): Promise<string | undefined> {
  return source
    .readBytes(oid)
    .then(decodeEditableText)
    .catch(tolerate(SourceError, "too-large", "unsupported"));
}
