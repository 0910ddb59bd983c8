import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { openStore, type StoreOptions } from "../../../simulator/src/store/memory-store.ts";
import type {
  Change,
  ObjectLocation,
  ObjectStore,
} from "../../../simulator/src/store/object-store.ts";
import { type JsonObject, textAt } from "../../../src/core/model/object/json.ts";

export const CONFIG_MAPS = { group: "", plural: "configmaps" };

export function locationOf(key: string, plural = "configmaps"): ObjectLocation {
  const [namespace = "", name = ""] = key.includes("/") ? key.split("/") : ["", key];
  return { group: "", plural, namespace, name };
}

/** A ConfigMap for a key such as `shop/a`. */
function configMap(key: string, data = ""): JsonObject {
  const { namespace, name } = locationOf(key);
  return { metadata: { name, namespace }, data };
}

export function put(store: ObjectStore, key: string, data = ""): JsonObject {
  return store.put(locationOf(key), configMap(key, data));
}

/** Summarizes an object as `key=data@resourceVersion`: `shop/a=1@3`. */
export function summarizeObject(object: JsonObject | undefined): string {
  if (object === undefined) return "-";
  const namespace = textAt(object, "metadata", "namespace") ?? "";
  const name = textAt(object, "metadata", "name") ?? "";
  const data = textAt(object, "data") ?? "";
  const version = textAt(object, "metadata", "resourceVersion") ?? "";
  return `${namespace === "" ? "" : `${namespace}/`}${name}=${data}@${version}`;
}

/** Summarizes a list. `gone` stands for 410 Gone: the resourceVersion is not in the history. */
export function summarizeList(listing: { items: readonly JsonObject[] } | undefined): string {
  return listing === undefined ? "gone" : listing.items.map(summarizeObject).join(" ");
}

export function summarizeChanges(changes: readonly Change[] | undefined): string {
  if (changes === undefined) return "gone";
  return changes.map(({ kind, object }) => `${kind} ${summarizeObject(object)}`).join(", ");
}

/** An empty folder that is removed when the test ends. */
export function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "lockstep-store-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

export function openTestStore(options: Partial<StoreOptions> = {}): ObjectStore {
  return openStore({ folder: undefined, historyMax: 100, ...options });
}

export function stateFile(folder: string): string {
  return join(folder, "state.jsonl");
}

export function readState(folder: string): Buffer {
  return readFileSync(stateFile(folder));
}

/** A new folder with a state file of these bytes. */
export function folderWith(bytes: Buffer | string): string {
  const folder = newFolder();
  writeFileSync(stateFile(folder), bytes);
  return folder;
}

export function filesOf(folder: string): string {
  return readdirSync(folder).toSorted().join(" ");
}

/** The code and message of the error that `action` throws, or `-` if it succeeds. */
export function errorOf(action: () => unknown): string {
  try {
    action();
  } catch (error) {
    if (!(error instanceof Error) || !("code" in error)) throw error;
    return `${String(error.code)}: ${error.message}`;
  }
  return "-";
}
