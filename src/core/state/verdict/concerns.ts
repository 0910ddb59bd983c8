import { reasonInfo } from "../../rollout/reasons.ts";
import { isSelfBlocker } from "../../rollout/verdict.ts";
import type { ObjectStatus, StackStatus } from "../status/status-document.ts";
import { findContestedId, isAllHeld, withoutReady } from "../status/status-predicates.ts";
import type { StackVerdict } from "./assessment.ts";
import { EFFECTS, type Reason } from "./effects.ts";
import { isStalled } from "./stuck-objects.ts";

/** Who must act for a stack, the most urgent first. `affected`: someone else, for another stack. */
export const NEEDS = ["needs-person", "affected", "automatic", "left-alone", "in-sync"] as const;
export type Need = (typeof NEEDS)[number];

/** One thing that keeps a stack out of sync, as far as its own status tells. */
export interface Concern {
  /** It holds unless `on` leads to a stack that is in trouble. */
  readonly need: Need;
  /** The id of an object outside the stack, `Stack/<name>` or `OTHER_TEAM`. */
  readonly on?: string | undefined;
}

/** A container that exits this soon has failed to start. */
const START_MS = 10_000;

const PERSON = { need: "needs-person" } as const;
const LEFT_ALONE = { need: "left-alone" } as const;
export const AUTOMATIC = { need: "automatic" } as const;

/** Any other reason may only follow from the first one, as a held prune does from a rollout. */
const INDEPENDENT_REASONS: ReadonlySet<Reason> = new Set([
  "ObjectRejected",
  "ManifestInvalid",
  "DeclarationRejected",
  "ActionRequired",
  "RolledBack",
]);

/** Empty if the stack is in sync. */
export function listConcerns(
  status: StackStatus,
  { group, reasons }: StackVerdict,
): readonly Concern[] {
  const { inheritedFrom, until = "" } = status.suspended ?? {};
  if (group === "paused") return [follow(inheritedFrom, until ? "automatic" : "left-alone")];
  if (group === "observed") return [LEFT_ALONE];
  const hasUnlistedFault = status.cycles.length > 0 || status.promotion?.state === "failed";
  if (group === "approval" || hasUnlistedFault) return [PERSON];
  // The reverts of a fight go on by themselves, but do not end it.
  const isContested =
    status.fights.length > 0 &&
    findContestedId({ ...status, drift: selectRelevantDrift(status) }) !== undefined;
  if (reasons.length > 0 && (isContested || hasManualWait(status))) return [PERSON];
  return reasons
    .filter((each, index) => index === 0 || INDEPENDENT_REASONS.has(each))
    .flatMap((reason) => {
      const concerns = CONCERNS[reason]?.(status, reasons) ?? [];
      const { progress, tone } = EFFECTS[reason];
      if (concerns.length > 0) return concerns;
      return tone === "wait" || progress === "continues" ? AUTOMATIC : PERSON;
    });
}

function hasManualWait({ objects }: StackStatus): boolean {
  return withoutReady(objects).some(({ conditions }) => conditions.some((it) => it.needsPerson));
}

/** While an object is held, a step reads as the way to end that, so only the drift of what it waits for gets one. */
export function selectRelevantDrift({ drift, objects }: StackStatus): StackStatus["drift"] {
  const targets = new Set(
    withoutReady(objects).flatMap(({ blockers }) => blockers.map(({ to }) => to)),
  );
  return targets.size === 0 ? drift : drift.filter(({ id }) => targets.has(id));
}

type Finder = (status: StackStatus, reasons: readonly Reason[]) => readonly Concern[];

