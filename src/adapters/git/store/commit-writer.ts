import { writeBlob, writeObject } from "isomorphic-git";
import { SourceError } from "../../../core/model/base/errors.ts";
import { groupBy } from "../../../core/model/base/group-by.ts";
import type { FileChange } from "../../../ports/proposal-branch-port.ts";
import { atomicFs } from "./atomic-fs.ts";
import { parseGitCommit } from "./commit-format.ts";
import { isTree, parseGitTree, renderGitTree, type StoredEntry, TREE_MODE } from "./git-tree.ts";
import { DamagedStoreError, type ObjectStore } from "./object-store.ts";

const FILE_MODE = "100644";
const EXECUTABLE_MODE = "100755";
const SUBMODULE_MODE = "160000";
const EMPTY_TREE = "4b825dc642cb6eb9a060e54bf8d69288fbee4904";
const TEXT_BYTES_MAX = 4 * 1024 * 1024;

export interface Committer {
  readonly name: string;
  readonly email: string;
  /** Appended to each commit message. */
  readonly trailers?: readonly string[];
}

/**
 * Signs the text of a commit object that has no signature yet.
 * @returns the ASCII-armored signature.
 * @throws {SourceError}
 */
export type SignCommit = (text: string) => Promise<string>;

type Files = ReadonlyMap<string, FileChange>;

/** A commit to write. Without a parent, it is a root commit. */
interface CommitRequest {
  readonly store: ObjectStore;
  readonly parent: string | undefined;
  readonly change: { readonly files: Files; readonly message: string };
  readonly committer: Committer;
  readonly sign: SignCommit | undefined;
  /** The commit time in epoch milliseconds. */
  readonly atMs: number;
}

/** A tree that is written but not committed yet. */
interface StagedTree {
  readonly tree: string;
  /** Whether it equals the parent's tree. */
  readonly isUnchanged: boolean;
  readonly newObjectIds: ReadonlySet<string>;
}

/** A commit in the store. */
export interface WrittenCommit {
  readonly commit: string;
  /** The ids of the objects that a push must send, including the commit. */
  readonly newObjectIds: ReadonlySet<string>;
}

/** A store, and the ids of the objects written to it so far. */
interface ObjectWriter {
  readonly store: ObjectStore;
  readonly newObjectIds: Set<string>;
}

/** A file's text, or an entry that is copied from another tree. `null` deletes the file. */
type Leaf = string | StoredEntry | null;

/**
 * The changes in a folder, by name. `leaf` changes the file of that name, and `children` changes
 * the contents of the folder of that name. A name can have both if a file replaces a folder or vice
 * versa.
 */
type ChangeTree = ReadonlyMap<
  string,
  { readonly leaf: Leaf | undefined; readonly children: ChangeTree }
>;

/**
 * Commits the files on top of the parent's tree.
 *
 * @returns `undefined` if that would change nothing.
 */
export async function writeCommit(request: CommitRequest): Promise<WrittenCommit | undefined> {
  const staged = await stageFiles(request.store, request.parent, request.change.files);
  return staged.isUnchanged ? undefined : await commitTree(request, staged);
}

/** Writes the files and their trees, keeping the parent's other entries. */
export async function stageFiles(
  store: ObjectStore,
  parent: string | undefined,
  files: Files,
): Promise<StagedTree> {
  const previousTree = parent === undefined ? undefined : await readRootTree(store, parent);
  const writer: ObjectWriter = { store, newObjectIds: new Set() };
  const tree = await writeFolder(writer, previousTree, await toChangeTree(store, files));
  return { tree, isUnchanged: tree === previousTree, newObjectIds: writer.newObjectIds };
}

/** Writes the commit of a staged tree. */
export async function commitTree(
  request: CommitRequest,
  { tree, newObjectIds }: StagedTree,
): Promise<WrittenCommit> {
  const writer: ObjectWriter = { store: request.store, newObjectIds: new Set(newObjectIds) };
  const text = renderCommit(request, tree);
  const signed = request.sign === undefined ? text : addSignature(text, await request.sign(text));
  const commit = await storeObject(writer, "commit", Buffer.from(signed, "utf8"));
  return { commit, newObjectIds: writer.newObjectIds };
}

