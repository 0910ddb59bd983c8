import { afterName } from "../../model/base/sentences.ts";
import { countText, listText } from "../../model/base/text.ts";
import { explainUpgradeHold } from "../reasons.ts";
import type { StoredMessage, With, Wordings } from "./arguments.ts";

/** The holds of a prune that is under way. An upgrade of the agent lets such a prune go on. */
export const ORDINARY_WAITS = {
  PrunedFirst: ({ object }: With<"object">) => `waits for ${object}, which must be pruned first`,
  DependentInGit: ({ object, name }: With<"object" | "name">) =>
    `waits for ${object}, which depends on it in Git (${name})`,
  LiveDependent: ({ object, name }: With<"object" | "name">) =>
    `waits for ${object}, which still depends on it (${name})`,
  DependentInStack: ({ object, stack, name }: With<"object" | "stack" | "name">) =>
    `waits for ${object} in stack ${stack}, which still depends on it (${name})`,
  UnreadableDependent: ({ object, quote }: With<"object" | "quote">) =>
    `waits for ${object}, which cannot be read (${quote}) and may depend on it`,
  MissingRight: ({ object }: With<"object">) => `waits for ${object}, which needs a missing right`,
  MoreWaits: ({ count }: With<"count">) => `and for ${count} more`,
  Deadlock: ({ detail }: With<"detail">) => detail,
  UsedByPod: ({ object }: With<"object">) =>
    `waits for ${object}, ${object.startsWith("Pod/") ? "which" : "whose next pod"} uses it`,
  UsedByRollout: ({ object }: With<"object">) =>
    `waits for ${object}, which may use it until its rollout completes`,
  UsedByStackRollout: ({ object, stack }: With<"object" | "stack">) =>
    `waits for ${object} in stack ${stack}, which may use it until its rollout completes`,
  UnreadySuccessor: ({ object }: With<"object">) =>
    `waits for its successor ${object} to become ready`,
  PendingHook: ({ object }: With<"object">) => `waits for the hook ${object} to complete`,
  DeleteHooks: ({ name }: With<"name">) => `waits for the delete hook ${name}`,
  RunningHook: () => "the hook is still running; delete it by hand to stop it",
  RunningJob: () => "the Job is still running; delete it by hand to stop it",
  FamilyUnplanned: () => "waits until the other stacks of its parent are planned",
  StackRollout: ({ stack, detail }: With<"stack" | "detail">) =>
    `waits for Stack/${stack}${afterName(detail)}`,
  ReplacingStack: ({ stack }: With<"stack">) =>
    `waits for stack ${stack}, which seems to replace it, to roll out`,
  LeavingAccount: ({ stack, name }: With<"stack" | "name">) =>
    `waits for the removal of stack ${stack}, which runs as ${name}`,
  ParentBehind: () => "waits for its parent's newest commit",
  AncestorSuspended: ({ stack }: With<"stack">) => `stack ${stack} is suspended`,
  RemovalUnapproved: () => "waits for approval",
} satisfies Wordings;

/** Stands for any ordinary wait, in a status that does not store which one. It has no words. */
export const SOME_ORDINARY_WAIT = "SomeOrdinaryWait";

export function isOrdinaryWait({ code, parts = [] }: StoredMessage): boolean {
  if (code === "Waits") return parts.every(isOrdinaryWait);
  return code === SOME_ORDINARY_WAIT || Object.hasOwn(ORDINARY_WAITS, code);
}

