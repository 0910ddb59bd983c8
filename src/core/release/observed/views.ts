import { isSideHook } from "../../manifests/hook-annotations.ts";
import { isJsonEqual } from "../../model/object/json.ts";
import { createdAt, podTemplateOf } from "../../model/object/live-object.ts";
import { type ObjectKey, objectKey } from "../../model/object/object-id.ts";
import type { Observation } from "../../model/object/observation.ts";
import type { ObjectPlan, Plan } from "../../plan/model/plan.ts";
import { findLive, type Snapshot } from "../../plan/model/snapshot.ts";
import { emptyStatus } from "../../report/status/empty-status.ts";
import type { RolloutRecord } from "../../state/status/rollout-record.ts";
import type { ObjectStatus, StackStatus } from "../../state/status/status-document.ts";
import { isSettled } from "../../state/status/status-predicates.ts";
import { SKEW_MS } from "../judgement/blame.ts";
import { describeChecks } from "../judgement/checks.ts";
import { findUnproven } from "../judgement/workloads.ts";
import { type Deployed, type KnownRevision, listUnwritten } from "./sighting.ts";

// The judgement reads Lockstep's own plan and status. These functions show it another tool's work in that form.

interface Pass {
  readonly plan: Plan;
  readonly snapshot: Snapshot;
}

const NO_EXTRAS = { desiredHash: "", transfer: [], releases: [], retainedFields: [], after: [] };

/** The pass in which Lockstep would have brought these objects from `deployed` to the candidate's manifests. */
export function asOwnWrites(
  keys: ReadonlySet<ObjectKey>,
  { deployed, manifests, record }: KnownRevision & { readonly deployed: Deployed },
  { plan, snapshot }: Pass,
): Pass {
  const observations = new Map<ObjectKey, Observation>();
  const active = plan.objects.flatMap((object): ObjectPlan | [] => {
    const key = objectKey(object.ref.id);
    const manifest = keys.has(key) ? manifests.get(key) : undefined;
    if (manifest === undefined) return [];
    const { body, hook, id } = manifest;
    const live = hook !== undefined || id.kind === "Job" ? undefined : deployed.get(key)?.body;
    if (live !== undefined) observations.set(key, { kind: "present", object: live });
    const [before, after] = [live, body].map((each) => each && podTemplateOf(each));
    const bodies = { desired: body, expected: body, live, revision: record.commit };
    return {
      ...object,
      action: "apply",
      appliedRevision: live === undefined ? "" : record.commit,
      restartsPods: after && !isJsonEqual(before, after),
      step: { ...NO_EXTRAS, ...bodies, ref: object.ref, why: "change", restartsFor: [] },
    };
  });
  return {
    plan: { ...plan, active, orphans: [] },
    snapshot: { ...snapshot, observations, members: new Set(manifests.keys()) },
  };
}

/** The hooks that a release has started. The tool may delete them before they are seen. */
export function listStartedHooks({ manifests }: KnownRevision, hasSucceeded: boolean): ObjectKey[] {
  return [...manifests].flatMap(([key, { hook }]) =>
    hook?.operations.includes("upgrade") && (hook.phase !== "post" || hasSucceeded) ? key : [],
  );
}

/** The status that a stack would have if Lockstep had written what is live, whatever Git has since. */
export function asOwnStatus(
  { healthChecks, name, objects }: StackStatus,
  { plan, snapshot }: Pass,
  release: KnownRevision & { readonly deployed: Deployed },
): { readonly status: StackStatus; readonly unproven: ReadonlySet<string> } {
  const { deployed, manifests, record } = release;
  const unwritten = new Set(listUnwritten(release, deployed, snapshot));
  /** A hook that is older than the release belongs to an earlier one. */
  function isPart(key: ObjectKey): boolean {
    const { hook } = manifests.get(key) ?? {};
    if (hook === undefined) return manifests.has(key);
    const createdAtMs = Date.parse(createdAt(findLive(key, snapshot) ?? {}));
    return !isSideHook(hook) && createdAtMs >= Date.parse(record.start) - SKEW_MS;
  }
  const byId = new Map(objects.map((each) => [each.id, each]));
  const [waits, unproven] = [findUnproven(record), new Set<string>()];
  const judged = plan.objects.flatMap(({ mode, observed, ref }): ObjectStatus | [] => {
    const key = objectKey(ref.id);
    const object = byId.get(key);
    if (object === undefined || mode.mode === "off" || !isPart(key)) return [];
    const { cause: _, mode: __, ...rest } = object;
    const own = { ...rest, action: "keep" as const, blockers: [], conditions: [] };
    // A field that Lockstep leaves to others holds nothing.
    if (unwritten.has(key) && !observed?.matchesGit) return { ...own, phase: "Pending" };
    if (observed === undefined) return [];
    const live = {
      ...own,
      phase: observed.phase,
      ...(observed.cause && { cause: observed.cause }),
    };
    const wait = isSettled(live) ? waits.get(key) : undefined;
    if (wait === undefined) return live;
    unproven.add(key);
    if (wait.kind !== "failed") return { ...live, phase: "ApplyingChanges" };
    return { ...live, phase: "Stalled", ...(wait.cause && { cause: wait.cause }) };
  });
  const checks = describeChecks(record);
  const status = {
    ...emptyStatus(name),
    revision: record.commit,
    rollout: "complete" as const,
    objects: judged,
    ...(checks.length > 0 && { checks }),
    ...(healthChecks && { healthChecks }),
  };
  return { status, unproven };
}

/** Time that Lockstep has only observed counts towards no promotion. */
export function withoutHealthyTime(record: RolloutRecord): RolloutRecord {
  const { healthy: _, interruption: __, ...rest } = record;
  return rest;
}
