import { type JsonObject, listAt, textAt, valueAt } from "../../../model/object/json.ts";
import { isBuiltInKind, isCrd } from "../../../model/object/kind-family.ts";
import type { Blocker } from "../../../rollout/verdict.ts";
import type { PlanContext } from "../../context/plan-context.ts";
import { findNamespaceAndCrd } from "../../context/prerequisites.ts";
import type { ObjectState } from "../../desired/object-state.ts";
import { findStackBlockers } from "../../gates/stacks.ts";
import { holdWith, PASS } from "../rule.ts";
import { type ApplyCheck, type ObjectSubject, selfBlocker } from "./subject.ts";

const CRD_ORIGIN = "structure:CustomResourceDefinition";

/**
 * Holds an object whose kind the cluster does not serve. An unfinished stack of `dependsOn` is
 * reported first, because it may install the CRD.
 */
export function checkKindServed({ item, context }: ObjectSubject): ApplyCheck {
  if (item.observation?.kind !== "not-served") return PASS;
  const { value: stackBlockers, queries } = findStackBlockers(item.ref, context);
  const blockers = stackBlockers.length > 0 ? stackBlockers : [notServedBlocker(item, context)];
  return holdWith({ blockers }, "event", queries);
}

/**
 * If a CRD in Git serves the object's API version, the wait ends once the API server has loaded
 * that CRD. Otherwise a user has to act.
 */
function notServedBlocker(item: ObjectState, context: PlanContext): Blocker {
  const want = item.ref.apiVersion;
  const crd = findNamespaceAndCrd(item, context).find(({ manifest }) => isCrd(manifest.id));
  if (crd !== undefined && servesVersion(crd.manifest.body, want)) {
    const have = "the cluster does not serve this kind yet";
    const { id } = crd.manifest;
    return { to: id, gate: "exists", origin: CRD_ORIGIN, reason: "NotServed", want, have };
  }
  const repair = isBuiltInKind(item.manifest.body)
    ? "Correct its apiVersion or kind in Git. kubectl api-resources lists those that are served"
    : "Install its CRD or add that to Git, unless the apiVersion is wrong";
  const have =
    crd === undefined
      ? `the cluster does not serve ${item.ref.id.kind} in ${want}. ${repair}`
      : `the CRD in Git does not serve ${want}`;
  return selfBlocker(item, { reason: "NotServed", want, have });
}

function servesVersion(crd: JsonObject, apiVersion: string): boolean {
  return listAt(crd, "spec", "versions").some(
    (version) =>
      apiVersion.endsWith(`/${textAt(version, "name") ?? ""}`) &&
      valueAt(version, "served") === true,
  );
}
