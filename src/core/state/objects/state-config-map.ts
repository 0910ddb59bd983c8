import { dequal } from "dequal";
import { stackObjectName } from "../../model/base/stack-object-name.ts";
import { hasTrailer } from "../../model/base/trailer.ts";
import type { JobResult } from "../../model/object/job-result.ts";
import type { JsonObject } from "../../model/object/json.ts";
import { annotationOf, labelOf } from "../../model/object/live-object.ts";
import { type ObjectId, type ObjectRef, parseObjectId } from "../../model/object/object-id.ts";
import { isHookStateIntact } from "../../rollout/hooks/state.ts";
import type { StoredHolds } from "../holds/stored-holds.ts";
import { HOLD_FIELDS } from "../holds/stored-holds.ts";
import { APPLY_SET_KEYS, type ApplySetScope, isWithinScope } from "../inventory/apply-set.ts";
import { migrateState, STATE_VERSION } from "../migration/state.ts";
import {
  CHILD_LABELS,
  CHILD_SETTINGS_KEY,
  type ChildRecord,
  readRecordedChild,
} from "../records/child-record.ts";
import type { StoredFields } from "../records/state-codecs.ts";
import {
  areJobResults,
  type Codec,
  jobResults,
  optionalList,
  optionalText,
  requiredText,
  splitList,
  text,
  textOf,
} from "../records/state-codecs.ts";
import { areHotfixesIntact } from "../records/stored-hotfixes.ts";
import { isSameStatusText } from "../records/stored-status.ts";
import { fitIntoBudget } from "./state-budget.ts";

