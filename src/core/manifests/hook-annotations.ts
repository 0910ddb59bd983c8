import { HOOK_WEIGHT, PROFILES, type Profile } from "../catalogue/profiles/profiles.ts";
import { type JsonObject, textAt } from "../model/object/json.ts";
import { annotationOf, idOf } from "../model/object/live-object.ts";
import { kindKey, type ObjectKey } from "../model/object/object-id.ts";

export type HookOperation = "install" | "upgrade";

/** An object's Helm or Argo CD hook settings for one phase. */
export interface Hook {
  /** Whose rules it runs by. Argo CD runs Helm's hooks as its own. */
  readonly tool: "helm" | "argo";
  readonly phase: "pre" | "sync" | "post";
  /** A test of Helm, or an object for tests. It is a post hook that comes after all others. */
  readonly isTest?: true;
  /** Set if it is no part of a rollout, but runs when a sync has failed, or when a child is removed. */
  readonly trigger?: "failure" | "delete";
  /** A support object of an earlier phase that tests need too. */
  readonly servesTests?: true;
  readonly operations: readonly HookOperation[];
  readonly weight: number;
  /**
   * Whether it runs to completion, like a Job. Any other hook is a support object, such as a
   * ServiceAccount.
   */
  readonly isTask: boolean;
  /** The outcomes after which the hook's delete policy removes the object. */
  readonly deleteWhen: { readonly complete: boolean; readonly failed: boolean };
  /** The object's key in Git, if Lockstep gave the hook another name. */
  readonly keyInGit?: ObjectKey;
}

const ARGO_HOOK = "argocd.argoproj.io/hook";
const HELM_HOOK = "helm.sh/hook";
const HOOK_KEYS = { argo: ARGO_HOOK, helm: HELM_HOOK } as const;
const OPERATIONS = ["install", "upgrade"] as const;

export const PHASE_RANK = {
  pre: 0,
  sync: 1,
  post: 2,
  test: 3,
  fail: 4,
  "pre-delete": 5,
  "post-delete": 6,
} as const;

/** Source: `events` in pkg/release/v1/util/manifest_sorter.go in github.com/helm/helm. */
const TEST_EVENTS: ReadonlySet<string> = new Set(["test", "test-success"]);

/** Kinds that run to completion. */
export const TASK_KINDS: ReadonlySet<string> = new Set(["Job.batch", "Pod"]);

/** Argo CD creates a new one for each sync, and waits until it finishes. Helm waits only for `TASK_KINDS`. */
const WORKFLOW = "Workflow.argoproj.io";

/** Source: `hookTypeAnnotations` in controller/hook.go in github.com/argoproj/argo-cd. */
const DELETE_EVENTS = [
  { phase: "pre", argo: "PreDelete", helm: "pre-delete" },
  { phase: "post", argo: "PostDelete", helm: "post-delete" },
] as const;

/**
 * The hook events that select each phase, in lower case.
 *
 * @see https://helm.sh/docs/topics/charts_hooks/
 * @see https://argo-cd.readthedocs.io/en/stable/user-guide/sync-waves/
 */
const PHASES = [
  { phase: "pre", install: ["presync", "pre-install"], upgrade: ["presync", "pre-upgrade"] },
  { phase: "sync", install: ["sync"], upgrade: ["sync"] },
  { phase: "post", install: ["postsync", "post-install"], upgrade: ["postsync", "post-upgrade"] },
] as const;

const NON_SYNC_EVENT =
  /^(?:test(?:-success|-failure)?|(?:pre|post)-?(?:delete|rollback)|syncfail)$/;

/** The events that Argo CD knows in each annotation. Source: gitops-engine/pkg/sync/hook. */
const EXACT_EVENTS = {
  argo: /^(?:PreSync|Sync|PostSync|SyncFail|Skip)$/,
  helm: /^(?:pre|post)-(?:install|upgrade)$/,
} as const;

/** The hook annotation that counts for an object. */
interface HookAnnotation {
  readonly tool: Hook["tool"];
  /** In lower case, without Helm 2's `crd-install`, which marks an ordinary object. */
  readonly events: readonly string[];
  /** The `events` that may take effect. */
  readonly activeEvents: readonly string[];
}

