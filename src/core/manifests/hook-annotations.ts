import { type JsonObject, textAt } from "../model/object/json.ts";
import { annotationOf, idOf } from "../model/object/live-object.ts";
import { kindKey, type ObjectKey } from "../model/object/object-id.ts";

export type HookOperation = "install" | "upgrade";

/** An object's Helm or Argo CD hook settings for one phase. */
export interface Hook {
  readonly tool: "helm" | "argo";
  readonly phase: "pre" | "sync" | "post";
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
const SYNC_WAVE = "argocd.argoproj.io/sync-wave";

export const PHASE_RANK = { pre: 0, sync: 1, post: 2 } as const;

/** Kinds that run to completion. */
export const TASK_KINDS: ReadonlySet<string> = new Set(["Job.batch", "Pod"]);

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

/** One entry for each phase in which the object is a hook, earliest first. */
export function readHooks(body: JsonObject): readonly Hook[] {
  const events = hookEventsOf(body);
  if (events.length === 0) return [];
  const deletePolicies = [ARGO_HOOK, HELM_HOOK]
    .flatMap((key) => annotationListOf(body, `${key}-delete-policy`))
    .map((word) => word.replaceAll("-", ""));
  const common = {
    tool: hookAnnotationKeyOf(body) === ARGO_HOOK ? "argo" : "helm",
    weight:
      integerAnnotationOf(body, SYNC_WAVE) ?? integerAnnotationOf(body, `${HELM_HOOK}-weight`) ?? 0,
    isTask: TASK_KINDS.has(kindKey(idOf(body))),
    deleteWhen: {
      complete: deletePolicies.includes("hooksucceeded"),
      failed: deletePolicies.includes("hookfailed"),
    },
  } as const;
  return PHASES.flatMap((entry) => {
    const operations = (["install", "upgrade"] as const).filter((operation) =>
      entry[operation].some((event) => events.includes(event)),
    );
    return operations.length === 0 ? [] : [{ ...common, phase: entry.phase, operations }];
  });
}

export function isHookTask(body: JsonObject): boolean {
  return readHooks(body).some(({ isTask }) => isTask);
}

export function waveOf(body: JsonObject): number {
  return integerAnnotationOf(body, SYNC_WAVE) ?? 0;
}

/** Whether the object has Argo CD's `Skip` hook, so it is neither applied nor pruned. */
export function isSkipHook(body: JsonObject): boolean {
  return hookEventsOf(body).includes("skip");
}

/** Why a test, delete, rollback or failure hook is left out; `undefined` for any other object. */
export function explainExcludedHook(body: JsonObject): string | undefined {
  const hasNonSyncEvent = hookEventsOf(body).some((event) => NON_SYNC_EVENT.test(event));
  return hasNonSyncEvent && readHooks(body).length === 0 ? describeUnappliedHook(body) : undefined;
}

export function describeUnappliedHook(body: JsonObject): string {
  const key = hookAnnotationKeyOf(body);
  const name = textAt(body, "metadata", "name") ?? textAt(body, "metadata", "generateName");
  const { kind } = idOf(body);
  // Charts often give test Pods random names, which would change the stored status on every render.
  const isTestPod = kind === "Pod" && hookEventsOf(body).some((event) => event.startsWith("test"));
  const subject = isTestPod ? "A test Pod" : `${kind} ${name}`;
  return `${subject} is not applied: "${key}: ${annotationOf(body, key)}" is not part of a sync`;
}

/**
 * The events in the object's hook annotation, except Helm 2's `crd-install`, which marks an
 * ordinary object.
 */
export function hookEventsOf(body: JsonObject): readonly string[] {
  return annotationListOf(body, hookAnnotationKeyOf(body)).filter(
    (event) => event !== "crd-install",
  );
}

function hookAnnotationKeyOf(body: JsonObject): string {
  return (annotationOf(body, ARGO_HOOK) ?? "") === "" ? HELM_HOOK : ARGO_HOOK;
}

function annotationListOf(body: JsonObject, key: string): readonly string[] {
  return (
    annotationOf(body, key)
      ?.toLowerCase()
      .match(/[^\s,]+/g) ?? []
  );
}

function integerAnnotationOf(body: JsonObject, key: string): number | undefined {
  const text = annotationOf(body, key)?.trim() ?? "";
  return /^[+-]?\d{1,15}$/.test(text) ? Number(text) : undefined;
}
