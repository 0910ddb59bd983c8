import type { Write } from "../evidence/audit.ts";
import { type Cluster, exists } from "../evidence/cluster.ts";
import type { Evidence } from "../evidence/evidence.ts";
import {
  isNewer,
  isPodOf,
  type KubeObject,
  keyOf,
  targetOf,
  versionOf,
} from "../evidence/objects.ts";
import { type Verdict, type Violation, violationBy } from "../verdict.ts";

/**
 * One comparison of a dependent with its target, counted in `Verdict.cases`. It holds the
 * violations that were found, and is empty if the comparison passed.
 */
type Case = readonly Violation[];

/**
 * Checks that no Deployment runs a newer version than the oldest that its target runs. The target
 * is the Deployment on which it has an `@lockstep` gate. A Deployment counts as running the
 * versions of its pods and of its template, because a pod may start from the template at any time.
 * Only the agent changes images during a run, so any skew is the agent's fault.
 *
 * Concurrent requests have no known order. `cluster.possibly` returns the objects that may have
 * matched a predicate during a write, and `cluster.certainly` those that matched it throughout.
 */
export function checkSkew({ cluster }: Pick<Evidence, "cluster">): Verdict {
  const [upgrades, downgrades, podStarts]: [Case[], Case[], Case[]] = [[], [], []];
  for (const write of cluster.agentWrites) {
    const { object, namespace } = write;
    if (object?.kind !== "Deployment") continue;
    const before = cluster.objectBefore(write);
    if (before !== undefined && versionOf(before) === versionOf(object)) continue;
    // A write is an upgrade if its version is newer than those of the previous template and all
    // pods, and a downgrade if it is older than all. A new Deployment without pods counts as both.
    const running = cluster.possibly(namespace, write, (pod) => isPodOf(pod, object));
    if (before !== undefined) running.push(before);
    if (running.every((each) => isNewer(object, each))) {
      upgrades.push(...checkUpgrade(cluster, write, object));
    }
    if (running.every((each) => isNewer(each, object))) {
      downgrades.push(...checkDowngrade(cluster, write, object));
    }
  }
  for (const namespace of cluster.namespaces()) {
    for (const key of cluster.keys(namespace).filter((each) => each.startsWith("pods/"))) {
      // The first write that shows the pod counts as its start.
      const write = cluster.changes(namespace, key).find(({ state }) => exists(state))?.write;
      if (write?.object !== undefined) podStarts.push(...checkPod(cluster, write, write.object));
    }
  }
  return {
    rule: "no version skew",
    cases: {
      "upgrades of a dependent": upgrades.length,
      "downgrades of a target": downgrades.length,
      "pod starts": podStarts.length,
    },
    violations: [upgrades, downgrades, podStarts].flat(2),
  };
}

/** Checks that the target exists, and has no template or pod that is older than the dependent. */
function checkUpgrade(cluster: Cluster, write: Write, dependent: KubeObject): readonly Case[] {
  const key = targetOf(dependent);
  if (key === undefined) return [];
  const states = cluster.statesDuring(write.namespace, key, write);
  const target = states.findLast(exists);
  const change = `raised to ${versionOf(dependent)}`;
  if (target === undefined) {
    return states.includes("unknown") ? [] : [[violationBy(write, `${change} without ${key}`)]];
  }
  const older = cluster.certainly(
    write.namespace,
    write,
    (each) => isDeploymentOrItsPod(each, target) && isNewer(dependent, each),
  );
  return [
    older.slice(0, 1).map((each) => violationBy(write, `${change} while ${versionText(each)}`)),
  ];
}

/** Checks that no dependent has a template or a pod that is newer than the target. */
function checkDowngrade(cluster: Cluster, write: Write, target: KubeObject): readonly Case[] {
  const change = `lowered to ${versionOf(target)}`;
  return cluster
    .certainly(write.namespace, write, (each) => targetOf(each) === write.key)
    .map((dependent) =>
      cluster
        .certainly(
          write.namespace,
          write,
          (each) => isDeploymentOrItsPod(each, dependent) && isNewer(each, target),
        )
        .slice(0, 1)
        .map((each) => violationBy(write, `${change} while ${versionText(each)}`)),
    );
}

/**
 * Compares a new pod of a dependent with the pods of its target, or a new pod of a target with the
 * pods of its dependents. This finds skew that does not show when a Deployment is written, such as
 * a pod that starts late from an earlier template.
 */
function checkPod(cluster: Cluster, write: Write, pod: KubeObject): readonly Case[] {
  const { namespace } = write;
  const deployments = cluster.certainly(namespace, write, ({ kind }) => kind === "Deployment");
  return deployments.flatMap((dependent) => {
    const target = deployments.find((each) => keyOf(each) === targetOf(dependent));
    if (target === undefined || !(isPodOf(pod, dependent) || isPodOf(pod, target))) return [];
    const skewed = cluster.certainly(namespace, write, (other) =>
      isPodOf(pod, dependent)
        ? isPodOf(other, target) && isNewer(pod, other)
        : isPodOf(other, dependent) && isNewer(other, pod),
    );
    const change = `started at ${versionOf(pod)}`;
    return [
      skewed.slice(0, 1).map((each) => violationBy(write, `${change} while ${versionText(each)}`)),
    ];
  });
}

function isDeploymentOrItsPod(object: KubeObject, deployment: KubeObject): boolean {
  return keyOf(object) === keyOf(deployment) || isPodOf(object, deployment);
}

function versionText(object: KubeObject): string {
  return `${keyOf(object)} is at ${versionOf(object)}`;
}