function readHookAnnotation(body: JsonObject, profile: Profile): HookAnnotation | undefined {
  const annotations = profile.hooks
    .filter((tool) => (annotationOf(body, HOOK_KEYS[tool]) ?? "") !== "")
    .map((tool) => {
      const names = annotationListOf(body, HOOK_KEYS[tool]);
      const activeNames = names.filter(
        (name) => profile.hookNames === "lenient" || EXACT_EVENTS[tool].test(name),
      );
      return { tool, events: toEvents(names), activeEvents: toEvents(activeNames) };
    });
  const activeAnnotation =
    profile.hookNames === "exact"
      ? annotations.find(({ activeEvents }) => activeEvents.length > 0)
      : undefined;
  return activeAnnotation ?? annotations[0];
}

function toEvents(names: readonly string[]): readonly string[] {
  return names.map((name) => name.toLowerCase()).filter((event) => event !== "crd-install");
}

/**
 * One entry for each phase in which the object is a hook, earliest first. It includes those that the
 * stack does not run, so that a live one is recognized after it is turned off.
 */
export function readHooks(body: JsonObject, profile: Profile = PROFILES.Lockstep): readonly Hook[] {
  const annotation = readHookAnnotation(body, profile);
  if (annotation === undefined) return [];
  const runsOnEverySync = profile.helmHooksRun === "every-sync";
  const deletePolicies = profile.hooks
    .flatMap((each) => annotationListOf(body, `${HOOK_KEYS[each]}-delete-policy`))
    .map((word) => word.toLowerCase().replaceAll("-", ""));
  const tool = runsOnEverySync ? "argo" : annotation.tool;
  const kind = kindKey(idOf(body));
  const common = {
    tool,
    weight: firstIntegerOf(body, [...profile.waveKeys, HOOK_WEIGHT]),
    isTask: TASK_KINDS.has(kind) || (tool === "argo" && kind === WORKFLOW),
    deleteWhen: {
      complete: deletePolicies.includes("hooksucceeded"),
      failed: deletePolicies.includes("hookfailed"),
    },
  } as const;
  const hooks = PHASES.flatMap((entry): readonly Hook[] => {
    const operations = OPERATIONS.filter((operation) =>
      entry[operation].some((event) => annotation.activeEvents.includes(event)),
    );
    return operations.length === 0
      ? []
      : [{ ...common, phase: entry.phase, operations: runsOnEverySync ? OPERATIONS : operations }];
  });
  const sideHooks = readSideEvents(body, annotation, profile).map((each) => ({
    ...common,
    ...each,
    operations: OPERATIONS,
  }));
  return [...hooks, ...sideHooks];
}

function readSideEvents(
  body: JsonObject,
  { tool, activeEvents }: HookAnnotation,
  profile: Profile,
): readonly Pick<Hook, "phase" | "isTest" | "trigger">[] {
  const isTest = tool === "helm" && activeEvents.some((event) => TEST_EVENTS.has(event));
  // For its delete hooks, Argo CD reads both annotations.
  const deleteEvents = DELETE_EVENTS.filter((names) =>
    profile.hookNames === "exact"
      ? profile.hooks.some((each) => annotationListOf(body, HOOK_KEYS[each]).includes(names[each]))
      : activeEvents.includes(names[tool].toLowerCase()),
  );
  return [
    ...(isTest ? [{ phase: "post", isTest } as const] : []),
    ...(activeEvents.includes("syncfail") ? [{ phase: "post", trigger: "failure" } as const] : []),
    ...deleteEvents.map(({ phase }) => ({ phase, trigger: "delete" }) as const),
  ];
}

/** `readHooks`, without the hooks and tests that the stack's settings turn off. */
export function readEnabledHooks(body: JsonObject, profile: Profile): readonly Hook[] {
  const { disabledHooks = [] } = profile;
  return readHooks(body, profile).flatMap((hook) => {
    if (hook.isTest) return isTestSelected(body, profile) ? hook : [];
    if (hook.trigger === "delete" && disabledHooks.includes("delete")) return [];
    if (hook.trigger !== undefined) return hook;
    const operations = hook.operations.filter((each) => !disabledHooks.includes(each));
    return operations.length === 0 ? [] : { ...hook, operations };
  });
}

