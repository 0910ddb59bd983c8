import type { AdoptableDrift } from "../../../src/core/drift/adopt/adoption.ts";
import { planAdoption } from "../../../src/core/drift/adopt/plan.ts";
import type { Manifest } from "../../../src/core/manifests/manifest.ts";
import { parseFile } from "../../../src/core/manifests/parsing/file.ts";
import type { Json } from "../../../src/core/model/object/json.ts";

export const FILE = "shop/all.yaml";
/** The start of a manifest, with only a name. */
export const MANIFEST_HEADER = "apiVersion: example.dev/v1\nkind: Gadget\nmetadata: {name: a}\n";

/** Parses the text, and throws if it is invalid. */
export function manifestsOf(text: string, path = FILE): readonly Manifest[] {
  const parsed = parseFile({ path, text });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  return parsed.value.manifests;
}

/** A field path, its live value, and its value in Git when the drift was found. */
export type Change = readonly [path: string, live: Json | undefined, desired?: Json];

function driftsOf(text: string, changes: readonly Change[]): readonly AdoptableDrift[] {
  const id = manifestsOf(text)[0]?.id ?? { group: "", kind: "", namespace: "", name: "" };
  return changes.map(([path, live, desired]) => ({
    id,
    class: live === undefined ? "removed" : "changed",
    path,
    desired,
    live,
  }));
}

/**
 * Adopts the changes into a manifest, and returns its text without `MANIFEST_HEADER`, or the
 * reasons why they were rejected.
 */
export function adopt(body: string, ...changes: readonly Change[]): string {
  const header = body.includes("\r\n") ? MANIFEST_HEADER.replaceAll("\n", "\r\n") : MANIFEST_HEADER;
  const text = /kind"?:/.test(body) ? body : header + body;
  const drifts = driftsOf(text, changes);
  const plan = planAdoption({
    manifests: manifestsOf(text),
    files: new Map([[FILE, text]]),
    drifts,
  });
  if (plan.unadopted.length > 0) return plan.unadopted.map(({ reason }) => reason).join(", ");
  const [after = text] = plan.files.values();
  return after.startsWith(header) ? after.slice(header.length) : after;
}
