import { ClusterError } from "../../core/base/errors.ts";
import { ANY_KIND } from "../../core/inventory/apply-set.ts";
import { isMember } from "../../core/inventory/membership.ts";
import { objectAt, textAt } from "../../core/object/json.ts";
import { idOf } from "../../core/object/live-object.ts";
import {
  apiVersionOf,
  groupOf,
  kindKey,
  type ObjectRef,
  parseKind,
} from "../../core/object/object-id.ts";
import type { Desired, StackRules } from "../../core/plan/model/look.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import type {
  ClusterPort,
  FollowingState,
  Selection,
  ServedKind,
} from "../../ports/cluster-port.ts";
import type { Stack } from "../reconcile/reconciler.ts";
import { memberLabel, memberLabels, memberSelection, memberSets } from "../runtime/selections.ts";
import { readStackParent, rememberKinds } from "../state/store.ts";
import { type StackView, selectionKey } from "./watches.ts";

export interface MemberKind {
  readonly apiVersion: string;
  readonly kind: string;
}

interface MemberKinds {
  readonly kinds: readonly MemberKind[];
  /** Remembered by the parent, and not served. */
  readonly unserved: readonly string[];
  /** Groups of the parent in place of which the kinds stand that hold members. */
  readonly resolved: readonly string[];
}

/** Kinds of the manifests, and those that the parent remembers: orphans are found by them. */
export async function findMemberKinds(stack: Stack, desired: Desired): Promise<MemberKinds> {
  notePace(stack.view);
  const unserved: string[] = [];
  const resolved: string[] = [];
  const kinds = new Map<string, MemberKind>();
  const known = new Set<string>();
  for (const { id, apiVersion } of desired.manifests) {
    kinds.set(`${apiVersion}/${id.kind}`, { apiVersion, kind: id.kind });
    known.add(kindKey(id));
  }
  for (const text of await rememberedKinds(stack, resolved)) {
    if (known.has(text)) continue;
    // oxlint-disable-next-line no-await-in-loop -- answered from cached discovery
    const served = await findServed(stack, text);
    if (served === undefined) {
      unserved.push(text);
      continue;
    }
    stack.view.unserved.waits.delete(text);
    const apiVersion = apiVersionOf(served);
    kinds.set(`${apiVersion}/${served.kind}`, { apiVersion, kind: served.kind });
  }
  return { kinds: [...kinds.values()], unserved, resolved };
}

/** `undefined` also for one that nobody served at the last try, before its time has come. */
async function findServed(stack: Stack, text: string): Promise<ServedKind | undefined> {
  const { cluster, clock } = stack.setup.ports;
  const { group, kind } = parseKind(text);
  if (kind === ANY_KIND || !mayAskFor(text, stack.view, clock)) return undefined;
  return cluster.findKind({ group, kind });
}

/** What the parent names, with the kinds of a group that did not answer when the parent was lost, once they are known. */
async function rememberedKinds(stack: Stack, resolved: string[]): Promise<ReadonlySet<string>> {
  const { content } = await readStackParent(stack);
  const all = new Set<string>();
  for (const text of content.scope.kinds) {
    const { group, kind } = parseKind(text);
    // oxlint-disable-next-line no-await-in-loop -- hardly ever one
    const found = kind === ANY_KIND ? await findAllOf(stack, group) : undefined;
    if (found !== undefined) resolved.push(text);
    // The group's name is forgotten with this pass, whatever is seen of its kinds by then.
    if (found !== undefined) rememberKinds(stack, found);
    for (const each of found ?? [text]) all.add(each);
  }
  return all;
}

/** `undefined` while one of them does not answer. One that may not be listed may have members, and no waiting ends that. */
async function findAllOf(stack: Stack, group: string): Promise<readonly string[] | undefined> {
  const { cluster, clock } = stack.setup.ports;
  if (!mayAskFor(kindKey({ group, kind: ANY_KIND }), stack.view, clock)) return undefined;
  const { kinds, unknown, unanswered } = await cluster.findKindsOf(memberLabels(stack), group);
  return unanswered.length === 0 ? [...kinds, ...unknown] : undefined;
}

