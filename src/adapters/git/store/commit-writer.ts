import { writeObject } from "isomorphic-git";
import pLimit from "p-limit";
import { SourceError } from "../../../core/model/base/errors.ts";
import type { FileChange } from "../../../ports/proposal-branch-port.ts";
import { atomicFs } from "./atomic-fs.ts";
import { parseGitCommit } from "./commit-format.ts";
import { DamagedStoreError } from "./errors.ts";
import { isTree, parseGitTree, renderGitTree, type StoredEntry, TREE_MODE } from "./git-tree.ts";
import type { ObjectStore } from "./object-store.ts";

const FILE_MODE = "100644";
const EXECUTABLE_MODE = "100755";
const SUBMODULE_MODE = "160000";
const EMPTY_TREE = "4b825dc642cb6eb9a060e54bf8d69288fbee4904";
const TEXT_BYTES_MAX = 4 * 1024 * 1024;
const READS_MAX = 64;

interface Committer {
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

export interface Authorship {
  readonly committer: Committer;
  readonly sign?: SignCommit | undefined;
}

/** A commit to write. Without a parent, it is a root commit. */
interface CommitRequest extends Authorship {
  readonly store: ObjectStore;
  readonly parent: string | undefined;
  readonly change: {
    readonly files: ReadonlyMap<string, FileChange>;
    readonly message: string;
    readonly allowsEmpty?: boolean;
  };
  /** The commit time in epoch milliseconds. */
  readonly atMs: number;
}

/** A commit whose tree is in the store. */
interface StagedCommit {
  readonly tree: string;
  readonly write: () => Promise<WrittenCommit>;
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

interface PathChange {
  /** The path from the folder that is being written, in the form of `StoredEntry.name`. */
  readonly segments: readonly string[];
  /** A file's text, or an entry that is copied from another tree. `null` deletes the file. */
  readonly leaf: string | StoredEntry | null;
}

/**
 * Writes the files and their trees, keeping the parent's other entries.
 *
 * @returns `undefined` if that changes nothing, unless `allowsEmpty` is set.
 */
export async function stageCommit(request: CommitRequest): Promise<StagedCommit | undefined> {
  const { store, parent, sign } = request;
  const findEntry = createEntryFinder(store);
  const root = parent === undefined ? undefined : await findEntry(parent, []);
  const changes: PathChange[] = [];
  for (const [path, change] of request.change.files) {
    const segments = segmentsOf(path);
    if (change === null || typeof change === "string") changes.push({ segments, leaf: change });
    else {
      // Copy the file from the commit `change.from`, or delete it if that commit has no such file.
      const entry = await findEntry(change.from, segments);
      changes.push({ segments, leaf: entry === undefined || isTree(entry) ? null : entry });
    }
  }
  const writer: ObjectWriter = { store, newObjectIds: new Set() };
  const tree = await writeFolder(writer, root, changes);
  async function write(): Promise<WrittenCommit> {
    const text = renderCommit(request, tree);
    const signed = sign === undefined ? text : addSignature(text, await sign(text));
    const commit = await storeObject(writer, "commit", Buffer.from(signed, "utf8"));
    return { commit, newObjectIds: writer.newObjectIds };
  }
  return tree === root?.oid && request.change.allowsEmpty !== true ? undefined : { tree, write };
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
  type: "blob" | "commit" | "tree",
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
  const findEntry = createEntryFinder(store);
  const files: { readonly path: string; readonly oid: string }[] = [];
  for (const path of paths) {
    const entry = await findEntry(commit, segmentsOf(path));
    // Regular files have the mode 100644 or 100755.
    if (entry?.mode.startsWith("100") === true) files.push({ path, oid: entry.oid });
  }
  // A partial clone fetches the files of concurrent reads together.
  const texts = await pLimit(READS_MAX).map(files, async ({ path, oid }) => {
    const bytes = await store.read(oid, "blob");
    return bytes.length > TEXT_BYTES_MAX ? [] : [[path, String(Buffer.from(bytes))] as const];
  });
  return new Map(texts.flat());
}

type FindEntry = (commit: string, segments: readonly string[]) => Promise<StoredEntry | undefined>;

/** Finds the entry at a path of a commit, or its root for an empty path. Each folder is read once. */
export function createEntryFinder(store: ObjectStore): FindEntry {
  const entriesByFolder = new Map<string, ReadonlyMap<string, StoredEntry>>();
  return async function findEntry(commit, segments): ReturnType<FindEntry> {
    const [folder, name] = [segments.slice(0, -1), segments.at(-1)];
    if (name === undefined) {
      const parsed = parseGitCommit(await store.read(commit, "commit"));
      if (parsed === undefined) throw new DamagedStoreError(`commit ${commit} is corrupt`);
      return { mode: TREE_MODE, name: "", oid: parsed.tree };
    }
    const key = [commit, ...folder].join("/");
    const entries =
      entriesByFolder.get(key) ?? (await readEntries(store, await findEntry(commit, folder)));
    entriesByFolder.set(key, entries);
    return entries.get(name);
  };
}

/** The entries of a folder by name. Anything but a folder has none. */
export async function readEntries(
  store: ObjectStore,
  folder: StoredEntry | undefined,
): Promise<Map<string, StoredEntry>> {
  if (folder === undefined || !isTree(folder)) return new Map();
  const entries = parseGitTree(await store.read(folder.oid, "tree"));
  if (entries === undefined) throw new DamagedStoreError(`tree ${folder.oid} is corrupt`);
  return new Map(entries.map((entry) => [entry.name, entry]));
}

/** If `previous` is a file, the folder replaces it. */
async function writeFolder(
  writer: ObjectWriter,
  previous: StoredEntry | undefined,
  changes: readonly PathChange[],
): Promise<string> {
  const entries = await readEntries(writer.store, previous);
  for (const [name, group] of Map.groupBy(changes, ({ segments }) => segments[0] ?? "")) {
    const entry = await writeEntry(writer, entries.get(name), group);
    // Git stores no empty folders.
    if (entry === undefined || entry.oid === EMPTY_TREE) entries.delete(name);
    else entries.set(name, { ...entry, name });
  }
  return await storeObject(writer, "tree", renderGitTree([...entries.values()]));
}

/**
 * Applies the changes to one name. They concern both a file and a folder if one replaces the other.
 * @returns the new entry, or `undefined` for a deleted file.
 */
async function writeEntry(
  writer: ObjectWriter,
  existing: StoredEntry | undefined,
  changes: readonly PathChange[],
): Promise<Omit<StoredEntry, "name"> | undefined> {
  const leaf = changes.find(({ segments }) => segments.length === 1)?.leaf;
  if (typeof leaf === "string") {
    // A rewritten file keeps its executable bit.
    const mode = existing?.mode === EXECUTABLE_MODE ? EXECUTABLE_MODE : FILE_MODE;
    return { mode, oid: await storeObject(writer, "blob", Buffer.from(leaf, "utf8")) };
  }
  if (leaf) {
    // Count a copied blob as new, so that it is pushed. The server may have garbage-collected it if
    // its commit is no longer on a branch.
    const needsPush = leaf.oid !== existing?.oid && leaf.mode !== SUBMODULE_MODE;
    if (needsPush) await storeObject(writer, "blob", await writer.store.read(leaf.oid, "blob"));
    return leaf;
  }
  const children = changes.flatMap((change) =>
    change.segments.length === 1 ? [] : [{ ...change, segments: change.segments.slice(1) }],
  );
  if (children.length === 0) return undefined;
  return { mode: TREE_MODE, oid: await writeFolder(writer, existing, children) };
}

/**
 * Splits a path into the form of `StoredEntry.name`: one character for each UTF-8 byte.
 * @throws {SourceError} `unsupported` for a path that Git rejects.
 */
function segmentsOf(path: string): readonly string[] {
  const segments = Buffer.from(path, "utf8").toString("latin1").split("/");
  const hasInvalidSegment = segments.some(
    (part) => part === "" || part === "." || part === ".." || part.toLowerCase() === ".git",
  );
  if (hasInvalidSegment || path.includes("\0")) {
    throw new SourceError("unsupported", `${path} is not a valid file path in Git`);
  }
  return segments;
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
