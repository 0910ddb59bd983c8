import type { Problem } from "../../base/problem.ts";
import { findUnfilledVariables } from "../../inputs/variables/substitution.ts";
import { fileAndLine } from "../../manifest/manifest.ts";
import { describeProblem } from "../../messages/errors.ts";
import { type JsonObject, listAt, textAt, valueAt } from "../../object/json.ts";
import { isTerminating } from "../../object/live-object.ts";
import { objectKey } from "../../object/object-id.ts";
import { type Blocker, OWN_ORIGIN } from "../../rollout/verdict.ts";
import type { World } from "../context/world.ts";
import type { ObjectCase } from "../desired/object-case.ts";
import { findStackBlockers } from "../gates/stacks.ts";
import type { Decision } from "../result/decision.ts";

/** What forbids any write of an object, whatever its gates say; `undefined`: nothing does. */
export function findStop(item: ObjectCase, world: World): Partial<Decision> | undefined {
  if (item.mode.mode === "off") return { isSkipped: true };
  const refused = world.look.desired.graph.refused.get(item.key) ?? findUnfilled(item);
  if (refused !== undefined) {
    const message = refused.map(describeProblem).join("; ");
    return { refusal: { code: "refused-component", message, retry: "after-change" } };
  }
  if (item.sighting?.kind === "not-served") {
    // The CRD may come with another stack.
    const stacks = findStackBlockers(item.ref, world) ?? [];
    return { blockers: stacks.length > 0 ? stacks : [notServed(item, world)] };
  }
  const blocker = findObstacle(item);
  return blocker === undefined ? undefined : { blockers: [blocker] };
}

/** A kind whose CRD is in Git comes when the server has taken the CRD in; for any other kind somebody has to do something. */
function notServed(item: ObjectCase, world: World): Blocker {
  const want = item.ref.apiVersion;
  const edge = (world.edgesFrom.get(item.key) ?? []).find(({ origin }) => origin === CRD_ORIGIN);
  const crd = edge === undefined ? undefined : world.cases.get(objectKey(edge.target));
  if (crd !== undefined && servesVersion(crd.manifest.body, want)) {
    const have = "the cluster does not serve this kind yet";
    const { id } = crd.manifest;
    return { to: id, gate: "exists", origin: CRD_ORIGIN, reason: "NotServed", want, have };
  }
  const have =
    crd === undefined
      ? "the cluster does not serve this kind; install its CRD, or add it to the repository"
      : `the CRD in Git does not serve ${want}`;
  return { ...blockedBySelf(item), reason: "NotServed", want, have };
}

/** Taking an object over from Flux must not replace its values with the expressions that Flux filled in. */
function findUnfilled({
  key,
  manifest,
  live,
  lastApplied,
}: ObjectCase): readonly Problem[] | undefined {
  if (live === undefined || lastApplied.kind !== "none") return undefined;
  const names = findUnfilledVariables(manifest.body, live);
  if (names.length === 0) return undefined;
  return [
    {
      where: fileAndLine(manifest.place),
      what: `${key} is not taken over: Flux filled in ${names.join(", ")}, and this stack does not`,
      expected: "the variables in the stack's substitute.vars or substitute.from",
    },
  ];
}

const CRD_ORIGIN = "structure:CustomResourceDefinition";

function servesVersion(crd: JsonObject, apiVersion: string): boolean {
  return listAt(crd, "spec", "versions").some(
    (version) =>
      apiVersion.endsWith(`/${textAt(version, "name") ?? ""}`) &&
      valueAt(version, "served") === true,
  );
}

/** What stands in the way is the object itself. */
function findObstacle(item: ObjectCase): Blocker | undefined {
  const self = blockedBySelf(item);
  const { sighting } = item;
  if (sighting?.kind === "unreadable") {
    return { ...self, reason: "Unreadable", want: "readable", have: sighting.reason };
  }
  if (item.lastApplied.kind === "unreachable") {
    const have = `it was last applied from commit ${item.lastApplied.revision.slice(0, 10)}, which cannot be read because the repository is unreachable`;
    return { ...self, reason: "Unreadable", want: "a known commit", have };
  }
  if (item.isOwnedByOther && item.owner.kind === "other") {
    const { name } = item.owner;
    const want =
      item.takeOver.kind === "done"
        ? `its removal from ${name}: lockstep.dev/take-over was already used once, and ${name} has reclaimed it`
        : `lockstep.dev/take-over: ${name} in Git, or its removal from that owner`;
    return { ...self, reason: "OwnedByOther", want, have: name };
  }
  if (item.live !== undefined && isTerminating(item.live)) {
    const finalizers = listAt(item.live, "metadata", "finalizers").map(String).join(", ");
    const have =
      finalizers === "" ? "it is being deleted" : `it waits for finalizers: ${finalizers}`;
    return { ...self, reason: "TargetTerminating", want: "gone", have };
  }
  return undefined;
}

function blockedBySelf({ manifest }: ObjectCase): Pick<Blocker, "to" | "gate" | "origin"> {
  return { to: manifest.id, gate: "exists", origin: OWN_ORIGIN };
}
