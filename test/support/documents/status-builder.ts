import { redactStored } from "../../../src/core/model/masking/redaction.ts";
import type { Json } from "../../../src/core/model/object/json.ts";
import { migrateCause } from "../../../src/core/state/migration/version-7.ts";
import type {
  BlockerStatus,
  DriftStatus,
  ObjectStatus,
  StackStatus,
} from "../../../src/core/state/status/status-document.ts";

/** The time that ages in tests are relative to. */
export const NOW_MS = Date.parse("2026-03-01T12:00:00Z");

/** The time this many seconds before `NOW_MS`, as RFC 3339. */
export function ago(seconds: number): string {
  return new Date(NOW_MS - seconds * 1000).toISOString();
}

/**
 * The stack `shop` with one active commit. It is in sync unless an object is not ready or the
 * caller overrides it.
 */
export function stackStatus(overrides: Partial<StackStatus> = {}): StackStatus {
  const { objects = [] } = overrides;
  return {
    name: "shop",
    revision: "1a2b3c4d5e6f7a8b9c0d1a2b3c4d5e6f7a8b9c0d",
    tip: overrides.revision ?? "1a2b3c4d5e6f7a8b9c0d1a2b3c4d5e6f7a8b9c0d",
    inSync: objects.every(({ phase }) => phase === "Ready"),
    writes: 0,
    objects,
    drift: [],
    fights: [],
    orphans: [],
    cycles: [],
    problems: [],
    // `lints` are warnings about the manifests, and `refusals` are API, Git or forge errors.
    lints: [],
    refusals: [],
    ...overrides,
    ...(overrides.objects?.some(({ cause }) => cause) && {
      objects: overrides.objects.map(withCodes),
    }),
  };
}

/** A test may give a cause as its text, like an earlier release. */
function withCodes(object: ObjectStatus): ObjectStatus {
  const cause = object.cause?.message ? migrateCause(object.cause) : undefined;
  return cause && (cause.codes ?? cause.finding) ? { ...object, cause } : object;
}

/** A `Ready` object in tier 0, without a known version. */
export function objectStatus(id: string, overrides: Partial<ObjectStatus> = {}): ObjectStatus {
  return {
    id,
    tier: 0,
    phase: "Ready",
    action: "keep",
    conditions: [],
    version: { declared: null, running: [] },
    blockers: [],
    appliedRevision: "1a2b3c4d5e6f7a8b9c0d1a2b3c4d5e6f7a8b9c0d",
    ...overrides,
  };
}

/** A blocker of the version gate (`lockstep`), which has been closed for three minutes. */
export function blockerStatus(to: string, overrides: Partial<BlockerStatus> = {}): BlockerStatus {
  return {
    to,
    gate: "lockstep",
    origin: "annotation:lockstep.dev/after",
    reason: "VersionBehind",
    want: "9.1.0",
    have: "8.19.2",
    since: ago(180),
    ...overrides,
  };
}

/** Overrides for `driftStatus`, with unredacted values. */
export type DriftOverrides = Partial<Omit<DriftStatus, "desired" | "live">> & {
  readonly desired?: Json;
  readonly live?: Json;
};

/**
 * A drift: kubectl-edit changed `/spec/replicas` from 3 to 5 two minutes ago, and it was reverted.
 */
export function driftStatus(id: string, overrides: DriftOverrides = {}): DriftStatus {
  const { desired = 3, live = 5, ...otherOverrides } = overrides;
  return {
    id,
    class: "changed",
    path: "/spec/replicas",
    desired: redactStored(desired),
    live: redactStored(live),
    manager: "kubectl-edit",
    operation: "Update",
    at: ago(120),
    attribution: "recorded",
    action: "reverted",
    ...otherOverrides,
  };
}
