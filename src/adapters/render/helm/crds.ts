import { LRUCache } from "lru-cache";
import { listAt, textAt, valueAt } from "../../../core/model/object/json.ts";
import { parseFileAsync } from "../../../workers/parsing.ts";
import { takeTurn } from "../../clock/system-clock.ts";
import { sha256Hex } from "../../digest/digests.ts";
import type { Files } from "../build/inputs.ts";
import { isInChartFolder } from "../build/pinned-copies.ts";

const CACHED_FILES_MAX = 1_000;

/** A schema in block style, which is nearly all of a CRD's text. */
const SCHEMA = /^( +)openAPIV3Schema:\r?\n(?:(?:\1 .*)?\r?\n)+/gm;

/** By the file's digest, because CRD files are often huge. */
const apisByFile = new LRUCache<string, readonly string[]>({
  maxSize: CACHED_FILES_MAX,
  sizeCalculation: () => 1,
});

/** The files that Helm takes for CRDs: those in a `crds/` folder beside a Chart.yaml. */
export function selectCrdFiles(files: Files): readonly Buffer[] {
  return [...files]
    .filter(([path]) => /\.(?:ya?ml|json)$/i.test(path))
    .filter(([path]) => isInChartFolder(path, "crds", files))
    .map(([, bytes]) => bytes);
}

/** The APIs that the CRDs in these files define, sorted, as `example.org/v1` and `example.org/v1/Widget`. */
export async function findDefinedApis(files: readonly Buffer[]): Promise<readonly string[]> {
  const names = new Set<string>();
  for (const bytes of files) {
    // Helm prints a file with other white space at its end, and both must have the same key.
    const key = sha256Hex(bytes.subarray(0, bytes.findLastIndex((byte) => byte > 0x20) + 1));
    const apis = apisByFile.get(key) ?? (await parseApis(String(bytes)));
    apisByFile.set(key, apis);
    for (const api of apis) names.add(api);
  }
  return [...names].toSorted();
}

async function parseApis(text: string): Promise<readonly string[]> {
  const file = { path: "crds.yaml", text, allowsRepeatedKeys: true };
  await takeTurn();
  const outline = await parseFileAsync({ ...file, text: text.replaceAll(SCHEMA, "") });
  // It is invalid if, for example, an alias refers to an anchor in a schema.
  const parsed = outline.ok ? outline : await parseFileAsync(file);
  return (parsed.ok ? parsed.value.manifests : parsed.readableManifests)
    .filter(({ id }) => id.kind === "CustomResourceDefinition")
    .flatMap(({ body }) =>
      listAt(body, "spec", "versions")
        .filter((version) => valueAt(version, "served") === true)
        .map((version) => `${textAt(body, "spec", "group")}/${textAt(version, "name")}`)
        .flatMap((api) => [api, `${api}/${textAt(body, "spec", "names", "kind")}`]),
    );
}
