import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { keyFrom } from "../plan/snapshot-builder.ts";
import { stackDocument } from "./child-stacks.ts";
import type { FakeManager } from "./fake-manager.ts";
import { configMapText } from "./fake-stack.ts";

/** The settings that make a child a parent. */
export const PARENT = { children: { from: ["lockstep"] } };
export const WITHOUT_DB = { "clusters/prod/db.yaml": null };
export const CLAIM = "{ apiVersion: v1, kind: PersistentVolumeClaim, metadata: { name: data } }";
export const CONFIRMATION = "Remove it\n\nLockstep-Confirm-Prune: prod";

export function live({ cluster }: Pick<FakeManager, "cluster">, id: string): JsonObject {
  return cluster.objects.get(keyFrom(id)) ?? {};
}

/** The files of a child that is declared in `folder`, with one ConfigMap of its name. */
export function child(name: string, spec: JsonObject = {}, folder = "clusters/prod") {
  return {
    [`${folder}/${name}.yaml`]: stackDocument(name, { source: { path: name }, ...spec }),
    [`${name}/a.yaml`]: configMapText(name, "1"),
  };
}
