import {
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
} from "../../../src/core/model/object/json.ts";
import { resourceVersionOf } from "../../../src/core/model/object/live-object.ts";
import { KubeError, type ObjectAddress, objectAddressOf } from "../cluster/kube-client.ts";
import { admin } from "../cluster/real-cluster.ts";
import { withMetadata } from "../manifests/kube-manifests.ts";
import { entryOf } from "../ownership/managed-fields.ts";
import type { FuzzKind } from "./kinds.ts";
import { mergeParts } from "./merge-parts.ts";
import type { Creation, ForeignWrite, FuzzCase } from "./random-case.ts";

/** The field manager that the test stacks list in `ownership.allow`, so its fields are kept. */
export const ALLOWED_MANAGER = "tuner";
/** The name that the test stacks list in `renamedFrom`, used here as a field manager. */
export const EARLIER_MANAGER_NAME = "oldstep";
const LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration";

export function addressIn(namespace: string, { kind, name }: FuzzCase): ObjectAddress {
  return { apiVersion: kind.apiVersion, kind: kind.kind, namespace, name };
}

/** Creates the object as it was before the first sync. */
export async function createInitialObject(fuzzCase: FuzzCase, namespace: string): Promise<void> {
  const { preexisting } = fuzzCase;
  const body = mergeParts(preexisting, { metadata: { namespace } });
  await CREATORS[fuzzCase.creation](body, fuzzCase);
}

/** How each `Creation` is done. `our name` is Lockstep's field manager, and a `peer` is Argo CD. */
const CREATORS: Readonly<
  Record<Creation, (body: JsonObject, fuzzCase: FuzzCase) => Promise<unknown>>
> = {
  none: async () => undefined,
  "kubectl apply": async (body) =>
    admin().create(withMetadata(body, { annotations: { [LAST_APPLIED]: JSON.stringify(body) } }), {
      fieldManager: "kubectl-client-side-apply",
    }),
  "kubectl create": async (body) => admin().create(body, { fieldManager: "kubectl-create" }),
  "our name, Update": async (body) => admin().create(body, { fieldManager: "lockstep" }),
  "an earlier name": async (body) => admin().apply(body, { fieldManager: EARLIER_MANAGER_NAME }),
  "a peer's apply": async (body) => admin().apply(body, { fieldManager: "argocd-controller" }),
  "unnamed client": async (body) => admin().create(body),
  async reset(body) {
    await admin().create(body, { fieldManager: "somebody" });
    await resetManagedFields(objectAddressOf(body));
  },
  "another version": async (body, { kind }) =>
    admin().create(
      { ...body, apiVersion: kind.otherVersion ?? kind.apiVersion },
      { fieldManager: "kubectl-create" },
    ),
};

/** Writes to a live object as a client other than Lockstep. A rejected write is skipped. */
export async function tryForeignWrite(
  write: ForeignWrite,
  fuzzCase: FuzzCase,
  namespace: string,
): Promise<void> {
  try {
    await sendForeignWrite(write, fuzzCase, addressIn(namespace, fuzzCase));
  } catch (error) {
    if (!(error instanceof KubeError) || error.status >= 500) throw error;
  }
}

// oxlint-disable-next-line complexity -- one case for each kind of write
async function sendForeignWrite(
  { writeKind, manager, part, addition }: ForeignWrite,
  { kind, firstManifest }: FuzzCase,
  target: ObjectAddress,
): Promise<void> {
  const emptyManifest = emptyManifestOf(target);
  const otherVersionTarget = { ...target, apiVersion: kind.otherVersion ?? kind.apiVersion };
  const emptyManifestAtOtherVersion = emptyManifestOf(otherVersionTarget);
  switch (writeKind) {
    case "co-own a part":
      await applyAs(manager, mergeParts(emptyManifest, part.fields));
      return;
    case "co-own all":
      await applyAs(manager, mergeParts(firstManifest, emptyManifest));
      return;
    case "copy our entry":
      await copyLockstepEntry(target, { manager });
      return;
    case "copy our entry as legacy":
      await copyLockstepEntry(target, { manager: "kubectl-client-side-apply" });
      return;
    case "copy our entry as ancient-changes":
      await copyLockstepEntry(target, { manager: "ancient-changes" });
      return;
    case "co-own at another version":
      await applyAs(manager, mergeParts(emptyManifestAtOtherVersion, part.fields));
      return;
    case "add by apply":
      await applyAs(manager, mergeParts(emptyManifest, addition));
      return;
    case "add by update":
      await updateAs(manager, target, addition);
      return;
    case "add at another version":
      await updateAs(manager, otherVersionTarget, addition);
      return;
    case "change a part":
      await updateAs(manager, target, withChangedValues(part.fields));
      return;
    case "change a part and change it back":
      await updateAs(manager, target, withChangedValues(part.fields));
      await updateAs(manager, target, part.fields);
      return;
    case "allowed: add by update":
      await updateAs(ALLOWED_MANAGER, target, kind.allowedAddition);
      return;
    case "allowed: add by apply":
      await applyAs(ALLOWED_MANAGER, mergeParts(emptyManifest, kind.allowedAddition));
      return;
    case "allowed: co-own a part":
      await applyAs(ALLOWED_MANAGER, mergeParts(emptyManifest, part.fields));
      return;
    case "reset":
      await resetManagedFields(target);
      return;
    case "strip our entry":
      await removeLockstepEntry(target);
      return;
    case "twelve managers":
      await writeAsTwelveManagers(target);
      return;
    case "write status":
      await writeStatus(target, kind);
      return;
    case "scale":
      await scale(target, kind);
      return;
    case "add a finalizer":
      await admin().patch(
        target,
        { merge: { metadata: { finalizers: ["example.com/hold"] } } },
        { fieldManager: "x-tool" },
      );
      return;
    case "forge our name":
      await updateAs("lockstep", target, addition);
  }
}

