import { hash } from "node:crypto";
import { PROFILES } from "../../../src/core/catalogue/profiles/profiles.ts";
import type { Manifest } from "../../../src/core/manifests/manifest.ts";
import { Memos } from "../../../src/core/model/base/memoize.ts";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { idOf } from "../../../src/core/model/object/live-object.ts";
import { type ObjectKey, objectKey } from "../../../src/core/model/object/object-id.ts";
import type { Observation } from "../../../src/core/model/object/observation.ts";
import { buildDesiredObject } from "../../../src/core/plan/desired/desired-object.ts";
import {
  manifestAtKey,
  NO_HISTORY,
  type ObjectHistory,
  type OtherStack,
  type Snapshot,
  type StackRules,
} from "../../../src/core/plan/model/snapshot.ts";
import { type DesiredState } from "../../../src/core/revisions/desired-state.ts";
import { buildGraph } from "../../../src/core/rollout/graph/graph.ts";
import type { RolloutStatus } from "../../../src/core/rollout/rollout-status.ts";
import { isMember } from "../../../src/core/state/inventory/membership.ts";
import { applyObject, withStatus } from "../agent/server-side-apply.ts";
import { idFrom } from "./graph-builders.ts";
import { listsOf } from "./other-stack-builder.ts";

/** Commit ids: `OLD_COMMIT` was applied previously, and `NEW_COMMIT` is the active commit. */
export const OLD_COMMIT = "1".repeat(40);
export const NEW_COMMIT = "2".repeat(40);

/** The default time of a snapshot. */
export const NOW_MS = 1_000_000;

export function digest(text: string): string {
  return hash("sha256", text);
}

const RULES: StackRules = {
  name: "shop",
  applySetId: "applyset-shop-v1",
  earlierApplySetIds: new Set(),
  manager: "lockstep",
  renamedFrom: [],
  mode: "enforce",
  modes: new Map(),
  allowSkip: true,
  skipLabels: [],
  isPreflighted: false,
  proposesPermissions: false,
  profile: PROFILES.Lockstep,
  progressDeadlineMs: 600_000,
  unknownVersion: "hold",
  allow: [],
  revertPaths: [],
  ignore: [],
  associations: [],
  health: new Map(),
  versionPaths: new Map(),
  restarts: {
    watch: "commits",
    windowMs: 5_000,
    imagePullSecrets: false,
    rollAtOnce: 3,
    budget: 10,
    duringRollout: "restart",
    templates: new Map(),
  },
  fights: { budget: 5, windowMs: 600_000, onBudget: "slow" },
  prune: { isEnabled: true, objectsMax: 10, percentMax: 20, unprotected: new Set() },
};

/** The rules of the stack `shop`: mode enforce, no preflight. */
export function rulesOf(overrides: Partial<StackRules> = {}): StackRules {
  return { ...RULES, ...overrides };
}

export interface SnapshotOptions {
  /** The manifests at `NEW_COMMIT`, the active commit. */
  readonly git: readonly Manifest[];
  /**
   * The manifests at `OLD_COMMIT`. `lost` means that the commit is not available, and `unreachable`
   * that the repository cannot be read. If omitted, that commit has not been read yet.
   */
  readonly before?: readonly Manifest[] | "lost" | "unreachable";
  /** The live objects in the cache. */
  readonly live?: readonly JsonObject[];
  /** Ids of the live objects that this pass read from the API server. */
  readonly fresh?: readonly string[];
  /** Ids that a GET of this pass did not find. */
  readonly absent?: readonly string[];
  /** The last state of deleted Jobs. */
  readonly deletedJobs?: readonly JsonObject[];
  /** Other observations in the cache, by id. */
  readonly observations?: Readonly<Record<string, Observation>>;
  readonly rules?: Partial<StackRules>;
  readonly history?: ReadonlyMap<ObjectKey, ObjectHistory>;
  readonly nowMs?: number;
  /** The error of each kind that cannot be listed. */
  readonly listFailed?: Readonly<Record<string, string>>;
  /** The error of each kind that is not in Git and that the agent is forbidden to list. */
  readonly listForbidden?: Readonly<Record<string, string>>;
  /** Files that do not parse, and so may still define objects. */
  readonly unparsed?: readonly string[];
  /** Live autoscalers, managed or not. */
  readonly autoscalers?: readonly JsonObject[];
  /** The error of each namespace whose autoscalers cannot be listed. */
  readonly unlistedAutoscalers?: Readonly<Record<string, readonly string[]>>;
  readonly otherStacks?: readonly OtherStack[];
  /**
   * By object id: when an earlier pass last searched the other stacks' repositories for the object.
   */
  readonly stackChecks?: Readonly<Record<string, number>>;
  /** The revision for which a user confirmed the prune. */
  readonly confirmedPrune?: string;
  readonly external?: Snapshot["external"];
  readonly isSuspended?: boolean;
}

/**
 * Builds a snapshot. An object that the options do not list as live, absent or observed is
 * unobserved.
 */