/** The content of a stack's state ConfigMap, which is also its ApplySet parent. */
export interface StoredState extends StoredHolds {
  readonly scope: ApplySetScope;
  /** The last good revision; empty before the first. */
  readonly revision: string;
  /** For a top-level stack, the `cluster.name` of the configuration that it belongs to. */
  readonly cluster?: string | undefined;
  /** For a top-level stack, the repository that its commits come from (`repositoryOrFolderKey`). */
  readonly repository?: string | undefined;
  /** The stack's status document as JSON text; empty before the first. */
  readonly status: string;
  /**
   * The revision for which a user confirmed a prune above the limit. It is empty if there is none.
   */
  readonly confirmedPrune: string;
  /** When `confirmedPrune` was last given, which tells a second confirmation of one commit from the first. */
  readonly confirmedAt?: string | undefined;
  /** The last `confirmedPrune` that a later revision replaced. It covers the stacks that are unchanged since. */
  readonly earlierConfirmedPrune?: string | undefined;
  /** The orphans that stay confirmed at later revisions (`listConfirmedOrphans`). */
  readonly confirmedOrphans?: readonly string[] | undefined;
  /** See `RecordedChild.keptBecause`. */
  readonly keptBecause?: string | undefined;
  /** The parent under which a child's pruning is off. After a move, it stays until no orphan is left. */
  readonly pruneOffUnder?: string | undefined;
  /** The outcomes of finished Jobs, by object key. */
  readonly endedJobs: ReadonlyMap<string, JobResult>;
  /** The outcomes of Jobs that a rollback returned to another manifest, by object key. */
  readonly undoneJobs: ReadonlyMap<string, JobResult>;
  /** The revert history, from `renderFights`. It is empty if there is none. */
  readonly fights: string;
  /** The log of edits (`parseEditLog`), which may be compressed. Empty if there are none. */
  readonly edits: string;
  /** Set while the stack may have a Secret with withheld edits. */
  readonly withheldEdits?: string | undefined;
  /** The history of restarts for changed Secrets and ConfigMaps, in the same format as `fights`. */
  readonly restarts: string;
  /** What the pods have read from their Secrets and ConfigMaps (`renderReads`). */
  readonly reads?: string | undefined;
  /** The latest run of each hook (`serializeHookState`); empty if the stack has no hooks. */
  readonly hooks: string;
  /** The delete hooks in a child's stored revision (`formatDeleteHooks`). */
  readonly deleteHooks?: readonly string[] | undefined;
  /** The `RemovalStage` of a removed child with delete hooks, unless it is `due`. */
  readonly removalStage?: string | undefined;
  /**
   * The revision number of the stack's Helm release, for use if the inputs Secret is lost. Empty if the stack
   * has no release.
   */
  readonly release: string;
  /** The releases whose Helm records the stack maintains, as `namespace/name`. */
  readonly helmRecords?: readonly string[] | undefined;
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
   * The object keys of Secrets that must not be pruned. They may hold the passwords for data that
   * the stack has left in the cluster.
   */
  readonly keptSecrets?: readonly string[] | undefined;
  /** The claims and volumes that the stack's objects have had (`parseDataRecord`). */
  readonly volumes?: string | undefined;
  /** Kinds and namespaces that stay in `scope`, because their list is incomplete (`findUnlisted`). */
  readonly unlisted?: readonly string[] | undefined;
  /** Set while the state is older than the live objects: a commit of theirs that it did not know, or `unknown`. */
  readonly newerCommit?: string | undefined;
  /** When the ConfigMap was restored from a backup. It is set once the stack has run its tip since. */
  readonly restoredAt?: string | undefined;
  /** What each recent commit or input changed (`readChangeLog`). */
  readonly changes?: string | undefined;
  /** The latest rollouts (`parseRollouts`). */
  readonly rollouts?: string | undefined;
  /** For a parent, the latest rollouts that only its children ran (`readTreeHistory`). */
  readonly childRollouts?: string | undefined;
  /** The releases of another tool since the last of `rollouts` (`withObserved`). */
  readonly observedRollouts?: string | undefined;
  /** The order in which the objects' versions and images came (`readImageHistories`). */
  readonly images?: string | undefined;
  /** The unfinished changes of workloads that call each other (`readPodChanges`). */
  readonly podChanges?: string | undefined;
  /** The newest rollout that the report branch has (`reportedRolloutsMarkerOf`). */
  readonly reportedRollouts?: string | undefined;
  /** For an artifact's range, the tags of `revision` and of the tip (`ArtifactTags`). */
  readonly artifactTags?: readonly string[] | undefined;
  /** What `onFailure` has done about the last failed rollout. */
  readonly failure?: string | undefined;
  /** The stack's hot-fixes (`parseHotfixes`). */
  readonly hotfixes?: string | undefined;
  /** The sequence of the newest signed report of each stack of `promote.clusters` (`ReplayGuard`). */
  readonly waveReports?: readonly string[] | undefined;
  /** The changes of versions that may be under way, one a line (`parseAnnouncement`). */
  readonly announced?: string | undefined;
  /** Who acted on the page (`parseActions`). */
  readonly actions?: string | undefined;
  /** What notifications have already reported, so that no message is sent twice. */
  readonly notified?: string | undefined;
  /** The unlisted repositories for which a tenant keeps its credentials (`parseLogins`). */
  readonly logins?: string | undefined;
  /** Set if the stack may run a release whose Helm tests have not run. They then wait for its next change. */
  readonly untested?: string | undefined;
  /** When the stack's generated values were first planned (`findRenewalTime`). */
  readonly renewsSinceMs?: string | undefined;
}

/** The child's parent and root are labels, which `renderStateConfigMap` adds. */
const CHILD_KEYS: Codec<ChildRecord | undefined> = {
  read(live) {
    const child = readRecordedChild(live);
    return child && { parent: child.parent, root: child.root, settings: child.settings };
  },
  write: (child) => (child === undefined ? {} : { [CHILD_SETTINGS_KEY]: child.settings }),
  isSame: dequal,
};

/** The inventory (`scope`) is not in `data`, but in the annotations of the ApplySet. */
type Field = Exclude<keyof StoredState, "scope">;

