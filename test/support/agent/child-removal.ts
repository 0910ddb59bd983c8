import { type JsonObject, objectAt } from "../../../src/core/model/object/json.ts";
import { uidOf } from "../../../src/core/model/object/live-object.ts";
import { keyFrom } from "../plan/snapshot-builder.ts";
import { stackDocument } from "./child-stacks.ts";
import { type FakeManager, runFakeManager } from "./fake-manager.ts";
import { configMapText } from "./fake-stack.ts";

/** The settings that let a child stack declare children of its own, as `Stack` documents. */
export const PARENT = { children: { from: ["lockstep"] } };
/** The file changes of a commit that deletes the declaration of the child `db`. */
export const WITHOUT_DB = { "clusters/prod/db.yaml": null };
export const CLAIM = "{ apiVersion: v1, kind: PersistentVolumeClaim, metadata: { name: data } }";
/** A commit message that confirms pruning in `prod`, the parent stack that `runParent` starts. */
export const CONFIRM_PRUNE_COMMIT_MESSAGE = "Remove it\n\nLockstep-Confirm-Prune: prod";

/** The live object with this id, or an empty object if it is absent. */
export function live({ cluster }: Pick<FakeManager, "cluster">, id: string): JsonObject {
  return cluster.objects.get(keyFrom(id)) ?? {};
}

/** The files of a child stack: its declaration in `folder`, and a ConfigMap with the child's name. */
export function child(name: string, spec: JsonObject = {}, folder = "clusters/prod") {
  return {
    [`${folder}/${name}.yaml`]: stackDocument(name, { source: { path: name }, ...spec }),
    [`${name}/a.yaml`]: configMapText(name, "1"),
  };
}

/** A manager on a cluster that sets creation times. */
export function runWithCreationTimes(): FakeManager {
  const manager = runFakeManager();
  const { clock, cluster } = manager;
  const put = cluster.put.bind(cluster);
  const createdAt = new Map<string, string>();
  cluster.put = (object) => {
    const creationTimestamp = createdAt.get(uidOf(object)) ?? new Date(clock.now()).toISOString();
    createdAt.set(uidOf(object), creationTimestamp);
    return put({ ...object, metadata: { ...objectAt(object, "metadata"), creationTimestamp } });
  };
  return manager;
}
