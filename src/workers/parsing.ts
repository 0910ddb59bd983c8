import { PROFILES } from "../core/catalogue/profiles/profiles.ts";
import { parseValues, valuesOf } from "../core/manifests/inputs/values/merge.ts";
import type { Variables } from "../core/manifests/inputs/variables/substitution.ts";
import type { ParsedFile, SourceFile } from "../core/manifests/manifest.ts";
import { parseFile } from "../core/manifests/parsing/file.ts";
import { listOrdinaryDocuments } from "../core/manifests/yaml/parser.ts";
import type { JsonObject } from "../core/model/object/json.ts";
import { INLINE_LENGTH_MAX, lengthOf, offload } from "./pool.ts";

/**
 * Ordinary YAML of this length takes a tenth of a second on the calling thread. Many charts have CRDs and values
 * near it, and a thread for them would cost 50 MiB.
 */
export const ORDINARY_LENGTH_MAX: number = 1024 * 1024;

/** Like `parseFile`, but a large file does not block the event loop. */
export async function parseFileAsync(file: SourceFile, variables?: Variables): Promise<ParsedFile> {
  const { text, profile = PROFILES.Lockstep } = file;
  const growth = growthOf(text, variables);
  // Such a file may be read again, in another dialect.
  const isReadTwice = file.declaresFluxChildren === true && file.isBuilt !== true;
  const mayBeQuick = isMedium(text) && growth <= INLINE_LENGTH_MAX && !isReadTwice;
  const documents = mayBeQuick ? listOrdinaryDocuments(text, profile.yaml) : undefined;
  if (documents !== undefined) return parseFile(file, variables, documents);
  return offload(text.length + growth, parseFile, file, variables);
}

/** Like `parseValues`, but a large text does not block the event loop. */
export async function parseValuesAsync(text: string): Promise<JsonObject | undefined> {
  const documents = isMedium(text) ? listOrdinaryDocuments(text, "go") : undefined;
  return documents === undefined ? offload(text.length, parseValues, text) : valuesOf(documents[0]);
}

function isMedium({ length }: string): boolean {
  return length > INLINE_LENGTH_MAX && length <= ORDINARY_LENGTH_MAX;
}

/** Variables can make a small file large. */
function growthOf(text: string, variables: Variables | undefined): number {
  if (variables === undefined) return 0;
  const names = text.matchAll(/\$\{(\w+)/g).map(([, name = ""]) => name);
  return lengthOf(names.map((name) => variables.values[name] ?? ""));
}
