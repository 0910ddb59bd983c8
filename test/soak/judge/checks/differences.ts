import { isDeepStrictEqual } from "node:util";
import type { Span } from "../evidence/audit.ts";
import { type Cluster, exists } from "../evidence/cluster.ts";
import {
  hasCondition,
  isHook,
  isPodOf,
  type KubeObject,
  keyOf,
  podSpecOf,
  STACK_LABEL,
} from "../evidence/objects.ts";
import type { Content } from "../evidence/render.ts";
import { PROTECTED_KEY } from "./deletes.ts";

export interface Difference {
  readonly object: string;
  /** The audit id of the object's last write. */
  readonly auditId: string | undefined;
  readonly message: string;
}

/**
 * Lists that may be longer in the cluster than in Git, because admission adds the service account's
 * token and default tolerations to a pod.
 */
const EXTENDED_LISTS = new Set(["volumes", "volumeMounts", "tolerations"]);

export interface Scope {
  readonly namespace: string;
  /**
   * If set, only the orphans of this stack count. After a child is renamed, its earlier orphans
   * still have the label of its former name.
   */
  readonly stack?: string;
}

/** Finds something that kept a namespace out of sync with Git during the whole span. */
export function findDifference(
  cluster: Cluster,
  { namespace, stack }: Scope,
  content: Content,
  span: Span,
): Difference | undefined {
  function describe(key: string, message: string): Difference {
    const auditId = cluster.changesDuring(namespace, key, span).at(-1)?.write.auditId;
    return { object: `${namespace}/${key}`, auditId, message };
  }
  for (const [key, desired] of content) {
    const states = cluster.statesDuring(namespace, key, span);
    if (states.includes("unknown")) continue;
    const objects = states.filter(exists);
    if (isHook(desired) && states.includes("absent")) {
      // A hook may be deleted once it has completed, so its last run counts.
      const past = cluster.statesDuring(namespace, key, { startMs: 0, endMs: span.startMs });
      objects.unshift(...past.filter(exists).slice(-1));
    }
    const messages = objects.map((live) => explainDifference(desired, live));
    if (!messages.includes(undefined)) return describe(key, messages.at(-1) ?? "is missing");
  }
  const deployments = [...content.values()].filter(({ kind }) => kind === "Deployment");
  const [leftover] = cluster.certainly(namespace, span, (live) =>
    live.kind === "Pod"
      ? deployments.some((each) => isPodOf(live, each) && !contains(live.spec, podSpecOf(each)))
      : live.metadata.labels?.[STACK_LABEL] !== undefined &&
        (stack === undefined || live.metadata.labels[STACK_LABEL] === stack) &&
        !content.has(keyOf(live)) &&
        !PROTECTED_KEY.test(keyOf(live)),
  );
  if (leftover === undefined) return undefined;
  return describe(keyOf(leftover), leftover.kind === "Pod" ? "is an old pod" : "is not in Git");
}

function explainDifference(desired: KubeObject, live: KubeObject): string | undefined {
  const hasSameData = desired.data === undefined || isDeepStrictEqual(desired.data, live.data);
  if (!hasSameData || !contains(live, desired)) return "differs from Git";
  if (live.kind === "Job") return hasCondition(live, "Complete") ? undefined : "has not completed";
  if (live.metadata.deletionTimestamp !== undefined) return "is being deleted";
  if (live.kind !== "Deployment") return undefined;
  const { observedGeneration, replicas, updatedReplicas, availableReplicas } = live.status ?? {};
  const isRolledOut =
    observedGeneration === live.metadata.generation &&
    [replicas, updatedReplicas, availableReplicas].every(
      (count = 0) => count === live.spec?.replicas,
    );
  return isRolledOut ? undefined : "is not rolled out";
}

/** Whether the live value has every field that Git sets. The server adds defaults, and drops empty values. */
function contains(live: unknown, desired: unknown, field = ""): boolean {
  if (typeof desired !== "object" || desired === null) return live === desired || desired === null;
  if (typeof live !== "object" || live === null) return Object.keys(desired).length === 0;
  const isList = Array.isArray(desired) && Array.isArray(live) && !EXTENDED_LISTS.has(field);
  if (isList && live.length !== desired.length) return false;
  return Object.entries(desired).every(([key, value]) =>
    contains(Reflect.get(live, key), value, key),
  );
}
