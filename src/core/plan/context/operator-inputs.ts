import { findProducedSecret } from "../../catalogue/security/secret-producers.ts";
import { isJsonEqual } from "../../model/object/json.ts";
import { isBuiltInKind } from "../../model/object/kind-family.ts";
import { type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import type { EdgeEndpoint } from "../../rollout/edge-endpoint.ts";
import { indexAssociations } from "../../rollout/graph/associations/association-index.ts";
import { findCopiedSources } from "../../rollout/owned/primary.ts";
import { findTemplateWorkload } from "../../rollout/owned/template-workload.ts";
import { findFieldReferences } from "../../rollout/references/field-references.ts";
import { configReferenceFieldsOf } from "../../rollout/restart/sources.ts";
import type { RolloutStatus } from "../../rollout/rollout-status.ts";
import type { WriteStep } from "../model/plan.ts";
import type { PlanContext } from "./plan-context.ts";

/** The other objects from which an operator builds a resource's workloads. Their change is a change of it. */
export interface OperatorInputs {
  /** The workload that has its pod template, and the Secrets and ConfigMaps that are copied with it. */
  readonly copied: readonly ObjectKey[];
  /**
   * The Secrets and ConfigMaps that its spec names, or their producers. No status shows whether the
   * operator has read them.
   */
  readonly referenced: readonly ObjectKey[];
}

const NO_INPUTS: OperatorInputs = { copied: [], referenced: [] };

export function findOperatorInputs(
  key: ObjectKey,
  rollout: EdgeEndpoint["rollout"],
  context: PlanContext,
): OperatorInputs {
  const resource = rollout?.servedBy ?? rollout;
  if (resource?.owned === undefined) return NO_INPUTS;
  const copied = [
    findTemplateWorkload(resource.object),
    ...findCopiedSources(resource).map(({ original }) => objectKey(original)),
  ];
  return {
    copied: copied.filter((each) => each !== undefined).filter((each) => each !== key),
    referenced: findReferenced(key, resource, context),
  };
}

function findReferenced(
  key: ObjectKey,
  { owned }: RolloutStatus,
  { edgesFrom, snapshot, states }: PlanContext,
): readonly ObjectKey[] {
  const manifest = states.get(key)?.manifest;
  if (manifest === undefined || isBuiltInKind(manifest.body) || !owned?.objects.length) return [];
  const associations = snapshot.memos.call(indexAssociations, snapshot.rules.associations);
  const named = new Set(
    configReferenceFieldsOf(manifest.id, associations)
      .flatMap((field) => findFieldReferences(manifest, field))
      .map(({ id }) => objectKey(id)),
  );
  if (named.size === 0) return [];
  // Only the target of an edge is certain not to wait for the resource.
  return (edgesFrom.get(key) ?? []).flatMap(({ target }) => {
    const body = states.get(objectKey(target))?.manifest.body ?? {};
    return named.has(objectKey(findProducedSecret(target, body) ?? target))
      ? objectKey(target)
      : [];
  });
}

/** Whether a write changes more than metadata. */
export function changesContent({ live, expected }: WriteStep): boolean {
  return ["data", "binaryData", "stringData", "spec"].some(
    (field) => !isJsonEqual(live?.[field], expected[field]),
  );
}
