// Source: ksops.go in github.com/viaduct-ai/kustomize-sops.

import { posix } from "node:path";
import { RenderError } from "../../../core/manifests/render/error.ts";
import { SHORT_LEXEMES_MAX } from "../../../core/manifests/yaml/document.ts";
import { isJsonObject, type Json, type JsonObject } from "../../../core/model/object/json.ts";
import { takeTurn } from "../../clock/system-clock.ts";
import { readCanonical } from "./canonical.ts";
import { parseDotenv } from "./ksops-dotenv.ts";
import { stringsAt, valuesAt } from "./references.ts";

const FUNCTION_ANNOTATIONS = ["config.kubernetes.io/function", "config.k8s.io/function"];
const RUNS_KSOPS = /\bpath:\s*["']?(?:\S*\/)?ksops(?![\w./-])/;

/** The configuration of one KSOPS generator. */
export interface Generator {
  readonly config: Json;
  readonly where: string;
}

/** Returns a file that a generator names, with its path in the repository. */
export type ReadFile = (entry: string) => { readonly path: string; readonly bytes: Buffer };

/** A legacy plugin is chosen by its kind, and a function by the program that it names. */
export function isKsops(plugin: Json): boolean {
  const isLegacy =
    stringsAt(plugin, "apiVersion").includes("viaduct.ai/v1") &&
    stringsAt(plugin, "kind").some((kind) => /^ksops(?:-exec)?$/.test(kind));
  const [annotations] = valuesAt(plugin, "metadata.annotations").filter(isJsonObject);
  return (
    isLegacy ||
    FUNCTION_ANNOTATIONS.map((name) => annotations?.[name]).some(
      (text) => typeof text === "string" && RUNS_KSOPS.test(text),
    )
  );
}

/** The files that a generator reads, relative to the kustomization that lists it. */
export function listFiles({ config, where }: Generator): readonly string[] {
  const keys = Object.keys(isJsonObject(config) ? config : {});
  // Generating nothing for a misspelled key would prune the Secrets.
  if (!keys.some((key) => /^(?:files|secretFrom)$/i.test(key))) {
    const what = "the KSOPS generator names no files";
    throw new RenderError({ where, what, expected: "files or secretFrom" });
  }
  return [
    ...stringsAt(config, "files", "secretFrom.envs"),
    ...stringsAt(config, "secretFrom.files", "secretFrom.binaryFiles").map(
      (entry) => splitKey(entry).path,
    ),
  ];
}

/** The objects that KSOPS would print. It takes a turn after each file. */
export async function generate(
  { config }: Generator,
  read: ReadFile,
): Promise<readonly JsonObject[]> {
  const objects: JsonObject[] = [];
  for (const entry of stringsAt(config, "files")) {
    objects.push(...readObjects(read(entry)));
    await takeTurn();
  }
  for (const source of valuesAt(config, "secretFrom").filter(isJsonObject)) {
    objects.push(await buildSecret(source, read));
  }
  return objects;
}

function readObjects({ path, bytes }: ReturnType<ReadFile>): readonly JsonObject[] {
  let objects: readonly JsonObject[] = [];
  try {
    objects = readCanonical(path, String(bytes), SHORT_LEXEMES_MAX);
  } catch (error) {
    // The parser's message may quote a decrypted value.
    if (!(error instanceof RenderError)) throw error;
  }
  if (objects.length > 0) return objects;
  const what = "the file of the KSOPS generator holds no valid manifests";
  throw new RenderError({ where: path, what, expected: "YAML objects, or the file in secretFrom" });
}

async function buildSecret(source: JsonObject, read: ReadFile): Promise<JsonObject> {
  function readKeys(field: string, encoding: BufferEncoding): readonly [string, string][] {
    return stringsAt(source, field)
      .map(splitKey)
      .map(({ key, path }) => [key, read(path).bytes.toString(encoding)]);
  }
  const texts = [...readKeys("files", "utf8")];
  for (const { path, bytes } of stringsAt(source, "envs").map(read)) {
    for (const entry of parseDotenv(path, String(bytes))) texts.push(entry);
    await takeTurn();
  }
  const binaries = readKeys("binaryFiles", "base64");
  const [type] = stringsAt(source, "type");
  return {
    apiVersion: "v1",
    kind: "Secret",
    metadata: valuesAt(source, "metadata")[0] ?? {},
    ...(type !== undefined && { type }),
    ...(texts.length > 0 && { stringData: Object.fromEntries(texts) }),
    ...(binaries.length > 0 && { data: Object.fromEntries(binaries) }),
  };
}

/** Splits `key=path`. Without a key, the file's name is the key. */
function splitKey(entry: string): { readonly key: string; readonly path: string } {
  const index = entry.indexOf("=");
  const path = entry.slice(index + 1);
  return { key: index < 0 ? posix.basename(path) : entry.slice(0, index), path };
}
