import { posix } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { StackConfig } from "../../core/config/agent-config.ts";
import {
  folderOf,
  normalizeFolder,
  SourceTree,
  type TreeEntry,
} from "../../core/manifests/files/source-tree.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import {
  namespacesIn,
  type PossibleScope,
  wordsOf,
} from "../../core/plan/stacks/possible-scope.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import { decodeEditableText } from "../source/editable-text.ts";

/** The limits of one search. A stack with more files or bytes is assumed to refer to every object. */
const FILES_MAX = 2_000;
const BYTES_MAX = 16 * 1024 * 1024;

/** Files whose words may be paths of further files. */
const BUILD_FILE = /(?:^|\/)(?:kustomization(?:\.ya?ml)?|Chart\.yaml)$/i;

/** Where to search for the namespaces and names that a broken stack mentions (its `PossibleScope`). */
export interface SearchInput {
  readonly commit: string;
  /** Files and folders, from the repository's root. */
  readonly paths: readonly string[];
  /** Keys may be misspelled, so every word of `text` counts as a possible namespace or path. */
  readonly declarations: readonly { readonly file: string; readonly text: string }[];
  readonly namespaces: readonly string[];
  /**
   * Whether the files are in another repository or ref than the parent's. No single commit can move
   * an object there, so a failure to read them is ignored.
   */
  readonly isOtherRepository: boolean;
}

interface Search {
  readonly input: SearchInput;
  readonly found: Promise<PossibleScope | undefined>;
  possibleScope?: PossibleScope | undefined;
}

/**
 * Finds the namespaces and names that a broken stack's files mention (its `PossibleScope`), so that
 * other stacks do not prune an object that may be moving to it. The stacks of a process share the
 * results.
 */
export class PossibleScopeReader {
  readonly #searches = new WeakMap<StackConfig, Search>();

  /** `undefined` until `read` has succeeded with this input, or if the files exceed the limits. */
  get(stack: StackConfig, input: SearchInput): PossibleScope | undefined {
    return this.#searchOf(stack, input)?.possibleScope;
  }

  /** Searches once per input. A `SourceError` is ignored, and the next call tries again. */
  async read(stack: StackConfig, input: SearchInput, openSource: () => SourcePort): Promise<void> {
    const search: Search = this.#searchOf(stack, input) ?? {
      input,
      found: findPossibleScope(input, openSource),
    };
    this.#searches.set(stack, search);
    try {
      search.possibleScope = await search.found;
    } catch (error) {
      if (!(error instanceof SourceError)) throw error;
      if (this.#searches.get(stack) === search) this.#searches.delete(stack);
    }
  }

  #searchOf(stack: StackConfig, input: SearchInput): Search | undefined {
    const search = this.#searches.get(stack);
    return isDeepStrictEqual(search?.input, input) ? search : undefined;
  }
}

/** @throws {SourceError} */
async function findPossibleScope(
  input: SearchInput,
  openSource: () => SourcePort,
): Promise<PossibleScope | undefined> {
  const words = new Set(input.declarations.flatMap(({ text }) => wordsOf(text)));
  const namespaces = new Set([...input.namespaces, ...words]);
  const texts = await readTexts(input, openSource).catch((error: unknown) => {
    if (error instanceof SourceError && input.isOtherRepository) return [];
    throw error;
  });
  if (texts === undefined) return undefined;
  for (const text of texts) {
    for (const word of wordsOf(text)) words.add(word);
    for (const namespace of namespacesIn(text)) namespaces.add(namespace);
  }
  return { namespaces, words };
}

/**
 * Reads the files that the input names, and the files that those refer to.
 * @returns `undefined` if they exceed `FILES_MAX` or `BYTES_MAX`, or some are in a submodule.
 */
async function readTexts(
  { commit, paths, declarations, isOtherRepository }: SearchInput,
  openSource: () => SourcePort,
): Promise<readonly string[] | undefined> {
  if (commit === "") throw new SourceError("unreachable", "no commit has been fetched");
  const source = openSource();
  const entries = await source.readRepositoryTree(commit);
  const links = new Map<string, string>();
  for (const { kind, oid, path } of entries) {
    if (kind === "symlink") links.set(path, decodeEditableText(await source.readBytes(oid)));
  }
  const tree = new SourceTree(entries, (link) => links.get(link));
  const files = new Set<TreeEntry>();
  const pending = new Set([
    ...paths,
    ...declarations.flatMap(({ file, text }) => pathsIn(text, [".", folderOf(file)])),
  ]);
  const texts: string[] = [];
  let byteCount = 0;
  for (const path of pending) {
    const found = entriesAt(tree, path);
    if (hidesFiles(path, found) && !isOtherRepository) return undefined;
    for (const entry of found) {
      if (entry.kind === "symlink") pending.add(entry.path);
      if (entry.kind !== "file" || files.has(entry)) continue;
      const bytes = await source.readBytes(entry.oid);
      byteCount += bytes.length;
      if (files.add(entry).size > FILES_MAX || byteCount > BYTES_MAX) return undefined;
      const text = new TextDecoder().decode(bytes);
      texts.push(text);
      for (const each of referencesOf(entry.path, text)) pending.add(each);
    }
  }
  return texts;
}

/** The root does not count, or a submodule that nothing uses would hold every prune. */
function hidesFiles(path: string, entries: readonly TreeEntry[]): boolean {
  return normalizeFolder(path) !== "." && entries.some(({ kind }) => kind === "submodule");
}

function entriesAt(tree: SourceTree, path: string): readonly TreeEntry[] {
  const found = tree.resolve(path);
  if (found.kind === "folder") return tree.list(found.path);
  return "entry" in found ? [found.entry] : [];
}

function referencesOf(file: string, text: string): readonly string[] {
  if (/lockstep\.dev\/v\d/.test(text)) return pathsIn(text, [".", folderOf(file)]);
  if (BUILD_FILE.test(file)) return pathsIn(text.replaceAll("file://", ""), [folderOf(file)]);
  const isFluxOrArgo = /kustomize\.toolkit\.fluxcd\.io\/v\d|argoproj\.io\/v\d/.test(text);
  // `(?! )` skips the lookbehind at each space, which would take quadratic time.
  const paths = isFluxOrArgo ? text.match(/(?! )(?<=\bpath: +["']?)\.?\/?\w[^\s"'*]*/g) : [];
  return pathsIn(paths?.join(" ") ?? "", ["."]);
}

/**
 * Treats every word of a text as a path relative to each of the folders. Most of these paths do not exist.
 */
function pathsIn(text: string, folders: readonly string[]): readonly string[] {
  const candidates = [...new Set(text.match(/[\w./@+-]+/g))];
  return folders.flatMap((folder) =>
    candidates.map((each) => normalizeFolder(posix.join(folder, each))),
  );
}
