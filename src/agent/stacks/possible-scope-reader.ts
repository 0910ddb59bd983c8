import { posix } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { StackConfig } from "../../core/config/agent-config.ts";
import {
  entriesInFootprint,
  type Footprint,
  TreeChanges,
} from "../../core/manifests/files/footprint.ts";
import {
  folderOf,
  isWithin,
  normalizeFolder,
  SourceTree,
  type TreeEntry,
} from "../../core/manifests/files/source-tree.ts";
import { parseShortYaml } from "../../core/manifests/yaml/parser.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import { isJsonObject, textsAt } from "../../core/model/object/json.ts";
import {
  namesIn,
  namespacesIn,
  type PossibleScope,
  wordsOf,
} from "../../core/plan/stacks/possible-scope.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import { TimeSlices } from "../runtime/turns.ts";
import { decodeEditableText } from "../source/editable-text.ts";

/** The limits of one search. Further files count as unread. */
const FILES_MAX = 2_000;
const BYTES_MAX = 16 * 1024 * 1024;

/** Files whose words may be paths of further files. */
const BUILD_FILE = /(?:^|\/)(?:kustomization(?:\.ya?ml)?|Chart\.yaml)$/i;

/** A file in a declaration's JSON, without the `$values` with which Argo CD refers to a source. */
const VALUES_FILE = /(?<="|"\$[\w-]{1,63}\/)[\w./@+-]{1,255}\.(?:ya?ml|json)(?=")/g;

const KUSTOMIZATION_FILE = /(?:^|\/)kustomization(?:\.ya?ml)?$/i;
const PROGRAM_FILE = /(?:^|\/)Chart\.yaml$|\.(?:jsonnet|libsonnet|cue)$/;
/** The keys of a kustomization with which it may invent or change names. */
const RENAMING_KEY =
  /^name(?:Prefix|Suffix)$|generators?$|^(?:transformers|replacements|helm\w+)$/i;
/** A name with a variable or template, or an object that declares another application. */
const UNKNOWN_NAME =
  /\bname["']?:[^\n]{0,253}(?:\$\{|\{\{)|helm\.toolkit\.fluxcd\.io\/|kustomize\.toolkit\.fluxcd\.io\/v|fluxcd\.controlplane\.io\/v|argoproj\.io\/v|lockstep\.dev\/v\d/;

/** Where to search for the namespaces and names that a broken stack mentions (its `PossibleScope`). */
export interface SearchInput {
  readonly commit: string;
  /** Files and folders, from the repository's root. */
  readonly paths: readonly string[];
  /** With `isLoose`, keys may be misspelled, so every word of `text` may be a namespace or path. */
  readonly declarations: readonly {
    readonly name: string;
    readonly file: string;
    readonly text: string;
    readonly isLoose: boolean;
  }[];
  readonly namespaces: readonly string[];
  readonly hasUnknownNames: boolean;
  readonly isDamaged: boolean;
  /**
   * Whether the files are in another repository or ref than the parent's. No single commit can move
   * an object there, so after a failure they only count as unread.
   */
  readonly isOtherRepository: boolean;
  /** For a parent: what needs no search, because it is as in this valid commit, or belongs to a child. */
  readonly known?:
    | {
        readonly commit: string;
        readonly footprint: Footprint;
        readonly childPaths: readonly string[];
      }
    | undefined;
}

interface Search {
  readonly input: SearchInput;
  readonly found: Promise<PossibleScope>;
  possibleScope?: PossibleScope | undefined;
}

/**
 * Finds the namespaces and names that a broken stack's files mention (its `PossibleScope`), so that
 * other stacks do not prune an object that may be moving to it. The stacks of a process share the
 * results.
 */
export class PossibleScopeReader {
  readonly #searches = new WeakMap<StackConfig, Search>();

  /** `undefined` until `read` has succeeded with this input. */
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
  given: SearchInput,
  openSource: () => SourcePort,
): Promise<PossibleScope> {
  const input = await narrowToChanges(given, openSource);
  const { declarations, isDamaged, isOtherRepository } = input;
  const { texts, paths, hasUnknownNames, isUnread } = await readFiles(input, openSource).catch(
    (error: unknown): Files => {
      if (!(error instanceof SourceError && isOtherRepository)) throw error;
      return { texts: new Map(), paths: [], hasUnknownNames: true, isUnread: true };
    },
  );
  const declared = declarations.map(({ text }) => text);
  const words = new Set([...declared, ...texts.keys(), ...texts.values()].flatMap(wordsOf));
  const namespaces = new Set([
    ...input.namespaces,
    ...declarations.flatMap(({ text, isLoose }) => (isLoose ? wordsOf(text) : namespacesIn(text))),
    // In a chart, this is how to say the stack's own namespace.
    ...[...texts.values()].flatMap((text) =>
      namespacesIn(text.replaceAll(/\{\{[^\n}]{0,80}(?:\.Release\.Namespace|\.namespace")/g, "")),
    ),
  ]);
  // A namespace that is all variable has its value somewhere in the settings or files.
  if (namespaces.delete("*")) for (const word of words) namespaces.add(word);
  const names = new Set([...declared, ...texts.values()].flatMap(namesIn));
  // A parent's folders may contain those of its children.
  const searched = input.known === undefined || isUnread ? paths : [...texts.keys()];
  return { namespaces, words, names, paths: searched, hasUnknownNames, isDamaged, isUnread };
}

/** Replaces a parent's folders with the files in them that have changed since its last valid commit. */
async function narrowToChanges(
  input: SearchInput,
  openSource: () => SourcePort,
): Promise<SearchInput> {
  const { commit, declarations, known, paths } = input;
  if (known === undefined || commit === "") return input;
  const source = openSource();
  const tree = await source.readRepositoryTree(commit);
  const changes = new TreeChanges(await source.readRepositoryTree(known.commit), tree);
  const own = entriesInFootprint([...paths, ...known.footprint], tree).filter(
    ({ path }) => !belongsToChild(path, input),
  );
  const changed = own.filter(({ path }) => changes.touches([path]));
  const narrowed = { ...input, paths: changed.map(({ path }) => path) };
  if (!own.some(({ path }) => BUILD_FILE.test(path))) return narrowed;
  // A build may turn any word of a changed file into a namespace, or into the path of a new child.
  const texts = [];
  for (const { oid, path } of changed.filter(({ kind }) => kind === "file").slice(0, FILES_MAX)) {
    const text = new TextDecoder().decode(await source.readBytes(oid));
    texts.push({ name: "", file: path, text, isLoose: true });
  }
  return { ...narrowed, declarations: [...declarations, ...texts], hasUnknownNames: true };
}

function belongsToChild(path: string, { known }: SearchInput): boolean {
  return known?.childPaths.some((each) => isWithin(path, each)) === true;
}

interface Files extends Pick<PossibleScope, "hasUnknownNames" | "isUnread" | "paths"> {
  /** By path. */
  readonly texts: ReadonlyMap<string, string>;
}

/** Reads the files that the input names, and the files that those refer to. */
async function readFiles(input: SearchInput, openSource: () => SourcePort): Promise<Files> {
  const { commit, paths, declarations } = input;
  if (commit === "") throw new SourceError("unreachable", "no commit has been fetched");
  const source = openSource();
  const entries = await source.readRepositoryTree(commit);
  const links = new Map<string, string>();
  for (const { kind, oid, path } of entries) {
    if (kind === "symlink") links.set(path, decodeEditableText(await source.readBytes(oid)));
  }
  const tree = new SourceTree(entries, (link) => links.get(link));
  const pending = new Set([
    ...paths,
    ...declarations.flatMap(({ file, text, isLoose }) =>
      isLoose
        ? pathsIn(text, [".", folderOf(file)])
        : pathsIn(text.match(VALUES_FILE)?.join(" ") ?? "", [".", ...paths]),
    ),
  ]);
  const texts = new Map<string, string>();
  let byteCount = 0;
  let isUnread = false;
  for (const path of pending) {
    const found = entriesAt(tree, path);
    isUnread ||= hidesFiles(path, found);
    for (const entry of found.filter((each) => !belongsToChild(each.path, input))) {
      if (entry.kind === "symlink") pending.add(entry.path);
      if (entry.kind !== "file" || texts.has(entry.path)) continue;
      const bytes = await source.readBytes(entry.oid);
      byteCount += bytes.length;
      if (texts.size === FILES_MAX || byteCount > BYTES_MAX) {
        return { texts, paths: ["."], hasUnknownNames: true, isUnread: true };
      }
      const text = new TextDecoder().decode(bytes);
      texts.set(entry.path, text);
      for (const each of referencesOf(entry.path, text)) pending.add(each);
    }
  }
  const hasUnknownNames = isUnread || (await hidesNames(input, texts, tree));
  return { texts, paths: [...pending], hasUnknownNames, isUnread };
}

/** Whether a render of these files may yield a name that none of them spells out. */
async function hidesNames(
  { hasUnknownNames, paths }: SearchInput,
  texts: Files["texts"],
  tree: SourceTree,
): Promise<boolean> {
  function isMissing(path: string): boolean {
    return entriesAt(tree, normalizeFolder(path)).length === 0;
  }
  if (hasUnknownNames || texts.size === 0 || paths.some(isMissing)) return true;
  const slices = new TimeSlices();
  for (const [file, text] of texts) {
    await slices.nextIfOver();
    if (PROGRAM_FILE.test(file) || UNKNOWN_NAME.test(text)) return true;
    const resources = KUSTOMIZATION_FILE.test(file) ? listPlainResources(text) : [];
    if (resources?.some((each) => isMissing(posix.join(folderOf(file), each))) ?? true) return true;
  }
  return false;
}

/** What a kustomization includes. `undefined` if it does not parse, or may invent or change names. */
function listPlainResources(text: string): readonly string[] | undefined {
  const [document] = parseShortYaml(text, 1);
  const value = document?.problems.length === 0 ? document.value : undefined;
  if (!isJsonObject(value) || Object.keys(value).some((key) => RENAMING_KEY.test(key))) {
    return undefined;
  }
  return ["resources", "bases", "components"].flatMap((key) => textsAt(value, key));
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
