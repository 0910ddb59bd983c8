import { dequal } from "dequal";
import { utf8Size } from "../../model/base/encoding.ts";
import { stackObjectName } from "../../model/base/stack-object-name.ts";
import { hasTrailer } from "../../model/base/trailer.ts";
import type { JobResult } from "../../model/object/job-result.ts";
import { type JsonObject, textAt } from "../../model/object/json.ts";
import { annotationOf, labelOf } from "../../model/object/live-object.ts";
import type { ObjectId, ObjectRef } from "../../model/object/object-id.ts";
import { APPLY_SET_KEYS, type ApplySetScope, isWithinScope } from "./apply-set.ts";
import {
  CHILD_LABELS,
  CHILD_SETTINGS_KEY,
  type ChildRecord,
  readRecordedChild,
} from "./child-record.ts";
import { fitReceipts } from "./receipts.ts";
import { isSameStatusText } from "./stored-status.ts";

/** The optional text fields of `StoredState`. Each is stored under its own name, unless empty. */
const OPTIONAL_TEXT_KEYS = [
  "rollouts",
  "reportedRollouts",
  "rollback",
  "failure",
  "hotfixes",
  "notified",
  "firstPath",
] as const;

/** The content of a stack's state ConfigMap, which is also its ApplySet parent. */
export interface StoredState {
  readonly scope: ApplySetScope;
  /** The last good revision; empty before the first. */
  readonly revision: string;
  /** The stack's status document as JSON text; empty before the first. */
  readonly status: string;
  /**
   * The revision for which a user confirmed a prune above the limit. It is empty if there is none.
   */
  readonly confirmedPrune: string;
  /**
   * For a manually synced stack, the commit that `lockstep sync` asked the leader to apply. It is
   * cleared when that sync ends.
   */
  readonly requestedSync?: string | undefined;
  /** Set while the stack is suspended. */
  readonly suspension: Suspension | undefined;
  /** The outcomes of finished Jobs, by object key. */
  readonly endedJobs: ReadonlyMap<string, JobResult>;
  /** The revert history, from `renderFights`. It is empty if there is none. */
  readonly fights: string;
  /** The live changes that a pull request proposes for Git, serialized. Empty if there are none. */
  readonly offers: string;
  /** The entries not yet pushed to the report branch, serialized. It is empty if there are none. */
  readonly queue: string;
  /** The history of restarts for changed Secrets and ConfigMaps, in the same format as `fights`. */
  readonly restarts: string;
  /** The latest run of each hook (`serializeHookState`); empty if the stack has no hooks. */
  readonly hooks: string;
  /**
   * The revision number of the stack's Helm release, for use if the inputs Secret is lost. Empty if the stack
   * has no release.
   */
  readonly release: string;
  /** Digests of the objects that need no dry run after the agent restarts (`Receipts`). */
  readonly receipts: string;
  /** Set for a child stack. */
  readonly child?: ChildRecord | undefined;
  /** For a child stack, the namespace, mode and path that `revision` was applied with (`appliedSettingsKey`). */
  readonly target?: string | undefined;
  /**
   * The stack's first recorded path (`describeSourcePath`). Objects without the annotation
   * `lockstep.dev/source-path` were applied from it.
   */
  readonly firstPath?: string | undefined;
  /**
   * The object keys of Secrets that must not be pruned. They may hold the passwords for data that a
   * child has left in the cluster.
   */
  readonly keptSecrets?: readonly string[] | undefined;
  /** The latest rollouts (`parseRollouts`). */
  readonly rollouts?: string | undefined;
  /** The newest rollout that the report branch has (`reportedRolloutsMarkerOf`). */
  readonly reportedRollouts?: string | undefined;
  /** Set while the stack is rolled back (`parseRollback`). */
  readonly rollback?: string | undefined;
  /** What `onFailure` has done about the last failed rollout. */
  readonly failure?: string | undefined;
  /** The stack's hot-fixes (`parseHotfixes`). */
  readonly hotfixes?: string | undefined;
  /** What notifications have already reported, so that no message is sent twice. */
  readonly notified?: string | undefined;
}

/** The state ConfigMap as read from the server, with its parsed content. */
export interface StateConfigMap {
  readonly live: JsonObject | undefined;
  readonly content: StoredState;
}

export const EMPTY_STORED_STATE: StoredState = {
  scope: { kinds: [], namespaces: [] },
  revision: "",
  status: "",
  confirmedPrune: "",
  suspension: undefined,
  endedJobs: new Map(),
  fights: "",
  offers: "",
  queue: "",
  restarts: "",
  hooks: "",
  release: "",
  receipts: "",
};

/** The label on the state ConfigMap that names its stack, for `kubectl get configmap -l`. */
const STACK_LABEL = "lockstep.dev/parent-of";

/** The state ConfigMap is in the agent's namespace. */
export function stateConfigMapId(stack: string, agentNamespace: string): ObjectId {
  const name = stackObjectName(stack);
  return { group: "", kind: "ConfigMap", namespace: agentNamespace, name };
}

