import type { Digest } from "../../base/digest.ts";
import type { Memos } from "../../base/memoize.ts";
import { type HookState, hasFailed, parseHookState, type Run } from "../../hooks/state.ts";
import { isOfRun, statusOf } from "../../hooks/task.ts";
import { eventsOf, type Hook, type Occasion } from "../../manifest/hook-annotations.ts";
import type { Manifest } from "../../manifest/manifest.ts";
import { canonicalText } from "../../object/json.ts";
import { annotationOf, idOf, uidOf } from "../../object/live-object.ts";
import { kindKey, type ObjectKey } from "../../object/object-id.ts";
import { findLive, type Look } from "../model/look.ts";
import { isProtectedKind } from "../policy/keep.ts";
import { carriesWanted, isSettledByOthers } from "./live-match.ts";
import type { ObjectCase } from "./object-case.ts";

/** The objects in Git, before the progress of hooks is added. */
export interface Cases {
  readonly hooks: readonly ObjectCase[];
  /** An object that is not a hook has a change to apply. */
  readonly hasMainChange: boolean;
  get(key: ObjectKey): ObjectCase | undefined;
  some(test: (item: ObjectCase) => boolean): boolean;
}

interface Context {
  readonly look: Look;
  readonly cases: Cases;
  readonly before: HookState | undefined;
  readonly occasion: Occasion;
  readonly isRetry: boolean;
}

/** Kinds that people create by hand before an install. */
const PREREQUISITES: ReadonlySet<string> = new Set(["Secret", "ConfigMap", "ServiceAccount"]);

/**
 * Brings the recorded state up to date with the desired content and the live tasks. A hook without a run is not due.
 * Returns `undefined` while unreadable objects hide whether this is an install or an upgrade.
 */
export function advanceRuns(look: Look, cases: Cases): HookState | undefined {
  const before = parseHookState(look.hooks?.state ?? "");
  const content = digestsOf(look).all;
  const isSameContent = before?.content === content;
  const occasion = isSameContent ? before.occasion : findOccasion(look, cases, before);
  if (occasion === undefined) return undefined;
  const request = look.hooks?.retry;
  const retry = request === undefined ? (before?.retry ?? "-") : shortDigest(look, request);
  const isRetry = !isSameContent || before.retry !== retry;
  const context = { look, cases, before, occasion, isRetry };
  const runs = new Map<string, Run>();
  for (const item of cases.hooks) {
    const { hook } = item.manifest;
    const run = hook && findRun(item, hook, context);
    if (run !== undefined) runs.set(item.key, run);
  }
  return { occasion, content, retry, runs };
}

/** Whether the object has a desired change to apply, as opposed to drift. */
export function hasChange(item: ObjectCase, memos: Memos): boolean {
  return item.isPending && !carriesWanted(item) && !isSettledByOthers(item, memos);
}

export function isReadOnly({ mode }: ObjectCase): boolean {
  return mode.mode === "observe" || mode.mode === "off";
}

function findOccasion(
  look: Look,
  cases: Cases,
  before: HookState | undefined,
): Occasion | undefined {
  const runs = [...(before?.runs.values() ?? [])];
  const isInstalled =
    before?.occasion === "upgrade" ||
    (runs.length > 0 && runs.every(({ status }) => status === "complete")) ||
    cases.some(({ key }) => provesInstall(key, look)) ||
    [...look.members].some((key) => provesInstall(key, look));
  if (isInstalled) return "upgrade";
  return cases.some(({ sighting }) => sighting?.kind === "unreadable") ? undefined : "install";
}

/** Namespaces, CRDs and volumes outlive an uninstall, and early objects precede the install hooks: neither proves anything. */
function provesInstall(key: ObjectKey, look: Look): boolean {
  const object = findLive(key, look);
  if (object === undefined) return false;
  if (isProtectedKind(idOf(object)) || eventsOf(object).length > 0) return false;
  if (annotationOf(object, "meta.helm.sh/release-name") !== undefined) return true;
  if (look.desired.graph.hooks?.early.has(key) === true) return false;
  return look.members.has(key) || !PREREQUISITES.has(kindKey(idOf(object)));
}

