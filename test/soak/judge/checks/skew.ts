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

/** One examined case: its violations, if any. */
type Case = readonly Violation[];

/**
 * Checks that a dependent never runs a higher version than the lowest version of its target, the
 * Deployment that it depends on. A Deployment counts as running the versions of its pods and also
 * that of its template, because a pod may start from the template at any time. Only the agent
 * changes images during a run, so no skew is excused.
 */
export function checkSkew({ cluster }: Pick<Evidence, "cluster">): Verdict {
  const [upgrades, downgrades, podStarts]: [Case[], Case[], Case[]] = [[], [], []];
  for (const write of cluster.agentWrites) {
    const { object, namespace } = write;
    if (object?.kind !== "Deployment") continue;
    const before = cluster.objectBefore(write);
    if (before !== undefined && versionOf(before) === versionOf(object)) continue;
    const running = cluster.possibly(namespace, write, (pod) => isPodOf(pod, object));
    if (before !== undefined) running.push(before);
    if (running.every((each) => isNewer(object, each))) {
      upgrades.push(...judgeUpgrade(cluster, write, object));
    }
    if (running.every((each) => isNewer(each, object))) {
      downgrades.push(...judgeDowngrade(cluster, write, object));
    }
  }
  for (const namespace of cluster.namespaces()) {
    for (const key of cluster.keys(namespace).filter((each) => each.startsWith("pods/"))) {
      const write = cluster.changes(namespace, key).find(({ state }) => exists(state))?.write;
      if (write?.object !== undefined) podStarts.push(...judgePod(cluster, write, write.object));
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

function judgeUpgrade(cluster: Cluster, write: Write, dependent: KubeObject): readonly Case[] {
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
    (each) => isPartOf(each, target) && isNewer(dependent, each),
  );
  return [older.slice(0, 1).map((each) => violationBy(write, `${change} while ${describe(each)}`))];
}

function judgeDowngrade(cluster: Cluster, write: Write, target: KubeObject): readonly Case[] {
  const change = `lowered to ${versionOf(target)}`;
  return cluster
    .certainly(write.namespace, write, (each) => targetOf(each) === write.key)
    .map((dependent) =>
      cluster
        .certainly(
          write.namespace,
          write,
          (each) => isPartOf(each, dependent) && isNewer(each, target),
        )
        .slice(0, 1)
        .map((each) => violationBy(write, `${change} while ${describe(each)}`)),
    );
}

/** Catches skew that no single write explains, such as a pod that starts late from an earlier template. */
function judgePod(cluster: Cluster, write: Write, pod: KubeObject): readonly Case[] {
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
      skewed.slice(0, 1).map((each) => violationBy(write, `${change} while ${describe(each)}`)),
    ];
  });
}

function isPartOf(object: KubeObject, deployment: KubeObject): boolean {
  return keyOf(object) === keyOf(deployment) || isPodOf(object, deployment);
}

function describe(object: KubeObject): string {
  return `${keyOf(object)} is at ${versionOf(object)}`;
}
