import { stackPath } from "../../agent/runtime/page-paths.ts";
import { type Memos, once } from "../../core/model/base/memoize.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import type { ObjectStatus } from "../../core/state/status/status-document.ts";
import { createObjectNamer, type ObjectNamer } from "../../core/state/wording/objects.ts";
import { elementId } from "../html/elements.ts";
import { type ElementContent, element, joinWith } from "../html/node.ts";
import { html } from "../html/tags.ts";

/** A dependency, as seen from one of its two objects. `id` is the other object. */
export interface EdgeView {
  readonly id: string;
  readonly gate: string;
  /** Where the dependency comes from, such as an annotation. */
  readonly origin: string;
  readonly informational?: boolean;
}

/** A stack with the lookups that its views share. */
export interface StackContext {
  readonly stack: PageStack;
  /** The stalled objects whose causes head the page. An API error is in the list of errors instead. */
  readonly failures: readonly ObjectStatus[];
  /** Returns the display name for an object id. */
  readonly name: ObjectNamer;
  /** The HTML id of an object's card; `undefined` if the object has no card. */
  readonly cardIdOf: (id: string) => string | undefined;
  /** Where an object's name links to, if anywhere. */
  readonly hrefOf: (id: string) => string | undefined;
  /** The objects that the given object depends on. */
  readonly targetsOf: (id: string) => readonly EdgeView[];
  readonly dependentsOf: (id: string) => readonly EdgeView[];
}

/** The most objects of one stack that get a card (a box with their status) on the page. */
const CARDS_MAX = 2000;

/**
 * The edges from other stacks to this one's objects, each with the dependent's stack in its origin.
 * Without any it is `undefined`, so that the stack's cached rendering stays valid.
 */
export function findIncomingEdges(
  stack: PageStack,
  stacks: readonly PageStack[],
  memos: Memos,
): PageStack["edges"] | undefined {
  const incoming = stacks
    .flatMap((each) => (each === stack ? [] : memos.call(listOutgoingEdges, each)))
    .filter(({ to }) => memos.call(idsOf, stack).has(to));
  return incoming.length === 0 ? undefined : incoming;
}

function listOutgoingEdges(stack: PageStack): PageStack["edges"] {
  const ids = idsOf(stack);
  return stack.edges
    .filter(({ to }) => !ids.has(to))
    .map((edge) => ({ ...edge, origin: `${edge.origin} in stack ${stack.status.name}` }));
}

function idsOf({ status }: PageStack): ReadonlySet<string> {
  return new Set(status.objects.map(({ id }) => id));
}

export function createStackContext(
  stack: PageStack,
  incoming: PageStack["edges"] = [],
): StackContext {
  const { status, edges } = stack;
  // No object gets a card while Lockstep cannot compare the cluster with Git (`notEnforcing`).
  // Both are built on first use, because most tabs need neither.
  const cardIds = once(
    () =>
      new Map(
        chooseVisibleObjects(status.notEnforcing === undefined ? status.objects : []).map(
          ({ id }) => [id, elementId("object", status.name, id)] as const,
        ),
      ),
  );
  const lists = once(() => {
    const targets = new Map<string, EdgeView[]>();
    const dependents = new Map<string, EdgeView[]>();
    for (const { from, to, gate, origin, informational } of [...edges, ...incoming]) {
      targets.getOrInsert(from, []).push({ id: to, gate, origin, informational });
      dependents.getOrInsert(to, []).push({ id: from, gate, origin, informational });
    }
    return { targets, dependents };
  });
  return {
    stack,
    failures: listFailures(status),
    name: createObjectNamer(status),
    cardIdOf: (id) => cardIds().get(id),
    hrefOf: (id) =>
      cardIds().has(id) ? `${stackPath(status.name)}#${cardIds().get(id)}` : undefined,
    targetsOf: (id) => lists().targets.get(id) ?? [],
    dependentsOf: (id) => lists().dependents.get(id) ?? [],
  };
}

/** An object's name, as a link to its card when it has one. */
export function objectLink({ hrefOf, name, stack }: StackContext, id: string): ElementContent {
  const dependency = stack.dependsOn?.find((each) => id === `Stack/${each}`);
  const href = dependency === undefined ? hrefOf(id) : stackPath(dependency);
  return renderObjectName(name(id), href);
}

export function renderObjectName(name: string, href: string | undefined): ElementContent {
  // Long names wrap after a slash.
  const parts = joinWith(element("wbr", {}), name.split(/(?<=\/)/));
  return href === undefined
    ? html.span({ class: "object-name" }, parts)
    : html.a({ class: "object-name", href }, parts);
}

/**
 * Chooses the objects that get a card. If there are too many, those that are not ready come first.
 */
function chooseVisibleObjects(objects: readonly ObjectStatus[]): readonly ObjectStatus[] {
  if (objects.length <= CARDS_MAX) return objects;
  return objects
    .toSorted((a, b) => Number(a.phase === "Ready") - Number(b.phase === "Ready"))
    .slice(0, CARDS_MAX);
}

/** The others have their causes in their rows. */
const FAILURES_MAX = 3;

function listFailures(status: PageStack["status"]): readonly ObjectStatus[] {
  return (status.notEnforcing === undefined ? status.objects : [])
    .filter((each) => each.phase === "Stalled" && each.cause && !hasApiError(each, status))
    .toSorted((a, b) => a.tier - b.tier)
    .slice(0, FAILURES_MAX);
}

export function hasApiError(
  { cause, id }: ObjectStatus,
  { refusals }: PageStack["status"],
): boolean {
  return refusals.some((each) => each.id === id && each.code === cause?.reason);
}
