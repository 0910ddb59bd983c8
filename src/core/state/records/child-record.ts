import { stackObjectName } from "../../model/base/stack-object-name.ts";
import { type JsonObject, textAt } from "../../model/object/json.ts";
import { createdAt, idOf, labelOf } from "../../model/object/live-object.ts";

/** The labels on the state ConfigMap of a child stack. A configured stack has neither. */
export const CHILD_LABELS = { parent: "lockstep.dev/child-of", root: "lockstep.dev/root" } as const;

/** The key of `ChildRecord.settings` in the state ConfigMap. */
export const CHILD_SETTINGS_KEY = "child.json";

/** Stored in a child's state ConfigMap, so that the child can be found and pruned without Git. */
export interface ChildRecord {
  readonly parent: string;
  /** The child's topmost ancestor, which is a stack in the configuration file. */
  readonly root: string;
  /** JSON: the settings for a prune, and the last valid declaration. It never has Helm values or variables. */
  readonly settings: string;
}

/** A child as its state ConfigMap records it. */
export interface RecordedChild extends ChildRecord {
  readonly name: string;
  /** When its state ConfigMap was created, in RFC 3339. */
  readonly createdAt?: string;
  /** Whether the child has a Helm release. */
  readonly hasRelease: boolean;
  /**
   * Set if a Flux or Argo CD object among the child's own manifests forbids pruning. A removed child
   * no longer reads those manifests.
   */
  readonly keptBecause?: string;
}

/** Reads a child's record. `undefined` unless the object is the state ConfigMap of a child stack. */
export function readRecordedChild(stateConfigMap: JsonObject): RecordedChild | undefined {
  const parent = labelOf(stateConfigMap, CHILD_LABELS.parent);
  const root = labelOf(stateConfigMap, CHILD_LABELS.root);
  // Check the name too: a tenant can set these labels, but cannot use this name prefix in the
  // agent's namespace.
  const prefix = stackObjectName("");
  const { name } = idOf(stateConfigMap);
  if (parent === undefined || root === undefined || !name.startsWith(prefix)) return undefined;
  const settings = textAt(stateConfigMap, "data", CHILD_SETTINGS_KEY) ?? "";
  const hasRelease = textAt(stateConfigMap, "data", "release") !== undefined;
  const keptBecause = textAt(stateConfigMap, "data", "keptBecause");
  const child = { name: name.slice(prefix.length), parent, root, settings, hasRelease };
  const time = createdAt(stateConfigMap);
  return {
    ...child,
    ...(time && { createdAt: time }),
    ...(keptBecause !== undefined && { keptBecause }),
  };
}