function findRun(item: ObjectCase, hook: Hook, context: Context): Run | undefined {
  const recorded = context.before?.runs.get(item.key);
  const last = recorded && observeRun(recorded, item, context.look);
  // An install hook that never completed is still owed after the next commit.
  const isOwed =
    last !== undefined && last.status !== "complete" && hook.occasions.includes("install");
  if (!hook.occasions.includes(context.occasion) && !isOwed) {
    return last?.status === "complete" ? last : undefined;
  }
  return findDueRun(item, last, context);
}

function findDueRun(item: ObjectCase, last: Run | undefined, context: Context): Run | undefined {
  const { look } = context;
  const content = contentFor(item.manifest, look);
  if (last?.content === content && !(context.isRetry && hasFailed(last))) return last;
  if (isReadOnly(item) && !context.cases.hasMainChange) return undefined;
  // Chaining the ids tells runs apart when Git returns to earlier content.
  const id = shortDigest(look, `${last?.id} ${content}`);
  const run: Run = { status: "pending", id, content, endedAtMs: 0 };
  return observeRun(context.before === undefined ? adoptRun(run, item, context) : run, item, look);
}

/** Without recorded state, a task that was already applied for this content counts as its run. */
function adoptRun(run: Run, item: ObjectCase, { cases, look }: Context): Run {
  const applied = cases.get(item.manifest.hook?.writtenAs ?? item.key) ?? item;
  const { lastApplied, live, ended } = applied;
  const isOfRevision =
    lastApplied.kind === "known" && lastApplied.intent.revision === look.desired.revision;
  if (applied.isPending || (cases.hasMainChange && !isOfRevision)) return run;
  return live !== undefined && applied === item
    ? { ...run, id: uidOf(live) }
    : { ...run, status: ended ?? "complete", endedAtMs: look.nowMs };
}

function observeRun(run: Run, item: ObjectCase, look: Look): Run {
  if (run.status !== "pending" && run.status !== "running") return run;
  const status = observeStatus(run, item, look);
  return {
    ...run,
    status,
    endedAtMs: status === "pending" || status === "running" ? 0 : look.nowMs,
  };
}

function observeStatus(run: Run, item: ObjectCase, look: Look): Run["status"] {
  const { key, live, manifest } = item;
  if (manifest.hook?.isTask === false) return item.isPending ? "pending" : "complete";
  if (live !== undefined && isOfRun(live, run)) return statusOf(live);
  const gone = look.gone.get(key);
  if (gone !== undefined && isOfRun(gone, run)) {
    return statusOf(gone) === "running" ? "lost" : statusOf(gone);
  }
  const isCertain = look.freshlySeen.has(key) && item.sighting?.kind !== "unreadable";
  return run.status === "running" && isCertain ? "lost" : run.status;
}

/** An install-only hook runs once however often the main objects change during the install. */
function contentFor(manifest: Manifest, look: Look): string {
  const main = manifest.hook?.occasions.includes("upgrade") === true ? digestsOf(look).main : "";
  return shortDigest(look, main + textOf(manifest));
}

interface Digests {
  /** Of everything but the tasks. */
  readonly main: string;
  readonly all: string;
}

function digestsOf({ desired, digest, memos }: Look): Digests {
  return memos.call(digestManifests, desired.manifests, digest, memos);
}

function digestManifests(manifests: readonly Manifest[], digest: Digest, memos: Memos): Digests {
  const others = manifests.filter(({ hook }) => hook?.isTask !== true);
  const tasks = manifests.filter(({ hook }) => hook?.isTask === true);
  const main = digest(others.map((each) => memos.call(digestManifest, each, digest)).join());
  return { main, all: shortDigest({ digest }, main + tasks.map(textOf).join()) };
}

function digestManifest(manifest: Manifest, digest: Digest): string {
  return digest(textOf(manifest));
}

function textOf(manifest: Manifest): string {
  return manifest.digest ?? canonicalText(manifest.body);
}

function shortDigest({ digest }: Pick<Look, "digest">, text: string): string {
  return digest(text).slice(0, 16);
}
