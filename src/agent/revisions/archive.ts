import { lacksPatterns } from "../../core/manifests/inputs/render-digest.ts";
import type { Manifest } from "../../core/manifests/manifest.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import { objectAt } from "../../core/model/object/json.ts";
import { type ObjectKey, type ObjectRef, objectKey } from "../../core/model/object/object-id.ts";
import { partIdsOf, type RevisionEntry } from "../../core/revisions/entry.ts";
import type { ContentDigester } from "../../core/rollout/restart/source-view.ts";
import { isRevisionSecret } from "../../core/state/objects/revision-secret.ts";
import { readLive } from "../runtime/reads.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { storeAccessOf } from "./access.ts";
import { emptyIndex, openIndex, type StoreIndex } from "./index-secret.ts";
import { IndexWriter } from "./index-writer.ts";
import { ObjectGroups, type RevisionObjects } from "./object-groups.ts";
import { DamagedPartError, hasPart, readPart } from "./part-reader.ts";
import { INVENTORY_KEY, indexRefOf } from "./secrets.ts";

/** A live object, by its key and the annotations that say which manifest it runs. */
export interface AppliedObject {
  readonly key: ObjectKey;
  readonly commit: string;
  /** `undefined` accepts any. */
  readonly digest: string | undefined;
}

interface Deps {
  readonly setup: StackSetup;
  readonly warn: (message: string) => void;
}

/** What one read of a stack's index found, and what has become of it since. Methods throw `ClusterError`. */
export class RevisionArchive {
  readonly writer: IndexWriter;
  readonly #deps: Deps;
  /** The index under the stack's name before a rename. It is used until the stack has its own. */
  readonly #inherited: StoreIndex | undefined;
  readonly #damagedIds = new Set<string>();

  constructor(own: StoreIndex, inherited: StoreIndex | undefined, deps: Deps) {
    this.writer = new IndexWriter(own, deps.setup);
    this.#inherited = inherited;
    this.#deps = deps;
  }

  /** @param isFresh Whether to bypass what other stacks have read. */
  static async read(deps: Deps, isFresh: boolean): Promise<RevisionArchive> {
    const { setup } = deps;
    const ref = indexRefOf(setup.config.name, setup.agentNamespace);
    const own = await readIndex(setup, ref, isFresh);
    if (own.fault !== undefined) {
      deps.warn(`stored revisions are not used: ${objectKey(ref.id)} ${own.fault}`);
    }
    const inherited = own.entries.length === 0 ? await readInheritedIndex(setup) : undefined;
    return new RevisionArchive(own, inherited, deps);
  }

  /** The id of a group depends only on its content and the keys, so the groups outlast the archive. */
  groupsFor(keys: ContentDigester): ObjectGroups {
    return this.#deps.setup.workingSet.call(createGroups, keys);
  }

  get #index(): StoreIndex {
    const { index } = this.writer;
    return index.entries.length > 0 ? index : (this.#inherited ?? index);
  }

  /** Newest first. */
  get entries(): readonly RevisionEntry[] {
    return this.#index.entries;
  }

  /** Whether the stack's own index has the part, and it is not known to be damaged. */
  isStored(id: string): boolean {
    const { index } = this.writer;
    return index.entries.length > 0 && hasPart(index, id) && !this.#damagedIds.has(id);
  }

  markWritten(ids: Iterable<string>, keys: ContentDigester): void {
    for (const id of ids) this.#damagedIds.delete(id);
    this.groupsFor(keys).retain(this.entries);
  }

  /** Reads parts of an entry. `undefined`, with a warning, if one of them is damaged. */
  async read<Result>(
    entry: RevisionEntry,
    work: (read: (id: string) => Promise<string>) => Promise<Result>,
  ): Promise<Result | undefined> {
    if (partIdsOf(entry).some((id) => this.#damagedIds.has(id))) return undefined;
    const { setup, warn } = this.#deps;
    const index = this.#index;
    try {
      return await work(async (id) => readPart(index, id, setup));
    } catch (error) {
      if (!(error instanceof DamagedPartError)) throw error;
      this.#damagedIds.add(error.partId);
      // The Lease holder may have dropped the revision since this process read the index.
      if (hasPart(await readIndex(setup, index.ref, true), error.partId)) {
        warn(`the stored revision ${shortCommit(entry.commit)} is not used: ${error.message}`);
      }
      return undefined;
    }
  }

  async readObjects(entry: RevisionEntry): Promise<RevisionObjects | undefined> {
    const { keys } = this.#index;
    return keys && this.read(entry, async (read) => this.groupsFor(keys).decode(entry, read));
  }
}

/** The manifest that an object runs, if it is in this revision. */
export function findApplied(
  { commit }: RevisionEntry,
  objects: RevisionObjects | undefined,
  wanted: AppliedObject,
): Manifest | undefined {
  const [manifest, appliedAt] = objects?.get(wanted.key) ?? [];
  const isMatch =
    (wanted.commit === commit || wanted.commit === appliedAt) &&
    (wanted.digest === undefined || wanted.digest === manifest?.digest);
  return isMatch && manifest && !lacksPatterns(manifest) ? manifest : undefined;
}

async function readIndex(setup: StackSetup, ref: ObjectRef, isFresh: boolean): Promise<StoreIndex> {
  const access = storeAccessOf(setup);
  const live = await (isFresh ? readLive(setup.ports.agentCluster, ref) : access.indexes.read(ref));
  if (live === undefined) return emptyIndex(ref);
  if (!isRevisionSecret(live)) {
    throw new ClusterError("not-ours", `${objectKey(ref.id)} was not created by Lockstep`);
  }
  // The first write of a large revision only records the names of its parts.
  if (Object.keys(objectAt(live, "data") ?? {}).join() === INVENTORY_KEY) {
    return emptyIndex(ref, live);
  }
  const index = openIndex({ ref, live }, await access.readKeys(), setup);
  if (index.fault === undefined) return index;
  access.forgetKeys();
  return openIndex({ ref, live }, await access.readKeys(), setup);
}

async function readInheritedIndex(setup: StackSetup): Promise<StoreIndex | undefined> {
  const { parent, renamedFrom } = setup.config;
  for (const name of parent?.formerName === undefined ? renamedFrom : [parent.formerName]) {
    // The revisions can be rendered again, so a denial need not stop the stack from storing its own.
    const index = await readIndex(setup, indexRefOf(name, setup.agentNamespace), true).catch(
      (error: unknown) => {
        if (!(error instanceof ClusterError) || error.retry === "after-wait") throw error;
      },
    );
    if (index !== undefined && index.entries.length > 0) return index;
  }
  return undefined;
}

function createGroups(): ObjectGroups {
  return new ObjectGroups();
}
