import { gunzipSync, gzipSync } from "node:zlib";
import { findStateConflict } from "../../core/children/settings/names.ts";
import { type JsonObject, textAt } from "../../core/model/object/json.ts";
import { type ObjectRef, objectKey } from "../../core/model/object/object-id.ts";
import { parseAuthentic, REVISION_FORMAT } from "../../core/revisions/codec.ts";
import type { RevisionEntry } from "../../core/revisions/entry.ts";
import type { ContentDigester } from "../../core/rollout/restart/source-view.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { bytesAt, INVENTORY_KEY } from "./secrets.ts";

const CONTENT_KEY = "index";
const SIGNATURE_KEY = "signature";

/** The signed content of an index. */
export interface IndexContent {
  /** Newest first. */
  readonly entries: readonly RevisionEntry[];
  /**
   * By part id, the name suffixes of the Secrets that hold the part's slices. Any other part is in
   * the index Secret, under its id.
   */
  readonly slices: Readonly<Record<string, readonly string[]>>;
}

/** An index Secret as it was last read or written. Its content is empty unless it is authentic. */
export interface StoreIndex extends IndexContent {
  readonly ref: ObjectRef;
  readonly live: JsonObject | undefined;
  /** The keys that the index was checked or signed with. */
  readonly keys: ContentDigester | undefined;
  /** Why the content of `live` cannot be used. */
  readonly fault?: string;
}

interface SignedContent extends IndexContent {
  readonly format: number;
  /** The stack's parent. A child of another parent may later get the same name. */
  readonly parent: string | undefined;
}

export function emptyIndex(ref: ObjectRef, live?: JsonObject, fault?: string): StoreIndex {
  return { ref, live, keys: undefined, entries: [], slices: {}, ...(fault && { fault }) };
}

export function openIndex(
  { ref, live }: { readonly ref: ObjectRef; readonly live: JsonObject },
  keys: ContentDigester | undefined,
  { config, stacks }: StackSetup,
): StoreIndex {
  const signed = signedObjectOf(ref, textAt(live, "data", CONTENT_KEY) ?? "");
  const signature = String(bytesAt(live, SIGNATURE_KEY));
  const isAuthentic = keys?.isSame(signed, signature);
  if (isAuthentic === undefined) {
    return emptyIndex(ref, live, "is not signed with a key in lockstep-digest-keys");
  }
  if (!isAuthentic) return emptyIndex(ref, live, "is damaged, or was not written for this stack");
  const { format, parent, entries, slices } = parseAuthentic<SignedContent>(
    String(gunzipSync(bytesAt(live, CONTENT_KEY))),
  );
  if (format !== REVISION_FORMAT) {
    return emptyIndex(ref, live, "is in the format of another version of Lockstep");
  }
  const isOtherFamily =
    config.parent !== undefined &&
    parent !== config.parent.name &&
    findStateConflict(
      config.name,
      parent === undefined ? "foreign" : { parent },
      stacks.current.get(config.parent.name) ?? config,
      (name) => stacks.current.get(name),
    ) !== undefined;
  if (isOtherFamily) return emptyIndex(ref, live, "was written for another stack with this name");
  return { ref, live, keys, entries, slices };
}

/** The keys of an index Secret that hold its signed content. */
export function signIndex(
  { ref, entries, slices }: IndexContent & { readonly ref: ObjectRef },
  keys: ContentDigester,
  { config }: StackSetup,
): Readonly<Record<string, string>> {
  const signed = { format: REVISION_FORMAT, parent: config.parent?.name, entries, slices };
  const content = gzipSync(JSON.stringify(signed satisfies SignedContent)).toString("base64");
  const signature = keys.digest(signedObjectOf(ref, content));
  return { [CONTENT_KEY]: content, [SIGNATURE_KEY]: Buffer.from(signature).toString("base64") };
}

export function inventoryData(suffixes: readonly string[]): Readonly<Record<string, string>> {
  if (suffixes.length === 0) return {};
  return { [INVENTORY_KEY]: Buffer.from(suffixes.join("\n")).toString("base64") };
}

/**
 * The same keys digest ConfigMaps and Secrets, and those digests are published in annotations. The
 * kind is part of a digest, so no object in the cluster can yield a valid signature or part id.
 */
function signedObjectOf({ id }: ObjectRef, content: string): JsonObject {
  return { kind: "RevisionIndex", data: { secret: objectKey(id), content } };
}

export function partObjectOf(text: string): JsonObject {
  return { kind: "RevisionPart", data: { text } };
}