/** @see https://git-scm.com/docs/git-commit-tree#_commit_information */
function renderCommit({ parent, change, committer, atMs }: CommitRequest, tree: string): string {
  const identity = `${committer.name} <${committer.email}> ${Math.floor(atMs / 1000)} +0000`;
  return [
    `tree ${tree}`,
    ...(parent === undefined ? [] : [`parent ${parent}`]),
    `author ${identity}`,
    `committer ${identity}`,
    "",
    `${withTrailers(change.message, committer.trailers ?? [])}\n`,
  ].join("\n");
}

/**
 * Adds the signature as the last header, `gpgsig`. Its continuation lines start with a space.
 * @see https://git-scm.com/docs/gitformat-signature
 */
function addSignature(text: string, signature: string): string {
  const end = text.indexOf("\n\n");
  const header = `gpgsig ${signature.trimEnd().replaceAll("\n", "\n ")}`;
  return `${text.slice(0, end)}\n${header}${text.slice(end)}`;
}

async function storeObject(
  { store, newObjectIds }: ObjectWriter,
  type: "commit" | "tree",
  object: Uint8Array,
): Promise<string> {
  const { gitdir } = store;
  const oid = await writeObject({ fs: atomicFs, gitdir, type, object, format: "content" });
  newObjectIds.add(oid);
  return oid;
}

/** The texts of these files in a commit. Missing, oversized and non-regular files are left out. */
export async function readFilesAt(
  store: ObjectStore,
  commit: string,
  paths: readonly string[],
): Promise<ReadonlyMap<string, string>> {
  const root = await readRootTree(store, commit);
  const texts = await Promise.all(
    paths.map(async (path) => [path, await readFileIn(store, root, segmentsOf(path))] as const),
  );
  return new Map(
    texts.flatMap(([path, text]) => (text === undefined ? [] : [[path, text] as const])),
  );
}

async function readRootTree(store: ObjectStore, id: string): Promise<string> {
  const commit = parseGitCommit(await store.read(id, "commit"));
  if (commit === undefined) throw new DamagedStoreError(`commit ${id} is corrupt`);
  return commit.tree;
}

async function readFileIn(
  store: ObjectStore,
  tree: string,
  segments: readonly string[],
): Promise<string | undefined> {
  const [first = "", ...remainingSegments] = segments;
  const entry = (await readEntries(store, tree)).find(({ name }) => name === toStoredName(first));
  if (entry === undefined) return undefined;
  if (remainingSegments.length > 0) {
    return isTree(entry) ? await readFileIn(store, entry.oid, remainingSegments) : undefined;
  }
  // Regular files have the mode 100644 or 100755.
  if (!entry.mode.startsWith("100")) return undefined;
  const bytes = await store.read(entry.oid, "blob");
  return bytes.length > TEXT_BYTES_MAX ? undefined : Buffer.from(bytes).toString("utf8");
}

async function writeFolder(
  writer: ObjectWriter,
  previousTree: string | undefined,
  changeTree: ChangeTree,
): Promise<string> {
  const previousEntries =
    previousTree === undefined ? [] : await readEntries(writer.store, previousTree);
  const entries = new Map(previousEntries.map((entry) => [entry.name, entry]));
  for (const [segment, change] of changeTree) {
    const name = toStoredName(segment);
    const existing = entries.get(name);
    const entry = await writeEntry(writer, { name, existing, ...change });
    // Git stores no empty folders.
    if (entry === undefined || entry.oid === EMPTY_TREE) entries.delete(name);
    else entries.set(name, entry);
  }
  return await storeObject(writer, "tree", renderGitTree([...entries.values()]));
}

/** Applies the change to one name. Returns the new entry, or `undefined` for a deleted file. */
async function writeEntry(
  writer: ObjectWriter,
  entry: {
    readonly name: string;
    readonly existing: StoredEntry | undefined;
    readonly leaf: Leaf | undefined;
    readonly children: ChangeTree;
  },
): Promise<StoredEntry | undefined> {
  const { name, existing, leaf, children } = entry;
  if (typeof leaf === "string") {
    const blob = Buffer.from(leaf, "utf8");
    const oid = await writeBlob({ fs: atomicFs, gitdir: writer.store.gitdir, blob });
    writer.newObjectIds.add(oid);
    return { mode: modeOf(existing), name, oid };
  }
  if (leaf) {
    // Count a copied blob as new, so that it is pushed. The server may have garbage-collected it if
    // its commit is no longer on a branch.
    const needsPush = leaf.oid !== existing?.oid && leaf.mode !== SUBMODULE_MODE;
    if (needsPush) writer.newObjectIds.add(leaf.oid);
    return leaf;
  }
  if (children.size === 0) return undefined;
  // If a file exists where the change needs a folder, the folder replaces the file.
  const previousTree = existing !== undefined && isTree(existing) ? existing.oid : undefined;
  return { mode: TREE_MODE, name, oid: await writeFolder(writer, previousTree, children) };
}