/** Where members may be that nobody sees. */
export interface MemberScope {
  readonly desired: Desired;
  /** Kinds that are followed. */
  readonly kinds: readonly Pick<Selection, "apiVersion" | "kind">[];
  /** Kinds that the parent remembers and the cluster does not serve. */
  readonly unserved: readonly string[];
  /** Groups that the parent remembers, and of which all is known by now. */
  readonly resolved: readonly string[];
  /** Kinds that nobody knew when Git was read: the keys of their objects are a guess. */
  readonly unknown: readonly { readonly group: string; readonly kind: string }[];
}

const NOT_SERVED = "the cluster does not currently serve it";

/**
 * Asks which of the kinds that are not served, nor in Git, ceased to be, and notes them in the view. One that only is not served now is
 * asked for less and less often: a server that is down may stay so.
 */
export async function noteGoneKinds(stack: Stack, scope: MemberScope): Promise<void> {
  const { cluster, clock } = stack.setup.ports;
  const inGit = new Set(scope.desired.manifests.map(({ id }) => kindKey(id)));
  stack.view.goneKinds.clear();
  for (const group of scope.resolved) stack.view.goneKinds.add(group);
  for (const [kind, reason] of findUnseen(stack, scope).unlisted) {
    if (reason !== NOT_SERVED || inGit.has(kind) || !mayAskFor(kind, stack.view, clock)) continue;
    // oxlint-disable-next-line no-await-in-loop -- hardly ever more than one
    const isGone = await isKindGone(cluster, parseKind(kind));
    if (isGone) stack.view.goneKinds.add(kind);
    else waitFor(kind, stack.view, clock);
  }
}

/** Kinds whose members are not all seen, with the reason. */
export interface Unseen {
  /** For now: whatever one of them may depend on has to stay. */
  readonly unlisted: ReadonlyMap<string, string>;
  /** Not in Git, and nobody lets us list them: no waiting ends that, so nothing waits for what nobody can know. */
  readonly unlistable: ReadonlyMap<string, string>;
}

/**
 * What is not seen. A kind that is not served may have members all the same: the server of an aggregated API is down. To be asked
 * in the same breath as the members: a list may be lost at any moment.
 */
export function findUnseen(stack: Stack, scope: MemberScope): Unseen {
  const unserved = [...scope.unknown.map(kindKey), ...scope.unserved];
  const unlisted = new Map<string, string>(unserved.map((kind) => [kind, NOT_SERVED]));
  const unlistable = new Map<string, string>();
  const inGit = new Set(scope.desired.manifests.map(({ id }) => kindKey(id)));
  for (const followed of scope.kinds) {
    const kind = kindKey({ group: groupOf(followed.apiVersion), kind: followed.kind });
    for (const state of statesOf(stack, followed)) {
      const reason = whyUnseen(state);
      if (reason === undefined) continue;
      const isRefused =
        state?.kind === "unreadable" && state.code === "forbidden" && !inGit.has(kind);
      (isRefused ? unlistable : unlisted).set(kind, reason);
    }
  }
  for (const kind of stack.view.goneKinds) {
    if (unlisted.get(kind) === NOT_SERVED) unlisted.delete(kind);
  }
  return { unlisted, unlistable };
}

/** `undefined`: all are seen. */
function whyUnseen(state: FollowingState | undefined): string | undefined {
  if (state?.kind === "synced") return undefined;
  if (state?.kind === "not-served") return NOT_SERVED;
  return state?.reason || "the initial list is still in progress";
}

function statesOf(
  stack: Stack,
  kind: MemberScope["kinds"][number],
): readonly (FollowingState | undefined)[] {
  return memberSets(stack).map((set) =>
    stack.view.followings.get(selectionKey(memberSelection(kind, set)))?.state(),
  );
}