/** A stack's Lease has the same name and namespace as its state ConfigMap. */
export function leaseRef(stateConfigMap: ObjectId): ObjectRef {
  const group = "coordination.k8s.io";
  return { id: { ...stateConfigMap, group, kind: "Lease" }, apiVersion: `${group}/v1` };
}

/** Renders the state ConfigMap for a server-side apply. */
export function renderStateConfigMap(
  state: StoredState,
  identity: {
    readonly id: ObjectId;
    readonly stack: string;
    readonly applySetId: string;
    readonly version: string;
  },
): JsonObject {
  return {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: {
      name: identity.id.name,
      namespace: identity.id.namespace,
      labels: {
        [APPLY_SET_KEYS.id]: identity.applySetId,
        [STACK_LABEL]: identity.stack,
        ...(state.child && {
          [CHILD_LABELS.parent]: state.child.parent,
          [CHILD_LABELS.root]: state.child.root,
        }),
      },
      annotations: {
        [APPLY_SET_KEYS.tooling]: `lockstep/${identity.version}`,
        [APPLY_SET_KEYS.kinds]: state.scope.kinds.join(","),
        [APPLY_SET_KEYS.namespaces]: state.scope.namespaces.join(","),
      },
    },
    data: withReceipts(state.receipts, {
      revision: state.revision,
      "status.json": state.status,
      ...(state.confirmedPrune === "" ? {} : { confirmedPrune: state.confirmedPrune }),
      ...(state.requestedSync !== undefined && { requestedSync: state.requestedSync }),
      ...renderSuspension(state.suspension),
      ...(state.endedJobs.size === 0 ? {} : { endedJobs: renderJobResults(state.endedJobs) }),
      ...(state.fights === "" ? {} : { fights: state.fights }),
      ...(state.offers === "" ? {} : { offers: state.offers }),
      ...(state.hooks === "" ? {} : { hooks: state.hooks }),
      ...(state.release === "" ? {} : { release: state.release }),
      ...(state.queue === "" ? {} : { queue: state.queue }),
      ...(state.restarts === "" ? {} : { restarts: state.restarts }),
      ...(state.child && { [CHILD_SETTINGS_KEY]: state.child.settings }),
      ...(state.target !== undefined && { target: state.target }),
      ...(state.keptSecrets && { keptSecrets: state.keptSecrets.join(",") }),
      ...pickOptionalTexts((key) => state[key] ?? ""),
    }),
  };
}

function pickOptionalTexts(
  textOf: (key: (typeof OPTIONAL_TEXT_KEYS)[number]) => string,
): Readonly<Record<string, string>> {
  const keys = OPTIONAL_TEXT_KEYS.filter((key) => textOf(key) !== "");
  return Object.fromEntries(keys.map((key) => [key, textOf(key)]));
}

/** The size limit for values. A ConfigMap holds 1 MiB, and the rest is left for its keys. */
const DATA_BYTES_MAX = 1_000_000;

/** Adds as many `receipts` as still fit. They only save dry runs, so all other data comes first. */
function withReceipts(allReceipts: string, data: JsonObject): JsonObject {
  const sizes = Object.values(data).map((each) => (typeof each === "string" ? utf8Size(each) : 0));
  const receipts = fitReceipts(
    allReceipts,
    sizes.reduce((room, size) => room - size, DATA_BYTES_MAX),
  );
  return receipts === "" ? data : { ...data, receipts };
}

/** Parses the state ConfigMap. Missing or malformed keys are read as empty. */
export function readStoredState(live: JsonObject): StoredState {
  function text(key: string): string {
    return textAt(live, "data", key) ?? "";
  }
  const child = readRecordedChild(live);
  return {
    ...(child && { child: { parent: child.parent, root: child.root, settings: child.settings } }),
    ...(text("requestedSync") !== "" && { requestedSync: text("requestedSync") }),
    ...(text("target") !== "" && { target: text("target") }),
    ...(text("keptSecrets") !== "" && { keptSecrets: splitList(text("keptSecrets")) }),
    ...pickOptionalTexts(text),
    scope: {
      kinds: splitList(annotationOf(live, APPLY_SET_KEYS.kinds)),
      namespaces: splitList(annotationOf(live, APPLY_SET_KEYS.namespaces)),
    },
    revision: text("revision"),
    status: text("status.json"),
    confirmedPrune: text("confirmedPrune"),
    suspension: readSuspension(text),
    endedJobs: readJobResults(text("endedJobs")),
    fights: text("fights"),
    offers: text("offers"),
    receipts: text("receipts"),
    hooks: text("hooks"),
    release: text("release"),
    queue: text("queue"),
    restarts: text("restarts"),
  };
}

/**
 * Whether the ConfigMap is the parent of another ApplySet or belongs to another tool. Lockstep must
 * not write it then.
 */
export function isForeignApplySet(live: JsonObject, applySetId: string): boolean {
  const id = labelOf(live, APPLY_SET_KEYS.id) ?? applySetId;
  return (applySetToolOf(live) ?? "lockstep") !== "lockstep" || id !== applySetId;
}

