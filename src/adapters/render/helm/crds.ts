import { LRUCache } from "lru-cache";
import { parseFile } from "../../../core/manifests/parsing/file.ts";
import { listAt, textAt, valueAt } from "../../../core/model/object/json.ts";
import { sha256Hex } from "../../digest/digests.ts";

const CACHED_FILES_MAX = 1_000;

/** Finds the APIs that CRDs define. Results are cached, because CRD files are often huge. */
export class CrdApis {
  readonly #cache = new LRUCache<string, readonly string[]>({
    maxSize: CACHED_FILES_MAX,
    sizeCalculation: () => 1,
  });

  /** The APIs in these YAML files, sorted, as `example.org/v1` and `example.org/v1/Widget`. */
  definedIn(texts: readonly string[]): readonly string[] {
    const names = texts.flatMap((text) => {
      const key = sha256Hex(text);
      const apis = this.#cache.get(key) ?? parseApis(text);
      this.#cache.set(key, apis);
      return apis;
    });
    return [...new Set(names)].toSorted();
  }
}

function parseApis(text: string): readonly string[] {
  const parsed = parseFile({ path: "crds.yaml", text, allowsRepeatedKeys: true });
  return (parsed.ok ? parsed.value.manifests : parsed.readableManifests)
    .filter(({ id }) => id.kind === "CustomResourceDefinition")
    .flatMap(({ body }) =>
      listAt(body, "spec", "versions")
        .filter((version) => valueAt(version, "served") === true)
        .map((version) => `${textAt(body, "spec", "group")}/${textAt(version, "name")}`)
        .flatMap((api) => [api, `${api}/${textAt(body, "spec", "names", "kind")}`]),
    );
}
