import type { ObjectId } from "../../model/object/object-id.ts";

/** Names one object in `children.apply`, `children.exclude` or `children.sources`. */
export function entryOf({ kind, namespace, name }: ObjectId): string {
  return `${kind}/${namespace}/${name}`;
}

/** The kind in an entry; empty if the text is no entry. */
export function kindOfEntry(entry: string): string {
  return /^(\w+)\/[^/\s*]{1,63}\/[^/\s*]{1,253}$/.exec(entry)?.[1] ?? "";
}