/** How each field is stored, and what damage to it means. A new field needs only a row here, and one in `state-budget.ts` if it may give way. */
const FIELDS: StoredFields<Omit<StoredState, "scope">> = {
  ...HOLD_FIELDS,
  // A commit that Git does not have fails the history check.
  revision: { ...requiredText("revision"), damage: "tolerated" },
  status: { ...requiredText("status.json"), isSame: isSameStatusText, damage: "tolerated" },
  // Another name stops the stack, and another repository is searched for its commits.
  cluster: { ...optionalText("cluster"), damage: "tolerated" },
  repository: { ...optionalText("repository"), damage: "tolerated" },
  // A damaged permission permits nothing.
  confirmedPrune: { ...text("confirmedPrune"), damage: "tolerated" },
  confirmedAt: { ...optionalText("confirmedAt"), damage: "tolerated" },
  earlierConfirmedPrune: { ...optionalText("earlierConfirmedPrune"), damage: "tolerated" },
  confirmedOrphans: { ...optionalList("confirmedOrphans"), damage: "tolerated" },
  // Any text keeps the objects.
  keptBecause: { ...optionalText("keptBecause"), damage: "tolerated" },
  pruneOffUnder: { ...optionalText("pruneOffUnder"), damage: "tolerated" },
  endedJobs: {
    ...jobResults("endedJobs"),
    damage: { key: "endedJobs", isIntact: areJobResults, risk: "may run finished Jobs again" },
  },
  undoneJobs: {
    ...jobResults("undoneJobs"),
    damage: { key: "undoneJobs", isIntact: areJobResults, risk: "may run finished Jobs again" },
  },
  hooks: {
    ...text("hooks"),
    damage: {
      key: "hooks",
      isIntact: isHookStateIntact,
      risk: "may run finished hooks again",
    },
  },
  // The hooks themselves come from the stored revision, and an unknown stage runs none.
  deleteHooks: { ...optionalList("deleteHooks"), damage: "tolerated" },
  removalStage: { ...optionalText("removalStage"), damage: "tolerated" },
  // Without the running tag, the stack follows the highest one.
  artifactTags: { ...optionalList("artifactTags"), damage: "tolerated" },
  // Each child still has its own rollouts.
  childRollouts: { ...optionalText("childRollouts"), damage: "tolerated" },
  hotfixes: {
    ...optionalText("hotfixes"),
    damage: { key: "hotfixes", isIntact: areHotfixesIntact, risk: "ends every hot-fix" },
  },
  keptSecrets: {
    ...optionalList("keptSecrets"),
    damage: {
      key: "keptSecrets",
      isIntact: (list) => splitList(list).every((key) => parseObjectId(key) !== undefined),
      risk: "may prune the passwords of data that is kept",
    },
  },
  // These are compared with the current settings, and a difference makes the stack more careful.
  child: { ...CHILD_KEYS, damage: "tolerated" },
  target: { ...optionalText("target"), damage: "tolerated" },
  firstPath: { ...optionalText("firstPath"), damage: "tolerated" },
  // Without it, a tenant needs its repositories listed.
  logins: { ...optionalText("logins"), damage: "tolerated" },
  // A test then runs, or a certificate is renewed later.
  untested: { ...optionalText("untested"), damage: "tolerated" },
  renewsSinceMs: { ...optionalText("renewsSinceMs"), damage: "tolerated" },
  // Any text holds the stack until it runs its tip.
  restoredAt: { ...optionalText("restoredAt"), damage: "tolerated" },
  newerCommit: { ...optionalText("newerCommit"), damage: "tolerated" },
  // Each write is announced again, and a damaged line is withdrawn like any other.
  announced: { ...optionalText("announced"), damage: "tolerated" },
  // A forgotten orphan is left in place.
  unlisted: { ...optionalList("unlisted"), damage: "tolerated" },
  // The inputs Secret and the live objects also show the release.
  release: { ...text("release"), damage: "tolerated" },
  // The next report that is read takes the place of a forgotten one.
  waveReports: { ...optionalList("waveReports"), damage: "tolerated" },
  // Forgotten records are left in place.
  helmRecords: { ...optionalList("helmRecords"), damage: "tolerated" },
  // The Secret is read again at the next withheld edit.
  withheldEdits: { ...optionalText("withheldEdits"), damage: "tolerated" },
  // It is built again from the live objects.
  volumes: { ...optionalText("volumes"), damage: "tolerated" },
  // These are built again from the rollouts.
  images: { ...optionalText("images"), damage: "tolerated" },
  changes: { ...optionalText("changes"), damage: "tolerated" },
  // A caller then waits only for the callees that are not applied yet.
  podChanges: { ...optionalText("podChanges"), damage: "tolerated" },
  // The pods are then taken to have the content that their workload's marks name.
  reads: { ...optionalText("reads"), damage: "tolerated" },
  // Losing these costs a dry run, a count, an entry of the history or a repeated message.
  receipts: { ...text("receipts"), damage: "tolerated" },
  fights: { ...text("fights"), damage: "tolerated" },
  restarts: { ...text("restarts"), damage: "tolerated" },
  edits: { ...text("edits"), damage: "tolerated" },
  rollouts: { ...optionalText("rollouts"), damage: "tolerated" },
  observedRollouts: { ...optionalText("observedRollouts"), damage: "tolerated" },
  reportedRollouts: { ...optionalText("reportedRollouts"), damage: "tolerated" },
  failure: { ...optionalText("failure"), damage: "tolerated" },
  actions: { ...optionalText("actions"), damage: "tolerated" },
  notified: { ...optionalText("notified"), damage: "tolerated" },
};

