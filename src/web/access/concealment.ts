import { Index } from "../../core/model/base/collections.ts";
import { CONTROL_KEYS } from "../../core/model/base/control-keys.ts";
import { groupBy } from "../../core/model/base/group-by.ts";
import { parseRollouts } from "../../core/plan/inventory/rollout-history.ts";
import type {
  BlockerStatus,
  ObjectStatus,
  StackStatus,
} from "../../core/report/documents/status-document.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { childStateOf, summarizeChildren } from "../../core/report/status/children.ts";
import { STACK_ORIGIN } from "../../core/rollout/verdict.ts";
import { concealPromotion } from "./promotion-reasons.ts";

/** Which stacks exist, and which have an object. All visitors share it. */
export class StackOwners {
  readonly #statuses = new Map<string, StackStatus>();
  readonly #stacksById = new Index<string>();
  readonly #dependsOn = new Map<string, readonly string[]>();

  update(stacks: readonly PageStack[]): void {
    for (const { status, dependsOn = [] } of stacks) {
      this.#dependsOn.set(status.name, dependsOn);
      const previous = this.#statuses.get(status.name);
      if (previous?.objects === status.objects && previous.orphans === status.orphans) continue;
      for (const id of previous ? idsOf(previous) : []) this.#stacksById.delete(id, status.name);
      for (const id of idsOf(status)) this.#stacksById.add(id, status.name);
      this.#statuses.set(status.name, status);
    }
  }

  /** A removed stack still counts, because a history may name it. */
  hasStack(name: string): boolean {
    return this.#statuses.has(name);
  }

  /** The names in the stack's own `dependsOn`, without those that it inherits. */
  declaredBy({ name, parent }: StackStatus): readonly string[] {
    const all = this.#dependsOn.get(name) ?? [];
    const inherited = parent === undefined ? [] : (this.#dependsOn.get(parent) ?? all);
    return all.filter((each) => !inherited.includes(each));
  }

  stacksOf(id: string): ReadonlySet<string> {
    return this.#stacksById.get(withoutGroup(id));
  }
}

function idsOf({ objects, orphans }: StackStatus): readonly string[] {
  return [...objects, ...orphans].map(({ id }) => withoutGroup(id));
}

/** Messages often write `Deployment/shop/web` for `Deployment.apps/shop/web`. */
export function withoutGroup(id: string): string {
  return id.replace(/^([^./]+)[^/]*/, "$1");
}

const HIDDEN = "(hidden)";
const OBJECT_ID = /\b[A-Z][\w.-]*(?:\/[\w.:-]*\w){1,2}/g;
/** The ways in which messages name a stack. After a colon comes that stack's own state. */
const STACK_NAME =
  /(?<=\b[Ss]tacks?[ /]|\bstacks \S+ and |\blockstep [a-z]+ |\/lockstep-|dependsOn:? )([a-z\d-]+)(: .*)?/g;
const NAME_FIELDS: ReadonlySet<string> = new Set([
  "movingTo",
  "inheritedFrom",
  "ignoredOverride",
  "stack",
]);
/** Parts of the stack's own objects. */
const VALUE_FIELDS: ReadonlySet<string> = new Set(["live", "desired", "before", "after"]);

const AFTER_ORIGIN = `annotation:${CONTROL_KEYS.after}`;
const STACK_WAIT_NOTE = "this stack continues once that one has rolled out; ask its team";

/** Removes from a stack what it says about the stacks that a visitor may not see, and their objects. */
export class Concealment {
  readonly #owners: StackOwners;
  readonly #visible: ReadonlySet<string>;
  readonly #results = new WeakMap<object, unknown>();

  constructor(owners: StackOwners, visible: ReadonlySet<string>) {
    this.#owners = owners;
    this.#visible = visible;
  }