/** The reasons for which the status says more than `EFFECTS` does. */
const CONCERNS: Readonly<Partial<Record<Reason, Finder>>> = {
  Throttled: () => [AUTOMATIC],
  Unobserved: ({ watch }) => (watch?.state === "watched" ? [AUTOMATIC] : []),
  NotEnforcing: ({ parent }, reasons) => (reasons.includes("HeldByParent") ? [wait(parent)] : []),
  HeldByParent: ({ parent }) => [wait(parent)],
  Stalled: listFailures,
  ObjectRejected: (status) => (findRollbackTime(status) === undefined ? [] : [AUTOMATIC]),
  HealthCheckFailed: listFailures,
  RollingOut: (status) => (isAllHeld(status) ? listGates(status, "automatic") : []),
  Held: (status) => [...listGates(status, "needs-person"), ...(isAllHeld(status) ? [] : [PERSON])],
  HeldByDependencyWindow: (status) => listGates(status, "automatic"),
  PruneHeld: ({ orphans }) =>
    orphans
      .filter(({ action }) => action === "hold")
      .map(({ confirm, why }) =>
        confirm === undefined ? { ...wait(why?.stack), ...PERSON } : PERSON,
      ),
  ChildrenFailing: listChildren,
  ChildrenOnHold: listChildren,
  RolledBack: ({ rollback, undone, window }) => [
    follow(
      rollback?.inheritedFrom ?? undone?.follows?.stack,
      window ? "automatic" : "needs-person",
    ),
  ],
  HeldByWindow: ({ window }) => [
    follow(window?.inheritedFrom, window?.opensAt ? "automatic" : "needs-person"),
  ],
  ObjectsHeldAfterUpgrade: () => [LEFT_ALONE],
  ChangeSkipped: () => [LEFT_ALONE],
  PruneSkipped: () => [LEFT_ALONE],
  EditSkipped: () => [LEFT_ALONE],
  StackOff: () => [LEFT_ALONE],
};

function wait(stack: string | undefined): Concern {
  return { need: "affected", on: stack && `Stack/${stack}` };
}

function follow(stack: string | undefined, otherwise: Need): Concern {
  return stack === undefined ? { need: otherwise } : wait(stack);
}

function listChildren({ children }: StackStatus): readonly Concern[] {
  return (children?.notInSync ?? []).map(({ name }) => wait(name));
}

/** When the stack goes back by itself, if its stall lasts. */
export function findRollbackTime({ onFailure }: StackStatus): string | undefined {
  return onFailure?.noRollback === undefined ? onFailure?.actsAt : undefined;
}

/** Whether pods that crashed at each start are ready now. Those that crash late are ready most of the time. */
export function isUpAgain({ crashes, outage }: ObjectStatus): boolean {
  return outage?.down.to !== undefined && (crashes?.longestRunMs ?? Infinity) <= START_MS;
}

/** A stack is a victim only if blame is sure of it. A doubt stays in sight. */
function listFailures(status: StackStatus): readonly Concern[] {
  const { checks = [], faults = [], healthChecks = [], objects } = status;
  if (findRollbackTime(status) !== undefined) return [AUTOMATIC];
  const stalled = withoutReady(objects).filter(isStalled);
  const ids = [
    ...stalled.flatMap((each) => (isUpAgain(each) ? [] : each.id)),
    ...checks.flatMap(({ name, state }) => (state === "failed" ? `check ${name}` : [])),
  ];
  return [
    ...stalled.filter(isUpAgain).map(() => AUTOMATIC),
    ...ids.map((id): Concern => {
      const { blame, object, recoveredAt } = faults.find((each) => each.id === id) ?? {};
      if (blame !== "other") return PERSON;
      return recoveredAt === undefined ? { ...PERSON, on: object } : AUTOMATIC;
    }),
    ...healthChecks
      .filter(({ isProgressing }) => !isProgressing)
      .map(({ target }) => ({ ...PERSON, on: target.replace(/^stack /, "Stack/") })),
  ];
}

/** The gates on objects of other stacks, or of none. @param need What it takes to open one, if that is known. */
function listGates({ objects }: StackStatus, need: Need): readonly Concern[] {
  const ownIds = new Set(objects.map(({ id }) => id));
  const blockers = withoutReady(objects).flatMap((each) => each.blockers);
  const concerns = blockers.flatMap((blocker): Concern | [] => {
    const { endsBy, failsPreview } = reasonInfo(blocker.reason);
    if (failsPreview === "always") return PERSON;
    if (isSelfBlocker(blocker)) return { need };
    if (ownIds.has(blocker.to)) return [];
    return { need: endsBy === "unknown" ? "needs-person" : need, on: blocker.to };
  });
  return concerns.length > 0 ? concerns : [{ need }];
}
