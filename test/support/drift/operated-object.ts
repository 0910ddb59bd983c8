import { blameObject } from "../../../src/agent/operations/blame.ts";
import { type JsonObject, objectAt } from "../../../src/core/model/object/json.ts";
import { idOf } from "../../../src/core/model/object/live-object.ts";
import type { StackStatus } from "../../../src/core/state/status/status-document.ts";
import { objectAddressOf } from "../cluster/kube-client.ts";
import { admin } from "../cluster/real-cluster.ts";
import { addressIn, manifestFiles } from "../manifests/kube-manifests.ts";
import { eventually } from "../runner/eventually.ts";
import { passUntil, runPasses } from "../stack/stack-helpers.ts";
import { openTestStack, type TestStack, type TestStackOptions } from "../stack/test-stack.ts";
import { untilWatchDelivers } from "../stack/until-watch-delivers.ts";

/** Installs a CRD with a status subresource and no schema, and waits until its kind is served. */
export async function serveKind(kind: string, group: string, subresources: JsonObject = {}) {
  const plural = `${kind.toLowerCase()}s`;
  const openAPIV3Schema = { type: "object", "x-kubernetes-preserve-unknown-fields": true };
  const version = { name: "v1", served: true, storage: true, schema: { openAPIV3Schema } };
  const versions = [{ ...version, subresources: { status: {}, ...subresources } }];
  await admin().create({
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${plural}.${group}` },
    spec: { group, scope: "Namespaced", names: { kind, plural }, versions },
  });
  await eventually(`${kind} is served`, async () =>
    admin().list({ apiVersion: `${group}/v1`, kind }),
  );
}

/** An object that is in Git. Lockstep, operators and people all write to its live copy. */
export class OperatedObject {
  stack: TestStack;
  readonly #manifest: JsonObject;
  readonly #options: TestStackOptions;

  private constructor(stack: TestStack, manifest: JsonObject, options: TestStackOptions) {
    this.stack = stack;
    this.#manifest = manifest;
    this.#options = options;
  }

  /** Opens a stack and applies the manifests. The first is the object under test. */
  static async open(options: TestStackOptions, manifest: JsonObject, ...others: JsonObject[]) {
    const object = new OperatedObject(await openTestStack(options), manifest, options);
    await object.commit(manifest, ...others);
    return object;
  }

  get target() {
    const target = objectAddressOf(this.#manifest);
    return target.kind.endsWith("WebhookConfiguration")
      ? target
      : addressIn(this.stack.namespace, this.#manifest);
  }

  async commit(...manifests: JsonObject[]): Promise<StackStatus> {
    const commit = await this.stack.commit(manifestFiles(...manifests));
    await passUntil(this.stack, "the commit is applied", ({ objects }) =>
      objects.some(
        ({ id, appliedRevision }) =>
          id.split(/[./]/)[0] === this.target.kind && appliedRevision === commit,
      ),
    );
    return this.reconcile();
  }

  async patch(fieldManager: string, merge: JsonObject, subresource = ""): Promise<void> {
    await admin().patch(this.target, { merge }, { fieldManager, subresource });
  }

  /** Reads the whole object and sends it back with this spec, as a typed Go client does. */
  async update(fieldManager: string, spec: JsonObject, metadata: JsonObject = {}): Promise<void> {
    const live = await this.live();
    const annotations = {
      ...objectAt(live, "metadata", "annotations"),
      ...objectAt(metadata, "annotations"),
    };
    const mergedMetadata = { ...objectAt(live, "metadata"), ...metadata, annotations };
    await admin().update({ ...live, metadata: mergedMetadata, spec }, { fieldManager });
  }

  async reconcile(): Promise<StackStatus> {
    await untilWatchDelivers(this.stack, this.target);
    await runPasses(this.stack, 1);
    await untilWatchDelivers(this.stack, this.target);
    return this.stack.pass();
  }

  /** Restarts the agent on the same objects and repository, without its in-memory state. */
  async restart(config = this.#options.config ?? []): Promise<StackStatus> {
    this.stack = await openTestStack({ ...this.#options, config, reuseFrom: this.stack });
    await this.stack.pass();
    return this.reconcile();
  }

  async live(): Promise<JsonObject> {
    return admin().get(this.target);
  }

  /** What `lockstep blame` says about each owner of a path or, if it has none, why it is unmanaged. */
  async explainOwners(path: string): Promise<string> {
    const result = await blameObject(this.stack.reconciler, idOf(await this.live()));
    if (result.kind !== "found") throw new Error(`blame answers ${result.kind}`);
    const { fields, unowned = [] } = result.blame;
    const owners = fields.find((each) => each.path === path)?.owners;
    return (owners ?? unowned.filter((each) => each.path === path))
      .map(({ why }) => why)
      .join("; ");
  }
}
