import { randomBytes } from "node:crypto";
import { gzipSync } from "node:zlib";
import { ClusterError } from "../../core/model/base/errors.ts";
import { type JsonObject, objectAt, textAt } from "../../core/model/object/json.ts";
import { resourceVersionOf, uidOf } from "../../core/model/object/live-object.ts";
import type { ObjectRef } from "../../core/model/object/object-id.ts";
import { partIdsOf, type RevisionEntry } from "../../core/revisions/entry.ts";
import type { ContentDigester } from "../../core/rollout/restart/source-view.ts";
import { REVISIONS_TYPE } from "../../core/state/objects/revision-secret.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { takeTurn } from "../runtime/turns.ts";
import { storeAccessOf } from "./access.ts";
import { inventoryData, type StoreIndex, signIndex } from "./index-secret.ts";
import { mapLimited, PART_TEXT_MIB_MAX } from "./part-reader.ts";
import {
  deleteRevisionSecret,
  INDEX_LABEL,
  inventoryOf,
  PART_KEY,
  PART_LABEL,
  partRefOf,
} from "./secrets.ts";

/** A Secret holds 1 MiB. This leaves room for the list of entries in the index. */
const SECRET_BYTES_MAX = 800_000;

/**
 * Parts stay in the index up to this size, so that a small stack needs one Secret. Every commit
 * rewrites the index, so larger revisions get separate Secrets if the roles allow that.
 */
const INLINE_BYTES_MAX = 96_000;

/** The same for a revision with several groups of objects. Its commits must not rewrite them all. */
const SHARED_INLINE_BYTES_MAX = 16_000;

/** How many names are added to the inventory in advance, so that a small commit saves a write. */
const SPARE_NAMES_COUNT = 2;

/** A part this small stays in the index, because a Secret's metadata would outweigh it. */
const SMALL_PART_BYTES_MAX = 500;

/** A fast level, because a commit waits for it. */
const GZIP_OPTIONS = { level: 3 };

/** Other work gets a turn before a larger part is compressed. */
const UNINTERRUPTED_BYTES_MAX = 128 * 1024;

/** The limit for the new parts of one revision, once compressed. */
const REVISION_MIB_MAX = 64;

/** Whether revisions with about this content belong in separate Secrets, which need wider rights. */
export function needsSeveralSecrets(text: string, { history }: StackSetup["config"]): boolean {
  // Besides the rollback targets, allow for the running revision and two that held objects run.
  const bytesMax = Math.min(INLINE_BYTES_MAX, SECRET_BYTES_MAX / (history.revisions + 3));
  return text.length > bytesMax && gzipSync(text, GZIP_OPTIONS).length > bytesMax;
}

/** For each part that the index lacks, by id, a function that returns its text. */
export type NewParts = ReadonlyMap<string, () => string>;

/**
 * Changes an index and its parts. A Secret with a part is added to the index's inventory, then
 * created, and only then referred to. It is deleted once nothing refers to it. So a kill between
 * any two writes leaves every listed revision whole, and no Secret unrecorded. Async methods throw
 * `ClusterError`.
 */
export class IndexWriter {
  readonly #setup: StackSetup;
  /** The suffixes in the inventory whose Secrets are gone. The next write drops them. */
  readonly #deleted = new Set<string>();
  /** The suffixes in the inventory that this process has not used yet. */
  #spare: readonly string[] = [];
  #index: StoreIndex;

  constructor(index: StoreIndex, setup: StackSetup) {
    this.#index = index;
    this.#setup = setup;
  }

  /** The index after the writes that have succeeded. */
  get index(): StoreIndex {
    return this.#index;
  }

