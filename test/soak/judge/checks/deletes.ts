import { gunzipSync } from "node:zlib";
import type { Write } from "../evidence/audit.ts";
import { exists } from "../evidence/cluster.ts";
import { type Evidence, stackOfState } from "../evidence/evidence.ts";
import {
  isFinished,
  isHook,
  isPodOf,
  type KubeObject,
  keyOf,
  podSpecOf,
  REVISION_ANNOTATION,
  targetOf,
} from "../evidence/objects.ts";
import type { Commit } from "../evidence/repository.ts";
import { followsCommit } from "../evidence/repository.ts";
import { type Verdict, violationBy } from "../verdict.ts";

/** Matches the keys of the kinds that are protected from pruning by default. */
export const PROTECTED_KEY =
  /^(namespaces|customresourcedefinitions|persistentvolumes|persistentvolumeclaims)\//;

/**
 * Checks that the agent deletes nothing that is in Git, in use or protected. A hook may be deleted
 * unless it is running.
 */
export function checkDeletes(evidence: Evidence): Verdict {
  const { cluster } = evidence;
  const deletes = cluster.agentWrites.filter(
    ({ verb, outcome }) =>
      verb.startsWith("delete") && !["rejected", "not-found"].includes(outcome),
  );
  const deletesOfUsedObjects = deletes.filter(({ namespace, key, startMs }) => {
    const span = { startMs: 0, endMs: startMs };
    return cluster.possibly(namespace, span, (each) => referencesOf(each).includes(key)).length > 0;
  });
  return {
    rule: "no delete of anything in Git or in use",
    cases: {
      deletes: deletes.length,
      "deletes of what pods had used": deletesOfUsedObjects.length,
    },
    violations: deletes.flatMap((write) => {
      const objection = findObjection(evidence, write);
      return objection === undefined ? [] : [violationBy(write, `deleted ${objection}`)];
    }),
  };
}

/** Why the delete was not allowed, or `undefined` if it was. */
function findObjection(evidence: Evidence, write: Write): string | undefined {
  const { cluster, journal, repository } = evidence;
  const { namespace, key } = write;
  if (PROTECTED_KEY.test(key)) return "although its kind is protected";
  if (namespace === journal.run.agentNamespace) {
    return key.startsWith("leases/") ? undefined : findStateObjection(evidence, write);
  }
  const object = cluster.objectBefore(write);
  // An object is in use while the pods of a Deployment that depends on it still run, even if that
  // Deployment is already gone.
  const past = { startMs: 0, endMs: write.startMs };
  const dependents = cluster.possibly(namespace, past, (each) => targetOf(each) === key);
  const [user] = cluster.certainly(
    namespace,
    write,
    (each) => uses(each, key, object) || dependents.some((dependent) => isPodOf(each, dependent)),
  );
  if (user !== undefined) return `while ${keyOf(user)} uses it`;
  if (object !== undefined && isHook(object)) return undefined;
  if (![...repository.namespaceByStack.values()].includes(namespace)) return "outside every stack";
  const isOrphan = findPossibleCommits(evidence, namespace, write).some((commit) => {
    const content = commit.children.get(namespace);
    return followsCommit(commit, namespace) && !(content instanceof Map && content.has(key));
  });
  return isOrphan ? undefined : "although it is in Git";
}

/**
 * A stack's state ConfigMap, inputs Secret and index of revisions may be deleted once the stack is
 * removed or renamed. Until then, a part of a revision may be deleted only if the index does not name it.
 */
function findStateObjection(evidence: Evidence, write: Write): string | undefined {
  const [, indexKey, suffix = ""] = /^(secrets\/.+\.revisions)\.(.+)$/.exec(write.key) ?? [];
  const isUnusedPart =
    indexKey !== undefined &&
    evidence.cluster
      .statesDuring(write.namespace, indexKey, write)
      .some((index) => !exists(index) || !partSuffixesOf(index).includes(suffix));
  if (isUnusedPart) return undefined;
  const stack = stackOfState(write, evidence.journal.run) ?? "";
  const namespace = evidence.repository.namespaceByStack.get(stack);
  const isRemoved =
    namespace !== undefined &&
    findPossibleCommits(evidence, namespace, write).some(
      ({ isValid, stacks }) => isValid && !stacks.has(stack),
    );
  if (isRemoved) return undefined;
  return `although ${indexKey === undefined ? "its stack is in Git" : "the index names it"}`;
}

/** The key `secrets` is no evidence, because it lists a part until after its delete. */
function partSuffixesOf({ data }: KubeObject): readonly string[] {
  const content = data?.["index"];
  if (content === undefined) return [];
  const { slices } = JSON.parse(String(gunzipSync(Buffer.from(content, "base64"))));
  return Object.values<readonly string[]>(slices).flat();
}

/**
 * The commits on which a write may be based. The manual sets no deadline for noticing a push, so
 * they start at the newest commit that the agent had applied or recorded for the stack. The agent
 * never returns to an earlier one.
 */
function findPossibleCommits(
  { cluster, journal, repository }: Evidence,
  namespace: string,
  write: Write,
): readonly Commit[] {
  const stateChanges = [...repository.namespaceByStack]
    .filter(([, each]) => each === namespace)
    .flatMap(([stack]) =>
      cluster.changes(journal.run.agentNamespace, `configmaps/lockstep-${stack}`),
    );
  const firstIndex = [
    ...cluster.keys(namespace).flatMap((key) => cluster.changes(namespace, key)),
    ...stateChanges,
  ]
    .filter((change) => change.write.endMs < write.startMs)
    .map(({ state }) => state)
    .filter(exists)
    .map(({ metadata, data }) => metadata.annotations?.[REVISION_ANNOTATION] ?? data?.["revision"])
    .reduce((max, id) => Math.max(max, repository.commitById.get(id ?? "")?.index ?? 0), 0);
  return repository.commits
    .slice(firstIndex)
    .filter(({ pushStartMs }) => pushStartMs <= write.endMs);
}

function uses(user: KubeObject, key: string, object: KubeObject | undefined): boolean {
  if (targetOf(user) === key) return true;
  if (object?.kind === "Job" && user.status?.phase === "Running") {
    return user.metadata.ownerReferences?.some(({ uid }) => uid === object.metadata.uid) === true;
  }
  return !isFinished(user) && user.spec?.replicas !== 0 && referencesOf(user).includes(key);
}

function referencesOf(object: KubeObject): readonly string[] {
  const { containers = [], volumes = [], serviceAccountName } = podSpecOf(object);
  const sources = containers.flatMap(({ envFrom = [] }) => envFrom);
  const values = containers.flatMap(({ env = [] }) => env.flatMap((each) => each.valueFrom ?? []));
  const names = {
    configmaps: [
      ...sources.map((each) => each.configMapRef?.name),
      ...values.map((each) => each.configMapKeyRef?.name),
      ...volumes.map((each) => each.configMap?.name),
    ],
    secrets: [
      ...sources.map((each) => each.secretRef?.name),
      ...values.map((each) => each.secretKeyRef?.name),
      ...volumes.map((each) => each.secret?.secretName),
    ],
    persistentvolumeclaims: volumes.map((each) => each.persistentVolumeClaim?.claimName),
    serviceaccounts: [serviceAccountName],
  };
  return Object.entries(names).flatMap(([resource, resourceNames]) =>
    resourceNames.flatMap((name) => (name === undefined ? [] : `${resource}/${name}`)),
  );
}
