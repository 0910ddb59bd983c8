import {
  isJsonObject,
  type JsonObject,
  listAt,
  textAt,
  valueAt,
} from "../../../src/core/model/object/json.ts";
import { type KubeClient, objectAddressOf } from "../cluster/kube-client.ts";
import { eventually } from "../runner/eventually.ts";
import { readElasticCrds } from "./install-elastic-crds.ts";

const CRD = { apiVersion: "apiextensions.k8s.io/v1", kind: "CustomResourceDefinition" };
const NO_FINALIZERS = { merge: { metadata: { finalizers: null } } };
const PREINSTALLED_CRDS = new Set(
  (await readElasticCrds()).map((crd) => objectAddressOf(crd).name),
);

/**
 * Deletes the CRDs that tests have created, with their resources. The next test file may define the
 * same kind differently. Leftovers also slow down each new stack, which lists every served kind.
 */
export async function deleteLeftoverCrds(admin: KubeClient): Promise<void> {
  await eventually("the leftover CRDs are deleted", async () => {
    const leftovers = (await admin.list(CRD)).filter(
      (crd) => !PREINSTALLED_CRDS.has(objectAddressOf(crd).name),
    );
    await Promise.all(leftovers.map(async (crd) => deleteCrd(admin, crd)));
    return leftovers.length === 0;
  }).catch((error: unknown) => {
    // Only logs the error: the file's tests have passed, and most later files are not affected.
    process.stderr.write(`${String(error)}\n`);
  });
}

async function deleteCrd(admin: KubeClient, crd: JsonObject): Promise<void> {
  const version = listAt(crd, "spec", "versions").find((each) => valueAt(each, "served") === true);
  const apiVersion = `${textAt(crd, "spec", "group")}/${textAt(version, "name")}`;
  const path = `/apis/${apiVersion}/${textAt(crd, "spec", "names", "plural")}`;
  const { status, body } = await admin.request({ method: "GET", path });
  const resources = listAt(body, "items").filter(isJsonObject);
  const resourcesWithFinalizers = resources.filter(
    (each) => listAt(each, "metadata", "finalizers").length > 0,
  );
  await Promise.all(
    resourcesWithFinalizers.map(async (each) => admin.patch(objectAddressOf(each), NO_FINALIZERS)),
  );
  const target = { ...CRD, name: objectAddressOf(crd).name };
  await admin.delete(target);
  // Removing the CRD's finalizer speeds up its deletion, but would leave any remaining resources in
  // etcd. So it is removed only if there are none.
  const isEmpty = status === 404 || (status === 200 && resources.length === 0);
  if (isEmpty) await admin.patch(target, NO_FINALIZERS);
}