const FIELD_NAMES = Object.keys(FIELDS).filter((name): name is Field => name in FIELDS);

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
  undoneJobs: new Map(),
  fights: "",
  edits: "",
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
    data: fitIntoBudget(renderData(state)),
  };
}

function renderData(state: StoredState): JsonObject {
  const entries = FIELD_NAMES.flatMap((name) => Object.entries(writeField(name, state[name])));
  return { version: String(STATE_VERSION), ...Object.fromEntries(entries) };
}

function writeField<Name extends Field>(name: Name, value: StoredState[Name]): JsonObject {
  return FIELDS[name].write(value);
}

/** Migrates and parses the state ConfigMap. Before acting on it, check `findDamage` and `hasInventory`. */
export function readStoredState(live: JsonObject): StoredState {
  const migrated = migrateState(live);
  const fields = FIELD_NAMES.map((name) => [name, FIELDS[name].read(migrated)] as const);
  return {
    ...EMPTY_STORED_STATE,
    ...Object.fromEntries(fields.filter(([, value]) => value !== undefined)),
    scope: {
      kinds: splitList(annotationOf(live, APPLY_SET_KEYS.kinds)),
      namespaces: splitList(annotationOf(live, APPLY_SET_KEYS.namespaces)),
    },
  };
}

/** Describes the first damaged key that must not be read as empty. */
export function findDamage(live: JsonObject): string | undefined {
  for (const { damage } of Object.values(FIELDS)) {
    if (damage === "tolerated") continue;
    const stored = textOf(live, damage.key);
    if (stored !== "" && !damage.isIntact(stored)) {
      return `the key "${damage.key}" of the state ConfigMap is damaged; repair it, or remove the key, which ${damage.risk}`;
    }
  }
  return undefined;
}

/** Whether the inventory is there, even if empty. A lost one is rebuilt by a search for members. */
export function hasInventory(live: JsonObject): boolean {
  return annotationOf(live, APPLY_SET_KEYS.kinds) !== undefined;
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

/** The commit trailer that confirms a prune above the limit: `Lockstep-Confirm-Prune: shop`. */
export const PRUNE_TRAILER = "Lockstep-Confirm-Prune";

/** Whether a commit message confirms a prune above the limit. */
export function confirmsPrune(message: string, stack: string): boolean {
  return hasTrailer(message, PRUNE_TRAILER, stack);
}

/**
 * Records a revision, and retires a prune confirmation for the revision that it replaces. A
 * confirmation for any other commit is kept, because that commit may not be fetched yet.
 */
export function withRevision(
  state: StoredState,
  revision: string,
): Pick<StoredState, "revision" | "confirmedPrune" | "earlierConfirmedPrune"> {
  const { confirmedPrune } = state;
  const isOutdated = confirmedPrune === state.revision && !["", revision].includes(confirmedPrune);
  return isOutdated
    ? { revision, confirmedPrune: "", earlierConfirmedPrune: confirmedPrune }
    : { revision, confirmedPrune };
}

export function isSameStoredState(a: StoredState, b: StoredState): boolean {
  return (
    FIELD_NAMES.every((name) => isSameField(name, a[name], b[name])) &&
    isWithinScope(a.scope, b.scope) &&
    isWithinScope(b.scope, a.scope)
  );
}

function isSameField<Name extends Field>(
  name: Name,
  a: StoredState[Name],
  b: StoredState[Name],
): boolean {
  const { isSame, write } = FIELDS[name];
  return isSame?.(a, b) ?? (a === b || dequal(write(a), write(b)));
}