/** Whether Lockstep wrote this ConfigMap as the parent of one of these ApplySets. */
export function isStateConfigMapOf(live: JsonObject, applySetIds: ReadonlySet<string>): boolean {
  const id = labelOf(live, APPLY_SET_KEYS.id);
  return applySetToolOf(live) === "lockstep" && id !== undefined && applySetIds.has(id);
}

/** The tool that manages an ApplySet, without its version. */
export function applySetToolOf(live: JsonObject): string | undefined {
  return annotationOf(live, APPLY_SET_KEYS.tooling)?.split("/")[0];
}

function splitList(text: string | undefined): readonly string[] {
  return (text ?? "").split(",").filter((each) => each !== "");
}

/** The maximum number of stored Job outcomes. A Job beyond the limit may run again after its TTL deletes it. */
const JOB_RESULTS_MAX = 1_000;

/** One line for each Job: `Job.batch/shop/migrate complete 0123456789abcdef`. */
function renderJobResults(results: ReadonlyMap<string, JobResult>): string {
  return [...results]
    .slice(0, JOB_RESULTS_MAX)
    .map(([key, { outcome, desiredHash }]) => `${key} ${outcome} ${desiredHash}`)
    .toSorted()
    .join("\n");
}

/** Parses the stored Job outcomes. Users can edit the ConfigMap, so invalid lines are skipped. */
function readJobResults(text: string): ReadonlyMap<string, JobResult> {
  const results = text.split("\n").flatMap((line): [string, JobResult][] => {
    const [, key = "", outcome, desiredHash = ""] = JOB_RESULT_LINE.exec(line) ?? [];
    if (outcome !== "complete" && outcome !== "failed") return [];
    return [[key, { outcome, desiredHash }]];
  });
  return new Map(results.slice(0, JOB_RESULTS_MAX));
}

const JOB_RESULT_LINE = /^(\S+) (complete|failed) ([0-9a-f]{16})$/;

/** The commit trailer that confirms a prune above the limit: `Lockstep-Confirm-Prune: shop`. */
export const PRUNE_TRAILER = "Lockstep-Confirm-Prune";

/** Whether a commit message confirms a prune above the limit. */
export function confirmsPrune(message: string, stack: string): boolean {
  return hasTrailer(message, PRUNE_TRAILER, stack);
}

/** While a stack is suspended, Lockstep observes its objects but does not write them. */
export interface Suspension {
  readonly reason: string;
  /** RFC 3339. It is empty if the suspension lasts until the stack is resumed. */
  readonly until: string;
  /** RFC 3339: when it was suspended. */
  readonly since: string;
}

/** The suspension unless it has expired. One without a valid end time does not expire. */
export function activeSuspension(
  content: StoredState | undefined,
  nowMs: number,
): Suspension | undefined {
  const suspension = content?.suspension;
  return Date.parse(suspension?.until ?? "") <= nowMs ? undefined : suspension;
}

/** The maximum length of the reason for a suspension. */
const REASON_MAX = 1_000;

/** The ConfigMap keys that store a suspension. */
function renderSuspension(suspension: Suspension | undefined): JsonObject {
  if (suspension === undefined) return {};
  const { since, until, reason } = suspension;
  return { suspendedSince: since, suspendedUntil: until, suspendedReason: reason };
}

/** Parses a suspension. Its keys may have been written by another process, or by hand. */
function readSuspension(text: (key: string) => string): Suspension | undefined {
  const since = text("suspendedSince");
  if (since === "") return undefined;
  return {
    reason: text("suspendedReason").slice(0, REASON_MAX),
    until: text("suspendedUntil"),
    since,
  };
}

function isSameSuspension(a: Suspension | undefined, b: Suspension | undefined): boolean {
  return a?.since === b?.since && a?.until === b?.until && a?.reason === b?.reason;
}

/**
 * Records a revision, and clears a prune confirmation for the revision that it replaces. A
 * confirmation for any other commit is kept, because that commit may not be fetched yet.
 */
export function withRevision(
  state: StoredState,
  revision: string,
): Pick<StoredState, "revision" | "confirmedPrune"> {
  const isConfirmationOutdated =
    state.confirmedPrune === state.revision && revision !== state.revision;
  return { revision, confirmedPrune: isConfirmationOutdated ? "" : state.confirmedPrune };
}

const TEXT_FIELDS = [
  "fights",
  "restarts",
  "offers",
  "queue",
  "hooks",
  "release",
  "receipts",
] as const;

export function isSameStoredState(a: StoredState, b: StoredState): boolean {
  return (
    a.revision === b.revision &&
    a.confirmedPrune === b.confirmedPrune &&
    isSameSuspension(a.suspension, b.suspension) &&
    a.requestedSync === b.requestedSync &&
    a.target === b.target &&
    dequal(a.keptSecrets, b.keptSecrets) &&
    dequal(a.child, b.child) &&
    dequal(a.endedJobs, b.endedJobs) &&
    TEXT_FIELDS.every((key) => a[key] === b[key]) &&
    OPTIONAL_TEXT_KEYS.every((key) => (a[key] ?? "") === (b[key] ?? "")) &&
    isSameStatusText(a.status, b.status) &&
    isWithinScope(a.scope, b.scope) &&
    isWithinScope(b.scope, a.scope)
  );
}
