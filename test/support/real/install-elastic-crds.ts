import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { parse } from "yaml";
import {
  isJsonObject,
  type JsonObject,
  listAt,
  textAt,
} from "../../../src/core/model/object/json.ts";
import { type KubeClient, objectAddressOf } from "../cluster/kube-client.ts";
import { eventually } from "../runner/eventually.ts";

const FIXTURE = join(import.meta.dirname, "../../fixtures/elastic-crds.yaml");

/** Installs the test CRDs of the Elastic kinds and waits until they are served. */
export async function installElasticCrds(admin: KubeClient): Promise<void> {
  const crds = await readElasticCrds();
  await Promise.all(
    crds.map(async (crd) => admin.apply(crd, { fieldManager: "elastic-operator" })),
  );
  await Promise.all(crds.map(async (crd) => untilServed(admin, crd)));
}

/** The CRDs that every control plane of the tests starts with. */
export async function readElasticCrds(): Promise<readonly JsonObject[]> {
  const file: unknown = parse(await readFile(FIXTURE, "utf8"));
  return isJsonObject(file) ? listAt(file, "items").filter(isJsonObject) : [];
}

async function untilServed(admin: KubeClient, crd: JsonObject): Promise<void> {
  await eventually(`${objectAddressOf(crd).name} is established`, async () =>
    isEstablished(await admin.get(objectAddressOf(crd))),
  );
  const group = textAt(crd, "spec", "group") ?? "";
  const version = textAt(crd, "spec", "versions", 0, "name") ?? "";
  const kind = textAt(crd, "spec", "names", "kind") ?? "";
  // Discovery and storage become available a moment after the CRD is established.
  await eventually(`${kind} can be listed`, async () =>
    admin.list({ apiVersion: `${group}/${version}`, kind }),
  );
}

function isEstablished(crd: JsonObject): boolean {
  return listAt(crd, "status", "conditions").some(
    (each) => textAt(each, "type") === "Established" && textAt(each, "status") === "True",
  );
}