  text(text: string): string {
    return text
      .replaceAll(OBJECT_ID, (id) => (this.#hidesObject(id) ? HIDDEN : id))
      .replaceAll(STACK_NAME, (match, name: string, rest = "") =>
        this.#hidesStack(name) ? HIDDEN : match.slice(0, name.length) + this.text(String(rest)),
      );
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
      .map((each) => JSON.stringify(this.#members(each)))
      .join("\n");
    const promotion = stack.promotion && {
      ...stack.promotion,
      status: concealPromotion(stack.promotion.status, (name) => this.#visible.has(name)),
    };
    const concealed: unknown = {
      status: { ...this.#copy(status), objects: this.#objects(stack) },
      edges: this.#copy(stack.edges),
      passes: this.#copy(stack.passes),
      promotion: this.#copy(promotion),
    };
    const dependsOn = stack.dependsOn?.filter((name) => this.#visible.has(name));
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the status is still masked
    return { ...stack, ...(concealed as PageStack), dependsOn, rollouts };
  }

  #copy<Data>(data: Data): Data {
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- strings are replaced and items removed
    return this.#data(data) as Data;
  }

  /** Gives a wait back the name of its target, if the stack's own declaration or manifest has it. */
  #objects({ status, edges }: PageStack): readonly ObjectStatus[] {
    // A visible stack's own objects are never hidden, so they keep their positions.
    const objects = this.#copy(status.objects);
    if (objects.every(({ blockers }) => blockers.length === 0)) return objects;
    const stacks = new Set(this.#owners.declaredBy(status).map((name) => `Stack/${name}`));
    const declaredEdges = new Set(
      edges.flatMap(({ from, to, origin }) => (origin === AFTER_ORIGIN ? `${from} ${to}` : [])),
    );
    return objects.map((object, index) => {
      const blockers = object.blockers.map((blocker, position): BlockerStatus => {
        const to = status.objects[index]?.blockers[position]?.to ?? blocker.to;
        if (to === blocker.to) return blocker;
        const isDeclared = stacks.has(to) || declaredEdges.has(`${object.id} ${to}`);
        return {
          ...blocker,
          ...(isDeclared && { to }),
          ...(blocker.origin === STACK_ORIGIN && { have: "", note: STACK_WAIT_NOTE }),
        };
      });
      return blockers.length === 0 ? object : { ...object, blockers };
    });
  }

  /** Conceals any data. The status of a hidden stack is left out. @param stacks Including hidden ones. */
  document(document: unknown, stacks: readonly PageStack[]): unknown {
    const byName = new Map(stacks.map((each) => [each.status.name, each]));
    const children = groupBy(stacks, ({ status }) => status.parent);
    const conceal = (data: unknown, field?: string): unknown => {
      if (isStatus(data)) {
        const stack = this.#visible.has(data.name) ? byName.get(data.name) : undefined;
        const bare = stack && { ...stack, status: data, passes: [], rollouts: "" };
        return bare && this.stack(bare, children.get(data.name) ?? []).status;
      }
      if (!holdsStatus(data)) return this.#data(data, field);
      return Array.isArray(data)
        ? data.map((item) => conceal(item)).filter((item) => item !== undefined)
        : Object.fromEntries(
            Object.entries(data).map(([key, value]) => [key, conceal(value, key)]),
          );
    };
    return conceal(document);
  }

  #hidesStack(name: string): boolean {
    return !this.#visible.has(name) && this.#owners.hasStack(name);
  }

  #hidesObject(id: string): boolean {
    const stacks = [...this.#owners.stacksOf(id)];
    return stacks.length > 0 && !stacks.some((name) => this.#visible.has(name));
  }

  #data(data: unknown, field = ""): unknown {
    if (VALUE_FIELDS.has(field)) return data;
    if (typeof data === "string") {
      return NAME_FIELDS.has(field) && this.#hidesStack(data) ? HIDDEN : this.text(data);
    }
    if (typeof data !== "object" || data === null) return data;
    const result = this.#results.get(data) ?? this.#members(data);
    this.#results.set(data, result);
    return result;
  }

  #members(data: object): unknown {
    if (Array.isArray(data)) {
      return data.map((item) => this.#data(item)).filter((item) => !isAboutHidden(item));
    }
    const fields = Object.entries(data).map(
      ([key, value]) => [key, this.#data(value, key)] as const,
    );
    // A blocker or a health check stays, because it explains a wait, but not what it found.
    const waitsForHidden = fields.some(
      ([key, value]) => (key === "to" || key === "target") && String(value).includes(HIDDEN),
    );
    return Object.fromEntries(
      fields.map(([key, value]) =>
        waitsForHidden && ["have", "want", "note", "message"].includes(key)
          ? [key, HIDDEN]
          : [key, value],
      ),
    );
  }
}

function isStatus(data: unknown): data is PageStack["status"] {
  return typeof data === "object" && data !== null && "inSync" in data && "objects" in data;
}

function holdsStatus(data: unknown): data is object {
  if (typeof data !== "object" || data === null) return false;
  return Object.values(data).some((each) => isStatus(each) || holdsStatus(each));
}

/** Whether a list's item is a hidden object, an entry for one, or an edge that has one at an end. */
function isAboutHidden(item: unknown): boolean {
  if (typeof item !== "object" || item === null) return item === HIDDEN;
  if ("from" in item && "to" in item) return item.from === HIDDEN || item.to === HIDDEN;
  return "id" in item && item.id === HIDDEN;
}
