import type { Manifest } from "../../../src/core/manifests/manifest.ts";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { type ManifestOptions, manifest } from "../plan/graph-builders.ts";
import { OLD_COMMIT, runningAt } from "../plan/snapshot-builder.ts";

/** Elasticsearch `es` at a version. */
export function es(version: string, overrides: ManifestOptions = {}): Manifest {
  return manifest("Elasticsearch/shop/es", { spec: `{version: ${version}}`, ...overrides });
}

/** Kibana `kb` at a version, which refers to `es`. */
export function kb(version: string, overrides: ManifestOptions = {}): Manifest {
  const spec = `{version: ${version}, elasticsearchRef: {name: es}}`;
  return manifest("Kibana/shop/kb", { spec, ...overrides });
}

/** Beat `b` at 8.19.2, which refers to `es`. */
export function beat(type: string): Manifest {
  const spec = `{version: 8.19.2, type: ${type}, elasticsearchRef: {name: es}}`;
  return manifest("Beat/shop/b", { spec });
}

/** Elasticsearch and Kibana as applied at `OLD_COMMIT`, each running its desired version. */
export function runningPair(esVersion: string, kbVersion: string): readonly JsonObject[] {
  return [
    runningAt(es(esVersion), OLD_COMMIT, esVersion),
    runningAt(kb(kbVersion), OLD_COMMIT, kbVersion),
  ];
}
