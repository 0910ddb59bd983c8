import { Index, uniqueBy } from "../../core/model/base/collections.ts";
import { memoize } from "../../core/model/base/memoize.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { childStateOf, summarizeChildren } from "../../core/report/status/children.ts";
import { isInferred } from "../../core/rollout/graph/model/origin.ts";
import { parseRollouts } from "../../core/state/records/rollout-history.ts";
import { OTHER_TEAM } from "../../core/state/status/other-team.ts";
import type { ObjectStatus, StackStatus } from "../../core/state/status/status-document.ts";
import { listAccounts, listWords } from "./hidden-names.ts";
import { Omission, type Visibility } from "./omission.ts";
import type { NamedStack } from "./rights.ts";

/** Which stacks exist, and which have an object. All visitors share it. */
export class StackOwners {
  readonly #statuses = new Map<string, StackStatus>();
  readonly #namespaces = new Map<string, string>();
  #currentNames: ReadonlySet<string> = new Set();
  readonly #stacksById = new Index<string>();
  readonly #listWords = memoize(listOwnWords);

  update(stacks: readonly PageStack[]): void {
    this.#currentNames = new Set(stacks.map(({ status }) => status.name));
    for (const { namespace, status } of stacks) {
      this.#namespaces.set(status.name, namespace);
      const previous = this.#statuses.get(status.name);
      this.#statuses.set(status.name, status);
      if (previous?.objects === status.objects && previous.orphans === status.orphans) continue;
      for (const id of previous ? idsOf(previous) : []) this.#stacksById.delete(id, status.name);
      for (const id of idsOf(status)) this.#stacksById.add(id, status.name);
    }
  }

  /** A removed stack still counts, because a history may name it. */
  hasStack(name: string): boolean {
    return this.#statuses.has(name);
  }

  /** The stacks that were gone at the last update, and where RBAC granted the rights on each. */
  listRemoved(): readonly NamedStack[] {
    return [...this.#namespaces].flatMap(([name, namespace]) =>
      this.#currentNames.has(name) ? [] : { namespace, status: { name } },
    );
  }

  /** It only grows. */
  get stackCount(): number {
    return this.#statuses.size;
  }

  usesWord(stack: string, word: string): boolean {
    return this.#listWords(this.#statuses.get(stack)?.objects ?? []).has(word);
  }

  wasDeniedAs(stack: string, account: string): boolean {
    return (this.#statuses.get(stack)?.refusals ?? []).some(
      ({ code, message }) => code === "forbidden" && listAccounts(message)[0] === account,
    );
  }

