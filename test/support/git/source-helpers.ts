import { createHash } from "node:crypto";
import { decodeEditableText } from "../../../src/agent/source/editable-text.ts";
import type { TreeEntry } from "../../../src/core/manifests/files/source-tree.ts";
import { AgentError } from "../../../src/core/model/base/errors.ts";
import type { SourcePort } from "../../../src/ports/source-port.ts";

/** A tree as sorted lines, such as `file shop/web.yaml`. */
export function summarizeTree(tree: readonly TreeEntry[]): readonly string[] {
  return tree.map(({ kind, path }) => `${kind} ${path}`).toSorted();
}

/** The text of one file of a commit. */
export async function readFileAt(
  source: SourcePort,
  commit: string,
  path: string,
): Promise<string> {
  const entry = (await source.readTree(commit)).find((each) => each.path === path);
  if (entry === undefined) throw new Error(`no ${path} in ${commit}`);
  return decodeEditableText(await source.readBytes(entry.oid));
}

/** Returns a promise's rejection as `code: message`. Throws if the promise resolves. */
export async function errorOf(call: Promise<unknown>): Promise<string> {
  try {
    await call;
  } catch (error) {
    if (error instanceof AgentError) return `${error.code}: ${error.message}`;
    throw error;
  }
  throw new Error("the call did not fail");
}

/** Generates incompressible text from a seed. */
export function randomText(length: number, seed: number): string {
  const hash = createHash("shake256", { outputLength: Math.ceil(length * 0.75) });
  return hash.update(String(seed)).digest("base64");
}