/** The mode for a rewritten file. It keeps the executable bit. */
function modeOf(existing: StoredEntry | undefined): string {
  return existing?.mode === EXECUTABLE_MODE ? EXECUTABLE_MODE : FILE_MODE;
}

async function readEntries(store: ObjectStore, tree: string): Promise<readonly StoredEntry[]> {
  const entries = parseGitTree(await store.read(tree, "tree"));
  if (entries === undefined) throw new DamagedStoreError(`tree ${tree} is corrupt`);
  return entries;
}

interface PathChange {
  readonly segments: readonly string[];
  readonly leaf: Leaf;
}

async function toChangeTree(store: ObjectStore, files: Files): Promise<ChangeTree> {
  const entriesByFolder = new Map<string, ReadonlyMap<string, StoredEntry>>();
  /** The entries of a folder in a commit. Each folder is read once. */
  async function listFolder(
    commit: string,
    segments: readonly string[],
  ): Promise<ReadonlyMap<string, StoredEntry>> {
    const key = [commit, ...segments].join("/");
    const cachedEntries = entriesByFolder.get(key);
    if (cachedEntries !== undefined) return cachedEntries;
    const folder =
      segments.length === 0
        ? { mode: TREE_MODE, name: "", oid: await readRootTree(store, commit) }
        : await findEntry(commit, segments);
    const entries = folder && isTree(folder) ? await readEntries(store, folder.oid) : [];
    const byName = new Map(entries.map((entry) => [entry.name, entry]));
    entriesByFolder.set(key, byName);
    return byName;
  }
  async function findEntry(
    commit: string,
    segments: readonly string[],
  ): Promise<StoredEntry | undefined> {
    return (await listFolder(commit, segments.slice(0, -1))).get(
      toStoredName(segments.at(-1) ?? ""),
    );
  }
  const changes: PathChange[] = [];
  for (const [path, change] of files) {
    const segments = segmentsOf(path);
    if (change === null || typeof change === "string") changes.push({ segments, leaf: change });
    else {
      // Copy the file from the commit `change.from`, or delete it if that commit has no such file.
      const entry = await findEntry(change.from, segments);
      changes.push({ segments, leaf: entry === undefined || isTree(entry) ? null : entry });
    }
  }
  return groupBySegment(changes);
}

function groupBySegment(changes: readonly PathChange[]): ChangeTree {
  return new Map(
    [...groupBy(changes, ({ segments }) => segments[0] ?? "")].map(([first, group]) => {
      const leaf = group.find(({ segments }) => segments.length === 1)?.leaf;
      const children = group.flatMap((change) =>
        change.segments.length === 1 ? [] : [{ ...change, segments: change.segments.slice(1) }],
      );
      return [first, { leaf, children: groupBySegment(children) }] as const;
    }),
  );
}

/** @throws {SourceError} `unsupported` for a path that Git rejects. */
function segmentsOf(path: string): readonly string[] {
  const segments = path.split("/");
  const hasInvalidSegment = segments.some(
    (part) => part === "" || part === "." || part === ".." || part.toLowerCase() === ".git",
  );
  if (hasInvalidSegment || path.includes("\0")) {
    throw new SourceError("unsupported", `${path} is not a valid file path in Git`);
  }
  return segments;
}

/** Converts a name to the form of `StoredEntry.name`: one character for each UTF-8 byte. */
function toStoredName(name: string): string {
  return Buffer.from(name, "utf8").toString("latin1");
}

const TRAILER_LINE = /^[A-Za-z0-9-]+: \S/;

/**
 * Appends trailers to a commit message, in the same paragraph as any existing trailers.
 * @see https://git-scm.com/docs/git-interpret-trailers
 */
function withTrailers(message: string, trailers: readonly string[]): string {
  const trimmed = message.trimEnd();
  if (trailers.length === 0) return trimmed;
  const [, ...paragraphs] = trimmed.split(/\n{2,}/);
  const lastParagraphLines = paragraphs.at(-1)?.split("\n") ?? [];
  const hasTrailers =
    lastParagraphLines.length > 0 && lastParagraphLines.every((line) => TRAILER_LINE.test(line));
  return `${trimmed}${hasTrailers ? "\n" : "\n\n"}${trailers.join("\n")}`;
}
