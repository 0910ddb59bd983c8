import { isDeepStrictEqual } from "node:util";
import { autoscalerKindsOf } from "../../core/drift/unmanaged/autoscalers.ts";
import { isSideHook } from "../../core/manifests/hook-annotations.ts";
import { type Manifest, withoutSideHooks } from "../../core/manifests/manifest.ts";
import { uniqueBy } from "../../core/model/base/collections.ts";
import { findDifferingIndexes } from "../../core/model/base/memoize.ts";
import {
  kindKey,
  type ObjectId,
  type ObjectKey,
  type ObjectRef,
  objectKey,
} from "../../core/model/object/object-id.ts";
import type { DesiredState } from "../../core/revisions/desired-state.ts";
import {
  type AssociationIndex,
  indexAssociations,
} from "../../core/rollout/graph/associations/association-index.ts";
import { findVersionCheckedKeys } from "../../core/rollout/graph/unversioned.ts";
import { namespacesOf } from "../../core/rollout/owned/scope.ts";
import { podTemplatePathOf, restartSettingOf } from "../../core/rollout/restart/rules.ts";
import { configSourceId } from "../../core/rollout/restart/source-view.ts";
import {
  findConfigSources,
  findOperatorSources,
  isReportedByDefault,
} from "../../core/rollout/restart/sources.ts";
import { type ApplySetScope, scopeOf } from "../../core/state/inventory/apply-set.ts";
import type { ObjectSelection } from "../../ports/cluster-port.ts";
import { type KindAtVersion, kindKeyOf, selectionKey } from "../runtime/selections.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { podSelections } from "./pod-index.ts";

/**
 * What must be watched for a revision. It stays the same across commits that do not affect the
 * watches, such as a change of an image tag.
 */
export interface RevisionIndex {
  readonly refs: ReadonlyMap<ObjectKey, ObjectRef>;
  readonly kinds: readonly KindAtVersion[];
  /** The kinds that only tests and `SyncFail` hooks need. Without a right to them, those are skipped. */
  readonly testKinds: ReadonlySet<string>;
  readonly scope: ApplySetScope;
  readonly namespaces: readonly string[];
  readonly podSelections: readonly ObjectSelection[];
  /** The kinds of autoscaler that could scale an object, in each namespace. */
  readonly autoscalers: readonly Omit<ObjectId, "name">[];
  readonly configSources: readonly Reference[];
  /** Dependency targets outside the stack's manifests. They can hold writes, but are only read. */
  readonly unmanagedTargets: readonly ObjectId[];
  /** The objects whose running version must be known to evaluate a dependency's gate. */
  readonly versionGatedKeys: ReadonlySet<ObjectKey>;
}

/** A Secret or ConfigMap that a workload or custom resource uses. */
interface Reference {
  readonly id: ObjectId;
  /** Whether the referring object opts in to restarts, regardless of the source's labels. */
  readonly isOptedIn: boolean;
  /** Its changes matter without an opt-in: they restart the pods, or are reported. */
  readonly isFollowed: boolean;
}

type Setup = Pick<StackSetup, "rules" | "stateId">;

export function indexRevision({ manifests, graph }: DesiredState, setup: Setup): RevisionIndex {
  const index = indexManifests(manifests, setup);
  const targets = graph.edges.filter((edge) => !edge.informational).map(({ target }) => target);
  return {
    ...index,
    versionGatedKeys: findVersionCheckedKeys(graph.edges),
    unmanagedTargets: uniqueBy(targets, objectKey).filter((id) => !index.refs.has(objectKey(id))),
  };
}

/** Whether two revisions are known to have the same index. It indexes only changed manifests. */
export function haveSameIndex(a: DesiredState, b: DesiredState, setup: Setup): boolean {
  if (a === b) return true;
  if (a.manifests.length !== b.manifests.length || a.graph.edges !== b.graph.edges) return false;
  const positions = findDifferingIndexes(a.manifests, b.manifests);
  const onlyInA = positions.flatMap((position) => a.manifests[position] ?? []);
  const onlyInB = positions.flatMap((position) => b.manifests[position] ?? []);
  return isDeepStrictEqual(indexManifests(onlyInA, setup), indexManifests(onlyInB, setup));
}

function indexManifests(
  manifests: readonly Manifest[],
  { rules, stateId }: Setup,
): Omit<RevisionIndex, "unmanagedTargets" | "versionGatedKeys"> {
  const associations = indexAssociations(rules.associations);
  // An implicit manifest is the Namespace that the `createNamespace` setting adds. It is never a member.
  const members = manifests.filter(({ isImplicit }) => isImplicit !== true);
  const kinds = members.map(({ id, apiVersion }) => ({ apiVersion, kind: id.kind }));
  return {
    refs: new Map(manifests.map(({ id, apiVersion }) => [objectKey(id), { id, apiVersion }])),
    kinds: uniqueBy(kinds, ({ apiVersion, kind }) => `${apiVersion}/${kind}`),
    testKinds: findTestKinds(manifests, rules),
    scope: scopeOf(
      members.map(({ id }) => id),
      stateId.namespace,
    ),
    namespaces: namespacesOf(manifests.map(({ id }) => id)),
    podSelections: uniqueBy(
      manifests.flatMap(({ body }) => podSelections(body, rules.versionPaths)),
      selectionKey,
    ),
    autoscalers: uniqueBy(
      manifests.flatMap(({ id, body }) =>
        autoscalerKindsOf(id, body, rules.autoscalers).map((kind) => ({
          ...kind,
          namespace: id.namespace,
        })),
      ),
      ({ kind, namespace }) => `${kind}/${namespace}`,
    ),
    configSources: manifests.flatMap((each) => findReferences(each, rules, associations)),
  };
}

function findTestKinds(manifests: readonly Manifest[], rules: Setup["rules"]): ReadonlySet<string> {
  function kindsOf({ body, id }: Manifest): readonly string[] {
    return [kindKey(id), ...podSelections(body, rules.versionPaths).map(kindKeyOf)];
  }
  const kinds = new Set(manifests.filter(({ hook }) => isSideHook(hook)).flatMap(kindsOf));
  if (kinds.size === 0) return kinds;
  for (const kind of withoutSideHooks(manifests).flatMap(kindsOf)) kinds.delete(kind);
  return kinds;
}

function findReferences(
  manifest: Manifest,
  { restarts }: Setup["rules"],
  associations: AssociationIndex,
): readonly Reference[] {
  const { id, body } = manifest;
  const restartSetting = restartSettingOf(manifest);
  if (restarts.watch === "off" || restartSetting === "off") return [];
  const template = podTemplatePathOf(id, restarts);
  const podSources = template === undefined ? [] : findConfigSources(body, template, restarts);
  return [...podSources, ...findOperatorSources(manifest, associations)].map((source) => ({
    id: configSourceId(source, id.namespace),
    isOptedIn: restartSetting === "on",
    isFollowed: isReportedByDefault(source, restarts),
  }));
}
