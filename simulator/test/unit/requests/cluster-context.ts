import { readFileSync } from "node:fs";
import { isJsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import type { ClusterContext } from "../../../src/kinds/model/resource.ts";
import { watchServedResources } from "../../../src/kinds/served-resources.ts";
import { openStore } from "../../../src/store/memory-store.ts";

const CRDS_FILE = new URL("transcript-crds.json", import.meta.url);
const START = Date.parse("2026-01-01T00:00:00Z");

/**
 * A cluster without controllers and with a fixed clock. It has the namespaces `shop` and `default`,
 * and the CRDs that the requests recorded in `transcripts/` need.
 */
export function openClusterContext(): ClusterContext {
  const store = openStore({ folder: undefined, historyMax: 1_000 });
  let count = 0;
  function nextCount(): number {
    count += 1;
    return count;
  }
  const context: ClusterContext = {
    store,
    servedResources: watchServedResources(store),
    now: () => START,
    randomString: (length) => String(nextCount()).padStart(length, "0"),
    newUid: () => `00000000-0000-4000-8000-${String(nextCount()).padStart(12, "0")}`,
  };
  for (const name of ["default", "shop"]) {
    const labels = { "kubernetes.io/metadata.name": name };
    store.put(
      { group: "", plural: "namespaces", namespace: "", name },
      { kind: "Namespace", apiVersion: "v1", metadata: { name, labels } },
    );
  }
  const crds: unknown = JSON.parse(readFileSync(CRDS_FILE, "utf8"));
  for (const crd of Array.isArray(crds) ? crds.filter(isJsonObject) : []) {
    const name = textAt(crd, "metadata", "name") ?? "";
    const group = "apiextensions.k8s.io";
    store.put({ group, plural: "customresourcedefinitions", namespace: "", name }, crd);
  }
  return context;
}
