import { isScalar, isSeq, parseDocument, visit } from "yaml";
import { isJsonList, isJsonObject, type Json } from "../../../core/model/object/json.ts";

/** The values at a dotted path, through lists. Field names match in any case, as they do for kustomize. */
export function valuesAt(value: Json, path: string): readonly Json[] {
  let values: readonly Json[] = [value];
  for (const field of path.split(".").map(foldCase)) {
    values = values
      .filter(isJsonObject)
      .flatMap((each) => Object.entries(each).filter(([key]) => foldCase(key) === field))
      .flatMap(([, child]) => (isJsonList(child) ? child : [child]));
  }
  return values;
}

export function stringsAt(value: Json, ...paths: readonly string[]): readonly string[] {
  return paths
    .flatMap((path) => valuesAt(value, path))
    .flatMap((each) => (typeof each === "string" && each !== "" ? [each] : []));
}

/** The files that a kustomization names, other than resources, plugins and Helm values. */
export function kustomizationFiles(kustomization: Json): readonly string[] {
  const generators = ["configMapGenerator", "secretGenerator"].flatMap((field) =>
    valuesAt(kustomization, field),
  );
  return [
    ...stringsAt(kustomization, "crds", "configurations", "openapi.path", "replacements.path"),
    ...stringsAt(
      kustomization,
      "patches",
      "patches.path",
      "patchesJson6902.path",
      "patchesStrategicMerge",
    ),
    ...generators.flatMap(generatorFiles),
  ].filter((entry) => !isInline(entry));
}

/** The files that the configuration of a built-in generator or transformer names. */
export function pluginFiles(plugin: Json): readonly string[] {
  return [
    ...stringsAt(plugin, "path", "paths", "replacements.path", "targetFilePath"),
    ...generatorFiles(plugin),
  ].filter((entry) => !isInline(entry));
}

/** Whether an entry is inline YAML. Some fields take either that or a file name. */
export function isInline(entry: string): boolean {
  return entry.includes("\n") || entry.startsWith("{");
}

function generatorFiles(generator: Json): readonly string[] {
  const files = stringsAt(generator, "files").map((entry) => entry.replace(/^[^=]*=/, ""));
  return [...files, ...stringsAt(generator, "envs", "env")];
}

function foldCase(key: string): string {
  return key.toUpperCase().toLowerCase();
}

interface RemoteBase {
  /** The repository's URL, in a form that Git accepts. */
  readonly url: string;
  readonly folder: string;
  readonly ref: string;
}

const REMOTE = /^\s*(?:git::)?(?:https?:|[a-z+]+:\/\/|github\.com[/:]|\w[\w.-]*@[\w.-]+:)/i;

/**
 * Patterns that split a URL's path into repository and folder, in the order that kustomize tries
 * them.
 */
const REPOSITORY_SPLIT_PATTERNS = [
  /^(.*?_git\/[^/]+)(.*)$/,
  /^(.*?)\/\/(.*)$/,
  /^(.*?\.git)(\/.*|)$/,
  /^([^/]+\/[^/]+)(.*)$/,
];

export function isRemote(entry: string): boolean {
  return REMOTE.test(entry);
}

/** Reads kustomize's notation for a folder of a Git repository. `undefined` for the URL of a single file. */
export function parseRemoteBase(entry: string): RemoteBase | undefined {
  const [address = "", query] = entry
    .replace(/^git::/, "")
    .replace(/^github\.com[/:]/i, "https://github.com/")
    .split("?");
  const parameters = new URLSearchParams(query);
  const ref = parameters.get("ref") ?? parameters.get("version") ?? "";
  const [, server = "", path = ""] = /^([a-z+]+:\/\/[^/]*\/|[^/:]+:)(.*)$/i.exec(address) ?? [];
  if (/^https?:/i.test(server) && /\.(?:ya?ml|json)$/.test(path)) return undefined;
  const [, repository = path, folder = ""] =
    REPOSITORY_SPLIT_PATTERNS.find((pattern) => pattern.test(path))?.exec(path) ?? [];
  return { url: server + repository, folder: folder.replace(/^\/+/, "") || ".", ref };
}

/** Replaces list items in a kustomization and leaves every other byte as it is. */
export function replaceEntries(text: string, replacements: ReadonlyMap<string, string>): string {
  let result = "";
  let copiedLength = 0;
  visit(parseDocument(text, { schema: "failsafe" }), {
    Pair(_, { value }) {
      for (const item of isSeq(value) ? value.items.filter(isScalar) : []) {
        const replacement = replacements.get(String(item.value));
        if (replacement === undefined || !item.range) continue;
        const [start, end] = item.range;
        result += text.slice(copiedLength, start) + JSON.stringify(replacement);
        copiedLength = start + text.slice(start, end).trimEnd().length;
      }
      return visit.SKIP;
    },
  });
  return result + text.slice(copiedLength);
}
