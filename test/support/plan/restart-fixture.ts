import { type JsonObject, listAt, objectAt, textAt } from "../../../src/core/model/object/json.ts";
import { uidOf } from "../../../src/core/model/object/live-object.ts";
import type { ObjectAddress } from "../cluster/kube-client.ts";
import { admin } from "../cluster/real-cluster.ts";
import { addressIn, deployment, manifestFiles } from "../manifests/kube-manifests.ts";
import { eventually } from "../runner/eventually.ts";
import { passUntil } from "../stack/stack-helpers.ts";
import { openTestStack, type TestStack, type TestStackOptions } from "../stack/test-stack.ts";

/** Makes the agent watch a Secret or ConfigMap, and restart its consumers when it changes. */
export const WATCH_LABEL = { "lockstep.dev/watched-by": "lockstep" } as const;

/** A short window for batching changes, so that tests need not wait. */
export const SHORT_WINDOW = "secrets: { window: 300ms }";

export function secret(
  name: string,
  data: Readonly<Record<string, string>>,
  labels: JsonObject = WATCH_LABEL,
): JsonObject {
  return {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name, labels },
    type: "Opaque",
    data: Object.fromEntries(
      Object.entries(data).map(([key, text]) => [key, Buffer.from(text).toString("base64")]),
    ),
  };
}

/** A pod spec whose container has these `envFrom` sources. */
export function podWithEnv(...sources: readonly JsonObject[]): JsonObject {
  return { containers: [{ name: "web", image: "web:1.0.0", envFrom: sources }] };
}

export function fromSecret(name: string, options: JsonObject = {}): JsonObject {
  return { secretRef: { name, ...options } };
}

/**
 * Opens a stack, creates `existingObjects` outside Git, commits the manifests, and runs passes
 * until it is in sync.
 */
export async function openInSync(
  manifests: readonly JsonObject[],
  existingObjects: readonly JsonObject[],
  options: TestStackOptions = {},
): Promise<TestStack> {
  const stack = await openTestStack({ config: [SHORT_WINDOW], ...options });
  for (const object of existingObjects) {
    await create(stack, object);
  }
  await stack.commit(manifestFiles(...manifests));
  await passUntil(stack, "it is in sync", ({ inSync }) => inSync);
  return stack;
}

/** Creates an object in the stack's namespace, as a user. */
export async function create(stack: TestStack, object: JsonObject): Promise<void> {
  const metadata = { ...objectAt(object, "metadata"), namespace: stack.namespace };
  await admin().create({ ...object, metadata }, { fieldManager: "person" });
}

/** Changes a Secret's data, as a user. */
export async function setData(
  stack: TestStack,
  name: string,
  data: Readonly<Record<string, string>>,
): Promise<void> {
  const { data: encoded = {} } = secret(name, data);
  const target: ObjectAddress = {
    apiVersion: "v1",
    kind: "Secret",
    namespace: stack.namespace,
    name,
  };
  await admin().patch(target, { merge: { data: encoded } }, { fieldManager: "person" });
}

/** How many pod templates a workload has had, counted by its ReplicaSets or ControllerRevisions. */
export async function countRollouts(stack: TestStack, workload: JsonObject): Promise<number> {
  const { namespace } = stack;
  const live = await admin().get(addressIn(namespace, workload));
  const kind = textAt(workload, "kind") === "Deployment" ? "ReplicaSet" : "ControllerRevision";
  const revisions = await admin().list({ apiVersion: "apps/v1", kind, namespace });
  return revisions.filter((each) =>
    listAt(each, "metadata", "ownerReferences").some(
      (owner) => textAt(owner, "uid") === uidOf(live),
    ),
  ).length;
}

/** Runs passes until each workload has had `rollouts` pod templates and the stack is in sync. */
export async function passUntilRolled(
  stack: TestStack,
  workloads: readonly JsonObject[],
  rollouts: number,
): Promise<void> {
  await eventually(`${rollouts} pod templates`, async () => {
    const { inSync } = await stack.pass();
    const counts = await Promise.all(workloads.map(async (each) => countRollouts(stack, each)));
    return inSync && counts.every((count) => count >= rollouts) ? true : undefined;
  });
}

/** The keys of the pod annotations that trigger restarts: `lockstep.dev/content-…`. */
export async function contentAnnotationKeys(
  stack: TestStack,
  workload: JsonObject,
): Promise<readonly string[]> {
  const live = await admin().get(addressIn(stack.namespace, workload));
  const annotations = objectAt(live, "spec", "template", "metadata", "annotations") ?? {};
  return Object.keys(annotations).filter((key) => key.startsWith("lockstep.dev/content-"));
}

/** A Deployment that reads Secrets as its environment. */
export function secretConsumer(name: string, ...secrets: readonly string[]): JsonObject {
  return deployment(name, { pod: podWithEnv(...secrets.map((each) => fromSecret(each))) });
}