/**
 * Whether a kind that is not served is no more: no definition makes it, and no other server has its group. A definition goes
 * after the last of its objects.
 */
async function isKindGone(
  cluster: ClusterPort,
  { group, kind }: { readonly group: string; readonly kind: string },
): Promise<boolean> {
  try {
    const services = await cluster.list(allOf("apiregistration.k8s.io/v1", "APIService"));
    const isElsewhere = services.some(
      (each) =>
        textAt(each, "spec", "group") === group && objectAt(each, "spec", "service") !== undefined,
    );
    if (isElsewhere) return false;
    const definitions = await cluster.list(
      allOf("apiextensions.k8s.io/v1", "CustomResourceDefinition"),
    );
    return !definitions.some(
      (each) =>
        textAt(each, "spec", "group") === group && textAt(each, "spec", "names", "kind") === kind,
    );
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    return false;
  }
}

function allOf(apiVersion: string, kind: string): Selection {
  return { apiVersion, kind, namespace: "", labelSelector: "", name: "" };
}

/** How long a kind that nobody serves is left alone after the first time that it was asked for, and at most, in milliseconds. */
const WAIT_MS = { first: 1_000, max: 60_000 } as const;

/** When kinds that the parent remembers, and that nobody serves, are asked for again. */
export interface UnservedPace {
  /** By kind. */
  readonly waits: Map<string, { readonly untilMs: number; readonly waitMs: number }>;
  /** What was known of definitions and API services then. */
  news: string;
}

/** Groups of the objects that make kinds be served. */
const MAKERS: ReadonlySet<string> = new Set(["apiextensions.k8s.io", "apiregistration.k8s.io"]);

/** All may be asked for once something happened to a definition or API service that is followed. */
function notePace({ followings, unserved }: StackView): void {
  const news = [...followings.values()]
    .filter(({ selection }) => MAKERS.has(groupOf(selection.apiVersion)))
    .map((following) => following.state().version)
    .join();
  if (news === unserved.news) return;
  unserved.news = news;
  unserved.waits.clear();
}

/** Whether the kind's time has come. */
function mayAskFor(kind: string, { unserved }: StackView, clock: ClockPort): boolean {
  return clock.now() >= (unserved.waits.get(kind)?.untilMs ?? 0);
}

/** It was asked for, and nobody serves it: the next time takes twice as long. */
function waitFor(kind: string, { unserved }: StackView, clock: ClockPort): void {
  const before = unserved.waits.get(kind)?.waitMs;
  const waitMs = before === undefined ? WAIT_MS.first : Math.min(2 * before, WAIT_MS.max);
  unserved.waits.set(kind, { untilMs: clock.now() + waitMs, waitMs });
}

/**
 * The members of one kind (`Deployment.apps`), in a fresh LIST.
 *
 * @throws {ClusterError} `unknown-kind` for one that nobody serves now.
 */
export async function listMembers(
  cluster: ClusterPort,
  rules: Parameters<typeof isMember>[1] & Pick<StackRules, "applySetId" | "earlierSets">,
  kindText: string,
): Promise<readonly ObjectRef[]> {
  const { group, kind } = parseKind(kindText);
  const served = await cluster.findKind({ group, kind });
  if (served === undefined) {
    const message = `${kindText}: the cluster does not currently serve this kind, so the stack's objects of this kind cannot be listed`;
    throw new ClusterError("unknown-kind", message);
  }
  const apiVersion = apiVersionOf(served);
  const lists = await Promise.all(
    [rules.applySetId, ...rules.earlierSets].map(async (set) =>
      cluster.list({ apiVersion, kind, namespace: "", labelSelector: memberLabel(set), name: "" }),
    ),
  );
  return lists
    .flat()
    .filter((live) => isMember({ ...live, apiVersion, kind }, rules))
    .map((live) => ({ id: idOf({ ...live, apiVersion, kind }), apiVersion }));
}