  /** A removed stack counts only until another has the object. */
  stacksOf(id: string): ReadonlySet<string> {
    const all = this.#stacksById.get(withoutGroup(id));
    const current = new Set([...all].filter((name) => this.#currentNames.has(name)));
    return current.size > 0 ? current : all;
  }
}

function idsOf({ objects, orphans }: StackStatus): readonly string[] {
  return [...objects, ...orphans].map(({ id }) => withoutGroup(id));
}

/** Messages often write `Deployment/shop/web` for `Deployment.apps/shop/web`. */
export function withoutGroup(id: string): string {
  return id.replace(/^([^./]+)[^/]*/, "$1");
}

/** The names of objects, their namespaces and containers, and what their pods report. */
export function listOwnWords(
  objects: readonly Pick<ObjectStatus, "id" | "cause" | "outage">[],
): ReadonlySet<string> {
  const texts = objects.flatMap(({ id, cause, outage }) => [
    ...withoutGroup(id).split("/"),
    ...(outage?.containers ?? []),
    ...(cause?.pod ? [cause.container ?? "", cause.message] : []),
  ]);
  return new Set(listWords(texts.join(" ").toLowerCase()));
}

function visibilityOf(owners: StackOwners, visible: ReadonlySet<string>): Visibility {
  function showsObject(id: string): boolean {
    return [...owners.stacksOf(id)].some((name) => visible.has(name));
  }
  return {
    showsObject,
    showsStack: (name) => visible.has(name),
    hasStack: (name) => !visible.has(name) && owners.hasStack(name),
    hasObject: (id) => owners.stacksOf(id).size > 0 && !showsObject(id),
    isOwnAccount: (account) => [...visible].some((name) => owners.wasDeniedAs(name, account)),
    isOwnWord: (word) => [...visible].some((name) => owners.usesWord(name, word)),
  };
}

/** Builds a visitor's copy of a stack, without the stacks that they may not see, and their objects. */
export class Concealment {
  readonly #owners: StackOwners;
  readonly #visible: ReadonlySet<string>;
  #current: { readonly stackCount: number; readonly omission: Omission } | undefined;

  constructor(owners: StackOwners, visible: ReadonlySet<string>) {
    this.#owners = owners;
    this.#visible = visible;
  }

  /** Earlier copies may name a stack that has appeared since. */
  get #omission(): Omission {
    const { stackCount } = this.#owners;
    if (this.#current?.stackCount !== stackCount) {
      const omission = new Omission(visibilityOf(this.#owners, this.#visible));
      this.#current = { stackCount, omission };
    }
    return this.#current.omission;
  }

  /** Withholds each line of a command's output that has a hidden name. Those of a diff quote the team's manifests. */
  text(text: string): string {
    const lines = text.split("\n");
    return lines.map((line) => this.#omission.text(line, /^\s*[-+~] /.test(line))).join("\n");
  }

  /** @param children The stack's children, including hidden ones. */
  stack(stack: PageStack, children: readonly PageStack[]): PageStack {
    const { parent, children: summary, ...own } = stack.status;
    const shown = children.filter(({ status }) => this.#visible.has(status.name));
    const states = shown
      .filter(({ status }) => status.environment === own.environment)
      .map(({ status }) => childStateOf(status.name, status));
    // A rejected declaration may be any team's.
    const counted =
      summary && shown.length < children.length ? summarizeChildren(states, []) : summary;
    const notInSync = (counted?.notInSync ?? []).map(({ below = [], ...child }) => ({
      ...child,
      below: below.filter((name) => this.#visible.has(name)),
    }));
    const status = {
      ...own,
      ...(parent !== undefined && this.#visible.has(parent) && { parent }),
      ...(counted && { children: { ...counted, notInSync } }),
    };
    const rollouts = parseRollouts(stack.rollouts)
      .map((each) => JSON.stringify(this.#omission.copy(each)))
      .join("\n");
    const { passes, promotion } = stack;
    const copies: unknown = this.#omission.copy({ status, passes, promotion });
    const names = stack.dependsOn?.map((name) => (this.#visible.has(name) ? name : OTHER_TEAM));
    const dependsOn = names && [...new Set(names)];
    const edges = keepOwnEdges(stack.edges, this.#omission);
    const hasHiddenChildren = shown.length < children.length;
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the status is still masked
    return { ...stack, ...(copies as PageStack), dependsOn, edges, hasHiddenChildren, rollouts };
  }

  /** Conceals any data. The status of a hidden stack is left out. @param stacks Including hidden ones. */
  document(document: unknown, stacks: readonly PageStack[]): unknown {
    const byName = new Map(stacks.map((each) => [each.status.name, each]));
    const children = Map.groupBy(stacks, ({ status }) => status.parent);
    const conceal = (data: unknown, field?: string): unknown => {
      if (isStatus(data)) {
        const stack = this.#visible.has(data.name) ? byName.get(data.name) : undefined;
        const bare = stack && { ...stack, status: data, passes: [], rollouts: "" };
        return bare && this.stack(bare, children.get(data.name) ?? []).status;
      }
      if (!holdsStatus(data)) return this.#omission.copy(data, field);
      return Array.isArray(data)
        ? data.map((item) => conceal(item)).filter((item) => item !== undefined)
        : Object.fromEntries(
            Object.entries(data).map(([key, value]) => [key, conceal(value, key)]),
          );
    };
    return conceal(document);
  }
}

/** An object that names hidden ones keeps one edge, to `OTHER_TEAM`. An inferred edge would show what they run. */
function keepOwnEdges(edges: PageStack["edges"], omission: Omission): PageStack["edges"] {
  const visible = omission.copy(edges);
  if (visible.length === edges.length) return visible;
  const outgoing = edges
    .filter((edge) => !isInferred(edge))
    .map((edge) => omission.copy(edge))
    .filter(({ from, to }) => from !== OTHER_TEAM && to === OTHER_TEAM);
  return [...visible, ...uniqueBy(outgoing, ({ from }) => from)];
}

function isStatus(data: unknown): data is PageStack["status"] {
  return typeof data === "object" && data !== null && "inSync" in data && "objects" in data;
}

function holdsStatus(data: unknown): data is object {
  if (typeof data !== "object" || data === null) return false;
  return Object.values(data).some((each) => isStatus(each) || holdsStatus(each));
}