export function snapshotOf(options: SnapshotOptions): Snapshot {
  const rules = rulesOf(options.rules);
  const live = options.live ?? [];
  const fresh = new Set((options.fresh ?? []).map(keyFrom));
  const absent = (options.absent ?? []).map(keyFrom);
  const liveEntries = live.map((object) => [keyOf(object), object] as const);
  return {
    nowMs: options.nowMs ?? NOW_MS,
    rules,
    digest,
    memos: new Memos(),
    desired: desiredOf(options.git),
    observations: new Map<ObjectKey, Observation>([
      ...liveEntries.map(([key, object]) => [key, { kind: "present", object }] as const),
      ...absent.map((key) => [key, { kind: "absent" }] as const),
      ...Object.entries(options.observations ?? {}).map(
        ([id, observation]) => [keyFrom(id), observation] as const,
      ),
    ]),
    deletedJobs: new Map(
      (options.deletedJobs ?? []).map((object) => [keyOf(object), object] as const),
    ),
    members: new Set(
      liveEntries.flatMap(([key, object]) => (isMember(object, rules) ? [key] : [])),
    ),
    rollouts: new Map(
      liveEntries.map(([key, object]) => [
        key,
        rolloutStatusOf(object, fresh.has(key) ? "fresh" : "cache"),
      ]),
    ),
    ...environmentOf(options),
    dependents: new Map(),
    freshlyRead: new Set([...absent, ...fresh]),
    earlierManifests: earlierManifestsOf(options),
    dryRuns: new Map(),
    dryRunCreates: new Map(),
    versions: new Map(),
    history: options.history ?? new Map<ObjectKey, ObjectHistory>(),
  };
}

/** The parts of a snapshot that are not about the stack's own objects. */
function environmentOf(
  options: SnapshotOptions,
): Pick<
  Snapshot,
  | "listFailed"
  | "listForbidden"
  | "unparsed"
  | "autoscalers"
  | "otherStacks"
  | "stackChecks"
  | "confirmedPrune"
  | "external"
  | "isSuspended"
> {
  const stackChecks = Object.entries(options.stackChecks ?? {});
  return {
    listFailed: new Map(Object.entries(options.listFailed ?? {})),
    listForbidden: new Map(Object.entries(options.listForbidden ?? {})),
    stackChecks: new Map(
      stackChecks.map(([id, atMs]) => [keyFrom(id), { atMs, isFromThisPass: false }] as const),
    ),
    unparsed: options.unparsed ?? [],
    autoscalers: {
      live: options.autoscalers ?? [],
      listFailed: new Map(Object.entries(options.unlistedAutoscalers ?? {})),
    },
    otherStacks: listsOf(options.otherStacks ?? []),
    confirmedPrune: options.confirmedPrune ?? "",
    external: options.external ?? new Map(),
    isSuspended: options.isSuspended === true,
  };
}

/** The desired state of a revision. The manifests keep their order. */
export function desiredOf(manifests: readonly Manifest[], revision = NEW_COMMIT): DesiredState {
  return {
    revision,
    manifests,
    graph: buildGraph({ manifests, associations: RULES.associations }),
  };
}

/** The history of some objects, by id. */
export function historyOf(
  historyById: Readonly<Record<string, Partial<ObjectHistory>>>,
): ReadonlyMap<ObjectKey, ObjectHistory> {
  return new Map(
    Object.entries(historyById).map(([id, each]) => [keyFrom(id), { ...NO_HISTORY, ...each }]),
  );
}

/**
 * The live object after Lockstep applied the manifest at `revision`. `onto` is the live object
 * before the apply.
 */
export function appliedAt(
  manifest: Manifest,
  revision = OLD_COMMIT,
  options: { readonly onto?: JsonObject; readonly rules?: Partial<StackRules> } = {},
): JsonObject {
  const rules = rulesOf(options.rules);
  const { body } = buildDesiredObject(manifest, { rules, revision, digest, memos: new Memos() });
  return applyObject(options.onto, body, rules.manager);
}

/** An applied Elastic object whose status is green, up to date and reports `version`. */
export function runningAt(manifest: Manifest, revision: string, version: string): JsonObject {
  const live = appliedAt(manifest, revision);
  return withStatus(live, { observedGeneration: 1, health: "green", version });
}

/** The hash of the desired object for a manifest of `shop`. */
export function hashOf(manifest: Manifest): string {
  return buildDesiredObject(manifest, {
    rules: rulesOf(),
    revision: NEW_COMMIT,
    digest,
    memos: new Memos(),
  }).hash;
}

export function keyFrom(id: string): ObjectKey {
  return objectKey(idFrom(id));
}

export function keyOf(object: JsonObject): ObjectKey {
  return objectKey(idOf(object));
}

export function rolloutStatusOf(object: JsonObject, freshness: "cache" | "fresh"): RolloutStatus {
  const { group } = idOf(object);
  const hasObservedGeneration = group === "apps" || group.endsWith(".k8s.elastic.co");
  const facts = {
    hasStatusSubresource: hasObservedGeneration,
    declaresObservedGeneration: hasObservedGeneration,
  };
  return { object, pods: [], replicaSets: [], facts, readAtMs: NOW_MS, freshness };
}

function earlierManifestsOf({ git, before = [] }: SnapshotOptions): Snapshot["earlierManifests"] {
  if (typeof before === "string") {
    return new Map(git.map(({ id }) => [manifestAtKey(objectKey(id), OLD_COMMIT), before]));
  }
  return new Map(before.map((each) => [manifestAtKey(objectKey(each.id), OLD_COMMIT), each]));
}