  async replaceEntries(
    entries: readonly RevisionEntry[],
    newParts: NewParts,
    keys: ContentDigester,
  ): Promise<void> {
    const { ref, live, slices: storedSlices } = this.#index;
    const slices: Record<string, readonly string[]> = {};
    const inline: Record<string, string> = {};
    for (const id of entries.flatMap(partIdsOf).filter((each) => !newParts.has(each))) {
      if (storedSlices[id] === undefined) inline[id] = textAt(live, "data", id) ?? "";
      else slices[id] = storedSlices[id];
    }
    const compressed = await compress(newParts);
    const hasGroups = entries.some(({ parts }) => parts.objects.length > 1);
    const fitsInline = await this.#fitsInline(
      Object.values(inline),
      [...compressed.values()],
      hasGroups ? SHARED_INLINE_BYTES_MAX : INLINE_BYTES_MAX,
    );
    const separate = new Map<string, Buffer>();
    for (const [id, bytes] of compressed) {
      if (fitsInline || bytes.length <= SMALL_PART_BYTES_MAX) inline[id] = bytes.toString("base64");
      else separate.set(id, bytes);
    }
    if (separate.size > 0) Object.assign(slices, await this.#createParts(separate));
    const spareCount = Object.keys(slices).length > 0 ? SPARE_NAMES_COUNT - this.#spare.length : 0;
    const spare = Array.from({ length: spareCount }, generateSuffix);
    const signed = signIndex({ ref, entries, slices }, keys, this.#setup);
    await this.#writeIndex({ ...inline, ...signed }, spare);
    this.#spare = [...this.#spare, ...spare];
    this.#index = { ref, live: this.#index.live, keys, entries, slices };
  }

  /** Deletes the Secrets that no entry refers to, including those that a killed process left. */
  async deleteUnusedParts(): Promise<void> {
    const { ref, slices } = this.#index;
    const used = new Set([...Object.values(slices).flat(), ...this.#spare]);
    const unused = this.#inventory().filter((each) => !used.has(each));
    await mapLimited(unused, async (suffix) => {
      await deleteRevisionSecret(this.#setup.ports.agentCluster, partRefOf(ref, suffix));
      this.#deleted.add(suffix);
    });
  }

  #inventory(): readonly string[] {
    const { live, slices } = this.#index;
    const suffixes = new Set([...inventoryOf(live), ...Object.values(slices).flat()]);
    return [...suffixes].filter((each) => !this.#deleted.has(each));
  }

  async #fitsInline(
    kept: readonly string[],
    added: readonly Buffer[],
    bytesMax: number,
  ): Promise<boolean> {
    const bytes = [...kept, ...added].reduce(
      (sum, each) => sum + Buffer.byteLength(each, "base64"),
      0,
    );
    if (added.length === 0 || bytes <= bytesMax) return true;
    if (await storeAccessOf(this.#setup).mayUseAnyName()) return false;
    if (bytes <= SECRET_BYTES_MAX) return true;
    throw new ClusterError(
      "forbidden",
      `they need several Secrets, and so get, create, patch and delete on all Secrets in ${this.#setup.agentNamespace}`,
    );
  }

  /** @returns the name suffixes of each part's Secrets. A name is never used twice. */
  async #createParts(parts: ReadonlyMap<string, Buffer>): Promise<StoreIndex["slices"]> {
    const spare = [...this.#spare];
    const slices = [...parts].flatMap(([id, bytes]) =>
      Array.from({ length: Math.ceil(bytes.length / SECRET_BYTES_MAX) }, (_, index) => ({
        id,
        suffix: spare.pop() ?? generateSuffix(),
        bytes: bytes.subarray(index * SECRET_BYTES_MAX, (index + 1) * SECRET_BYTES_MAX),
      })),
    );
    const { ref, live } = this.#index;
    const suffixes = slices.map(({ suffix }) => suffix);
    const unrecorded = suffixes.filter((each) => !this.#spare.includes(each));
    this.#spare = spare;
    const uid = uidOf(
      live !== undefined && unrecorded.length === 0
        ? live
        : await this.#writeIndex(objectAt(live, "data") ?? {}, unrecorded),
    );
    const metadata = {
      labels: { [PART_LABEL]: this.#setup.config.name },
      ownerReferences: [{ apiVersion: "v1", kind: "Secret", name: ref.id.name, uid }],
    };
    const suffixesById: Record<string, readonly string[]> = {};
    for (const { id, suffix } of slices) suffixesById[id] = [...(suffixesById[id] ?? []), suffix];
    await mapLimited(slices, async ({ suffix, bytes }) =>
      this.#create(partRefOf(ref, suffix), metadata, { [PART_KEY]: bytes.toString("base64") }),
    );
    return suffixesById;
  }

  async #writeIndex(content: JsonObject, added: readonly string[]): Promise<JsonObject> {
    const { ref, live } = this.#index;
    const data = { ...content, ...inventoryData([...this.#inventory(), ...added]) };
    const written =
      live === undefined
        ? await this.#create(ref, { labels: { [INDEX_LABEL]: this.#setup.config.name } }, data)
        : await this.#setup.ports.agentCluster.patchMetadata({
            ref,
            patch: [
              { op: "replace", path: "/metadata/resourceVersion", value: resourceVersionOf(live) },
              { op: "add", path: "/data", value: data },
            ],
          });
    this.#index = { ...this.#index, live: written };
    this.#deleted.clear();
    return written;
  }

  async #create(ref: ObjectRef, otherMetadata: JsonObject, data: JsonObject): Promise<JsonObject> {
    const { name, namespace } = ref.id;
    const metadata = { name, namespace, ...otherMetadata };
    const body = { apiVersion: "v1", kind: "Secret", metadata, type: REVISIONS_TYPE, data };
    return storeAccessOf(this.#setup).create({ ref, body, isMetadataOnly: PART_KEY in data });
  }
}

function generateSuffix(): string {
  return randomBytes(8).toString("hex");
}

async function compress(parts: NewParts): Promise<ReadonlyMap<string, Buffer>> {
  const compressed = new Map<string, Buffer>();
  let totalBytes = 0;
  for (const [id, encode] of parts) {
    const text = Buffer.from(encode());
    if (text.length > PART_TEXT_MIB_MAX * 2 ** 20) {
      throw new ClusterError("too-large", `a part has more than ${PART_TEXT_MIB_MAX} MiB`);
    }
    if (text.length > UNINTERRUPTED_BYTES_MAX) await takeTurn();
    // The result is a view of a larger buffer, which a copy lets go.
    const bytes = Buffer.from(gzipSync(text, GZIP_OPTIONS));
    totalBytes += bytes.length;
    if (totalBytes > REVISION_MIB_MAX * 2 ** 20) {
      throw new ClusterError("too-large", `one has more than ${REVISION_MIB_MAX} MiB compressed`);
    }
    compressed.set(id, bytes);
  }
  return compressed;
}
