import { mergePatch } from "../../../simulator/src/requests/patch/patch-formats.ts";
import { isJsonObject, type JsonObject, textAt } from "../../../src/core/model/object/json.ts";
import { type ObjectAddress, objectAddressOf } from "../cluster/kube-client.ts";
import { admin } from "../cluster/real-cluster.ts";
import { withMetadata } from "../manifests/kube-manifests.ts";
import type { ForeignChange, StateObject } from "./random-object.ts";

const LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration";
const CLIENT_SIDE_MANAGER = "kubectl-client-side-apply";

/** Creates an object before the stack exists, as `kubectl apply` or another GitOps agent would. */
export async function createUnmanaged(body: JsonObject, isClientSide: boolean): Promise<void> {
  const labelled = mergePatch(body, { metadata: { labels: { theirs: "1" } } });
  if (!isJsonObject(labelled)) return;
  await (isClientSide
    ? admin().create(withLastApplied(labelled), { fieldManager: CLIENT_SIDE_MANAGER })
    : admin().apply(labelled, { fieldManager: "kustomize-controller" }));
}

/** Makes the object's foreign change, if the live object exists. */
export async function applyForeignChange(
  { foreignChange, template }: Pick<StateObject, "foreignChange" | "template">,
  body: JsonObject,
): Promise<void> {
  const target = objectAddressOf(body);
  if (foreignChange === "nothing" || (await admin().find(target)) === undefined) return;
  await FOREIGN_CHANGES[foreignChange]({ target, body, edits: template.edits });
}

interface ChangeContext {
  readonly target: ObjectAddress;
  readonly body: JsonObject;
  readonly edits: StateObject["template"]["edits"];
}

const FOREIGN_CHANGES: Readonly<
  Record<Exclude<ForeignChange, "nothing">, (context: ChangeContext) => Promise<void>>
> = {
  change: async ({ target, edits }) => patchAs("kubectl-edit", target, edits.change),
  add: async ({ target, edits }) => patchAs("kubectl-edit", target, edits.add),
  remove: async ({ target, edits }) => patchAs("k9s", target, edits.remove),
  async "change and add"({ target, edits }) {
    await patchAs("k9s", target, edits.change);
    // Imitates a browser-based dashboard. The server derives its manager name from the User-Agent.
    await patchAs("Mozilla", target, edits.add);
  },
  async "co-own it"({ body }) {
    await admin().apply(withoutStringData(body), {
      fieldManager: "kustomize-controller",
      force: true,
    });
  },
  async "apply it client-side"({ target, body, edits }) {
    const next = mergePatch(withoutStringData(body), edits.add);
    if (isJsonObject(next)) await patchAs(CLIENT_SIDE_MANAGER, target, withLastApplied(next));
  },
  async delete({ target }) {
    await admin().delete(target);
  },
  async "strip its labels"({ target }) {
    const labels = { "lockstep.dev/stack": null, "applyset.kubernetes.io/part-of": null };
    await patchAs("kubectl-label", target, { metadata: { labels } });
  },
  async "give it to another stack"({ target }) {
    const labels = { "lockstep.dev/stack": "another" };
    await patchAs("another-agent", target, { metadata: { labels } });
  },
  async "add a finalizer"({ target }) {
    await patchAs("x-tool", target, { metadata: { finalizers: ["example.com/hold"] } });
  },
  async "delete it with a finalizer"(context) {
    await FOREIGN_CHANGES["add a finalizer"](context);
    await admin().delete(context.target);
  },
};

async function patchAs(
  fieldManager: string,
  target: ObjectAddress,
  patch: JsonObject,
): Promise<void> {
  await admin().patch(target, { merge: patch }, { fieldManager });
}

function withLastApplied(body: JsonObject): JsonObject {
  return withMetadata(body, { annotations: { [LAST_APPLIED]: `${JSON.stringify(body)}\n` } });
}

/** Converts `stringData` to `data`, which is what the server stores and what other managers own. */
function withoutStringData({ stringData, ...body }: JsonObject): JsonObject {
  if (!isJsonObject(stringData)) return body;
  const data = Object.keys(stringData).map((key): readonly [string, string] => [
    key,
    Buffer.from(textAt(stringData, key) ?? "").toString("base64"),
  ]);
  return { ...body, data: Object.fromEntries(data) };
}