async function applyAs(fieldManager: string, body: JsonObject): Promise<void> {
  await admin().apply(body, { fieldManager, force: true });
}

/** Updates the object with a GET and a PUT, as an editor does. */
async function updateAs(
  fieldManager: string,
  target: ObjectAddress,
  fields: JsonObject,
): Promise<void> {
  const live = await admin().get(target);
  await admin().update(mergeParts(live, fields), { fieldManager });
}

/** Changes some values, but keeps the shape and the merge keys. */
function withChangedValues(fields: JsonObject): JsonObject {
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]): [string, Json] => [
      name,
      changedValue(name, value),
    ]),
  );
}

function changedValue(name: string, value: Json): Json {
  if (isJsonObject(value)) return withChangedValues(value);
  if (Array.isArray(value)) {
    return value.map((item: Json) => (isJsonObject(item) ? withChangedValues(item) : item));
  }
  if (["name", "protocol", "operator", "key"].includes(name)) return value;
  if (typeof value === "number" && !/port/i.test(name)) return value + 1;
  return name === "value" || name === "a" ? "changed" : value;
}

/** Adds a copy of Lockstep's `managedFields` entry, as an Update by another manager. */
async function copyLockstepEntry(
  target: ObjectAddress,
  { manager }: { readonly manager: string },
): Promise<void> {
  const live = await admin().get(target);
  const lockstepEntry = entryOf(live, "lockstep Apply");
  // If the manager already has an entry, the copy would replace it and leave its fields unowned.
  if (lockstepEntry === undefined || entryOf(live, `${manager} Update`) !== undefined) return;
  const copy = { ...lockstepEntry, manager, operation: "Update" };
  await replaceManagedFields(target, live, [...listAt(live, "metadata", "managedFields"), copy]);
}

async function removeLockstepEntry(target: ObjectAddress): Promise<void> {
  const live = await admin().get(target);
  const lockstepEntry = entryOf(live, "lockstep Apply");
  const others = listAt(live, "metadata", "managedFields").filter(
    (entry) => entry !== lockstepEntry,
  );
  if (others.length > 0) await replaceManagedFields(target, live, others);
}

async function replaceManagedFields(
  target: ObjectAddress,
  live: JsonObject,
  entries: readonly Json[],
): Promise<void> {
  const json = [
    { op: "replace", path: "/metadata/managedFields", value: entries },
    { op: "replace", path: "/metadata/resourceVersion", value: resourceVersionOf(live) },
  ];
  await admin().patch(target, { json }, { fieldManager: "forger" });
}

async function resetManagedFields(target: ObjectAddress): Promise<void> {
  await admin().patch(
    target,
    { merge: { metadata: { managedFields: [{}] } } },
    { fieldManager: "resetter" },
  );
}

/** The server keeps ten Update entries, so twelve make it merge the oldest into `ancient-changes`. */
async function writeAsTwelveManagers(target: ObjectAddress): Promise<void> {
  for (let index = 0; index < 12; index += 1) {
    const labels = { [`many-${index}`]: "1" };
    await admin().patch(
      target,
      { merge: { metadata: { labels } } },
      { fieldManager: `many-${index}` },
    );
  }
}

async function writeStatus(target: ObjectAddress, { status }: FuzzKind): Promise<void> {
  if (status === undefined) return;
  await admin().patch(
    target,
    { merge: { status } },
    { fieldManager: "operator", subresource: "status" },
  );
}

async function scale(target: ObjectAddress, { kind }: FuzzKind): Promise<void> {
  if (kind !== "Deployment") return;
  const merge = { spec: { replicas: 4 } };
  await admin().patch(target, { merge }, { fieldManager: "kubectl", subresource: "scale" });
}

function emptyManifestOf({ apiVersion, kind, name, namespace }: ObjectAddress): JsonObject {
  return { apiVersion, kind, metadata: { name, namespace: namespace ?? "" } };
}