/** Whether the object is a hook that the stack's own settings leave out, which needs no warning. */
export function isTurnedOff(body: JsonObject, profile: Profile): boolean {
  const hasSetting = (profile.tests ?? profile.disabledHooks) !== undefined;
  return (
    hasSetting &&
    readHooks(body, profile).length > 0 &&
    readEnabledHooks(body, profile).length === 0
  );
}

/** Whether the object is a hook only for a failed sync or a removal. */
export function isTriggeredOnly(body: JsonObject, profile?: Profile): boolean {
  return readHooks(body, profile)[0]?.trigger !== undefined;
}

/** Whether the hook is beside the rollout's content: a test, or a hook for a failure or a removal. */
export function isSideHook(hook: Hook | undefined): boolean {
  return (hook?.isTest ?? hook?.trigger) !== undefined;
}

/** Helm's filters also apply to support objects. Source: pkg/action/release_testing.go. */
function isTestSelected(body: JsonObject, { tests }: Profile): boolean {
  const name = textAt(body, "metadata", "name") ?? "";
  if (tests === undefined || tests.exclude.includes(name)) return false;
  return tests.include.length === 0 || tests.include.includes(name);
}

/** Whether the object is a hook only for tests. */
export function isTestOnly(body: JsonObject, profile: Profile): boolean {
  return readHooks(body, profile)[0]?.isTest === true;
}

/** The phase as users see it. */
export function phaseNameOf({ phase, isTest, trigger }: Hook): keyof typeof PHASE_RANK {
  if (trigger === "failure") return "fail";
  if (trigger === "delete") return phase === "pre" ? "pre-delete" : "post-delete";
  return isTest ? "test" : phase;
}

export function isHookTask(body: JsonObject, profile: Profile): boolean {
  return readHooks(body, profile).some(({ isTask }) => isTask);
}

export function waveOf(body: JsonObject, { waveKeys }: Profile = PROFILES.Lockstep): number {
  return firstIntegerOf(body, waveKeys);
}

/**
 * Whether the object is neither applied nor pruned: it has Argo CD's `Skip` hook, or only hooks
 * that Argo CD ignores.
 */
export function isSkipHook(body: JsonObject, profile: Profile): boolean {
  const events = hookEventsOf(body, profile);
  return profile.hookNames === "exact"
    ? events.length > 0 && readHooks(body, profile).length === 0
    : events.includes("skip");
}

/** Why a hook that the stack never runs is left out; `undefined` for any other object. */
export function explainExcludedHook(body: JsonObject, profile: Profile): string | undefined {
  const hasNonSyncEvent = hookEventsOf(body, profile).some((event) => NON_SYNC_EVENT.test(event));
  return hasNonSyncEvent && readEnabledHooks(body, profile).length === 0
    ? describeUnappliedHook(body, profile)
    : undefined;
}

export function describeUnappliedHook(body: JsonObject, profile: Profile): string {
  const { tool = "helm", events = [] } = readHookAnnotation(body, profile) ?? {};
  const key = HOOK_KEYS[tool];
  const name = textAt(body, "metadata", "name") ?? textAt(body, "metadata", "generateName");
  const { kind } = idOf(body);
  // Charts often give test Pods random names, which would change the stored status on every render.
  const isTestPod = kind === "Pod" && events.some((event) => event.startsWith("test"));
  const subject = isTestPod ? "A test Pod" : `${kind} ${name}`;
  return `${subject} is not applied: "${key}: ${annotationOf(body, key)}" is not part of a sync`;
}

/** The events in the object's hook annotation. Empty for an ordinary object. */
export function hookEventsOf(body: JsonObject, profile: Profile): readonly string[] {
  return readHookAnnotation(body, profile)?.events ?? [];
}

function annotationListOf(body: JsonObject, key: string): readonly string[] {
  return annotationOf(body, key)?.match(/[^\s,]+/g) ?? [];
}

/** The value of the first of these annotations that is an integer, or else 0. */
function firstIntegerOf(body: JsonObject, keys: readonly string[]): number {
  const texts = keys.map((key) => annotationOf(body, key)?.trim() ?? "");
  return Number(texts.find((text) => /^[+-]?\d{1,15}$/.test(text)) ?? 0);
}