export const PRUNE_HOLDS = {
  Waits: ({ parts }: With<"parts">) => parts.join("; "),
  KeptDependent: ({ object, name }: With<"object" | "name">) =>
    `waits for ${object}, which is kept and depends on it (${name})`,
  InCycle: ({ detail }: With<"detail">) =>
    `will be pruned with the rest of the dependency cycle ${detail}`,
  SourceUnread: () =>
    "the newest commit is invalid or has not been read, and may still define this object",
  UnparsedFile: ({ name }: With<"name">) =>
    `${name} was not read and may still define this object; fix it, or list it in .lockstepignore`,
  OrphanUnreadable: ({ quote }: With<"quote">) => `it cannot be read (${quote})`,
  ListFailed: ({ name, quote }: With<"name" | "quote">) =>
    `${name} cannot be listed (${quote}), so the object's dependents are unknown`,
  ListForbidden: ({ name, quote }: With<"name" | "quote">) =>
    `no permission to list ${name} (${quote})`,
  PodsUnlisted: ({ name }: With<"name">) =>
    `the pods in namespace ${name} cannot be listed, and may use it`,
  ClaimsUnlisted: ({ name }: With<"name">) =>
    `the claims in namespace ${name} cannot be listed, and it may own some`,
  DeleteRefused: ({ quote }: With<"quote">) => quote,
  RecordingData: () => "recording that its data stays in the cluster",
  UpgradeHold: () => explainUpgradeHold("prune it"),
  StateUnchecked: () => "the agent has just started and is checking the cluster",
  StateRefused: ({ stack }: With<"stack">) => `the state of stack ${stack} cannot be written`,
  CheckingDependencies: () => "checking the stacks that it depends on",
  CheckingStacks: () => "checking whether another stack uses it",
  MayBeUsed: ({ stack }: With<"stack">) =>
    `it may be used by stack ${stack}, which has not read the cluster yet`,
  MayBeMoving: ({ stack, parts }: With<"stack" | "parts">) =>
    `it may be moving to stack ${stack}, ${parts.join("")}`,
  DependentStack: ({ stack }: With<"stack">) =>
    `waits for stack ${stack}, which still depends on it`,
  MayBeDeclared: ({ stack }: With<"stack">) =>
    `waits for stack ${stack}, whose newest commit may declare it`,
  PullRequestsUnlisted: ({ stack }: With<"stack">) =>
    `waits for stack ${stack} to list its pull requests`,
  ParentUnknown: () => "its parent is unknown",
  AncestorStarting: ({ stack }: With<"stack">) => `waits for stack ${stack} to start`,
  AncestorMode: ({ stack, name }: With<"stack" | "name">) => `stack ${stack} has mode ${name}`,
  Terminating: () => "it is being deleted",
  Finalizers: ({ name }: With<"name">) => `it is being deleted and waits for finalizers: ${name}`,
  /** A hold that no decision tells from others. */
  Held: ({ detail }: With<"detail">) => detail,
} satisfies Wordings;

/** The parts of a request for a confirmation. Each brings its own punctuation. */
export const CONFIRMATIONS = {
  NeedsConfirmation: ({ parts }: With<"parts">) => parts.join(""),
  UnconfirmedHooks: ({ detail }: With<"detail">) => `${detail}. Also, `,
  NoObjectsInGit: () => "Git contains no objects",
  LimitExceeded: () => "prune limit exceeded",
  LimitCounts: ({ detail }: With<"detail">) => ` ${detail}`,
  LastWorkload: ({ object }: With<"object">) =>
    `the stack would have no workload left, and ${object} has no successor`,
  PruningWasOff: ({ stack }: With<"stack">) =>
    `pruning was off before the move from stack ${stack}`,
  AbandonedData: ({ object }: With<"object">) =>
    `${object} holds data, and Git has none of the objects that were applied with it`,
  RemovedWithData: ({ stack, object }: With<"stack" | "object">) =>
    `stack ${stack} was removed, and ${object} holds data`,
  MoveHeld: ({ object }: With<"object">) =>
    `${object} is held as a probable move, and confirming starts it empty`,
  StartsEmpty: ({ stack }: With<"stack">) =>
    `. If stack ${stack} is held as a move, confirming starts it empty`,
  Covers: ({ stack, parts, count }: With<"stack" | "parts" | "count">) =>
    `. Confirming stack ${stack} covers ${listText(parts, parts.length, count)}`,
  Deletions: ({ stack, count }: With<"stack" | "count">) =>
    `${countText(count, "object")} in stack ${stack}`,
  AddTrailer: ({ name, stack }: With<"name" | "stack">) =>
    `. To confirm pruning, add the commit trailer "${name}: ${stack}"`,
  AddTrailerForMark: ({ name, stack }: With<"name" | "stack">) =>
    `: add the commit trailer "${name}: ${stack}"`,
  LapsesWithCommit: () => " (it lapses with the next commit), or",
  LapsesWithChange: () => " (it lapses when the stack changes), or",
  ToConfirm: () => ". To confirm,",
  RunConfirm: ({ stack, commit }: With<"stack" | "commit">) =>
    ` run: lockstep sync --stack ${stack} --confirm-prune ${commit}`,
} satisfies Wordings;

/** Why some of a stack's manifests are unknown. Each follows "stack db, ", and quotes no file, because other tenants see it. */
export const LOAD_FAULTS = {
  NotLoaded: () => "whose manifests are not loaded yet",
  InvalidCommit: () => "whose newest commit is invalid",
  UnreadableSource: () => "whose repository or chart cannot be read",
  Pinned: () => "whose newest commit waits for a window, or for the end of a rollback",
  InvalidDeclaration: () => "whose declaration is invalid",
  ParentCannotRun: () => "whose parent cannot run",
  UnknownChildren: () => "whose children are not known yet",
  HasUnparsedFile: () => "which has a file that does not parse",
  RejectedChild: () => "which declares a child that is rejected",
} satisfies Wordings;
export type LoadFault = keyof typeof LOAD_FAULTS;
