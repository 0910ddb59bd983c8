import { randomUUID } from "node:crypto";
import type { LiveView } from "../../agent/manager/live-view.ts";
import {
  ACTION_VERBS,
  type Action,
  LOCAL_VERBS,
  type StackVerb,
} from "../../core/config/access/verbs.ts";
import { haveSameItems } from "../../core/model/base/memoize.ts";
import { parseObjectId } from "../../core/model/object/object-id.ts";
import type { PageDocument, PageStack } from "../../core/report/page-document.ts";
import { withoutReady } from "../../core/state/status/status-predicates.ts";
import type { ClusterPort } from "../../ports/cluster-port.ts";
import type { AccessReviews, UserIdentity } from "../../ports/login-ports.ts";
import type { Right, Visitor } from "../http/route-table.ts";
import { Concealment, type StackOwners } from "./concealment.ts";
import { type NamedStack, READ_LOGS, UserRights } from "./rights.ts";

export interface UserViewDeps {
  readonly view: LiveView;
  readonly owners: StackOwners;
  readonly reviews: AccessReviews;
  readonly cluster: Pick<ClusterPort, "findKind">;
  readonly now: () => number;
}

/** The most namespaces in which one page asks for the right to read logs. */
const LOG_NAMESPACES_MAX = 20;

/** The page as one user may see it. It is empty until `refresh`. */
export class UserView implements Visitor {
  readonly key = randomUUID();
  readonly user: string;
  readonly #deps: UserViewDeps;
  readonly #rights: UserRights;
  readonly #listeners = new Set<() => void>();
  /** The namespace in which each visible stack was allowed. A stack that has moved since is hidden. */
  #visible: ReadonlyMap<string, string> = new Map();
  #concealment: Concealment;
  /** For the buttons only. */
  readonly #verbs = new Map<string, readonly Action[]>();
  #logNamespaces: readonly string[] = [];
  #last:
    | {
        readonly total: number;
        readonly shown: readonly PageStack[];
        readonly document: PageDocument;
      }
    | undefined;

  constructor(identity: UserIdentity, deps: UserViewDeps) {
    this.user = identity.username;
    this.#deps = deps;
    this.#rights = new UserRights(async (each) => deps.reviews.isAllowed(identity, each), deps.now);
    this.#concealment = new Concealment(deps.owners, new Set());
  }

  read(): PageDocument {
    const { cluster, stacks } = this.#deps.view.read();
    const shown = stacks.filter((each) => this.#visible.get(each.status.name) === each.namespace);
    if (this.#last?.total === stacks.length && haveSameItems(this.#last.shown, shown)) {
      return this.#last.document;
    }
    const children = Map.groupBy(stacks, ({ status }) => status.parent);
    this.#deps.owners.update(stacks);
    const concealed = shown.map((stack) => ({
      ...(shown.length === stacks.length
        ? stack
        : this.#concealment.stack(stack, children.get(stack.status.name) ?? [])),
      verbs: this.#verbs.get(stack.status.name),
      logNamespaces: this.#logNamespaces,
    }));
    this.#last = { total: stacks.length, shown, document: { cluster, stacks: concealed } };
    return this.#last.document;
  }

  watch(onChange: () => void): () => void {
    const stop = this.#deps.view.watch(onChange);
    this.#listeners.add(onChange);
    return () => {
      stop();
      this.#listeners.delete(onChange);
    };
  }

  conceal(text: string): string {
    const { stacks } = this.#deps.view.read();
    if (this.read().stacks.length === stacks.length) return text;
    this.#deps.owners.update(stacks);
    return this.#concealment.text(text);
  }

  concealData<Data>(data: Data): Data {
    const { stacks } = this.#deps.view.read();
    if (this.read().stacks.length === stacks.length) return data;
    this.#deps.owners.update(stacks);
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- only texts, items and optional fields differ
    return this.#concealment.document(data, stacks) as Data;
  }

  async refresh(): Promise<void> {
    const { stacks } = this.#deps.view.read();
    const denied = new Set<NamedStack>(await this.#rights.findDenied(stacks, "get"));
    if (denied.size > 0) this.#deps.owners.update(this.#deps.view.read().stacks);
    // A plan or a history may name a removed stack, such as one that a rollback has taken away.
    const removed = denied.size > 0 ? this.#deps.owners.listRemoved() : [];
    for (const each of await this.#rights.findDenied(removed, "get")) denied.add(each);
    const shown = [...stacks, ...removed].filter((each) => !denied.has(each));
    const isSame = shown.every((each) => this.#visible.get(each.status.name) === each.namespace);
    if (isSame && shown.length === this.#visible.size) return;
    this.#visible = new Map(shown.map(({ status, namespace }) => [status.name, namespace]));
    this.#concealment = new Concealment(this.#deps.owners, new Set(this.#visible.keys()));
    this.#onChange();
  }

  /** Finds the buttons of the named stack. Without a name, it finds the links to the logs of failing pods. */
  async refreshVerbs(name: string | undefined): Promise<void> {
    const { stacks } = this.read();
    const stack = stacks.find(({ status }) => status.name === name);
    const failing = (stack ? [stack] : stacks).flatMap(({ status }) =>
      withoutReady(status.objects).filter(({ cause }) => cause?.pod),
    );
    await this.#refreshLogs([...failing, ...(stack?.status.objects ?? [])]);
    if (stack === undefined) return;
    const below = this.#listDescendants(stack.status.name);
    const denials = await Promise.all(
      ACTION_VERBS.map(async (verb) => {
        let denied = await this.#rights.findDenied([stack], verb);
        for (const each of listVerbsBelow(verb)) {
          if (denied.length > 0) break;
          denied = await this.#rights.findDenied(below, each);
        }
        return denied;
      }),
    );
    const verbs = ACTION_VERBS.filter((_, index) => denials[index]?.length === 0);
    if (stack.verbs && haveSameItems(verbs, stack.verbs)) return;
    this.#verbs.set(stack.status.name, verbs);
    this.#onChange();
  }

  async #refreshLogs(objects: readonly { readonly id: string }[]): Promise<void> {
    const all = new Set(objects.map(({ id }) => parseObjectId(id)?.namespace ?? ""));
    const asked = [...all].slice(0, LOG_NAMESPACES_MAX);
    const answers = await Promise.all(asked.map(async (each) => this.#rights.hasLogsIn(each)));
    const allowed = [
      ...this.#logNamespaces.filter((each) => !asked.includes(each)),
      ...asked.filter((_, index) => answers[index]),
    ].toSorted();
    if (haveSameItems(allowed, this.#logNamespaces)) return;
    this.#logNamespaces = allowed;
    this.#onChange();
  }

  async may(right: Right): Promise<boolean> {
    if (right.kind === "log") {
      return this.#rights.has({ ...READ_LOGS, namespace: right.namespace, name: right.pod });
    }
    if (right.kind === "stack") {
      // A sync includes a fetch.
      const maySync = right.verb === "fetch" && (await this.may({ ...right, verb: "sync" }));
      return maySync || this.#mayOnStack(right);
    }
    const id = parseObjectId(right.id);
    const kind = id && (await this.#deps.cluster.findKind({ group: id.group, kind: id.kind }));
    if (id === undefined || kind === undefined) return false;
    // The API server authorizes the GET of a Namespace within that namespace.
    const namespace = id.group === "" && id.kind === "Namespace" ? id.name : id.namespace;
    return this.#rights.has({ ...id, namespace, resource: kind.plural, verb: "get" });
  }

  async #mayOnStack({
    stack: name,
    verb,
    reach = [],
  }: Extract<Right, { kind: "stack" }>): Promise<boolean> {
    const { stacks } = this.#deps.view.read();
    // Only a user with a cluster-wide right learns that a stack does not exist.
    const stack = stacks.find(({ status }) => status.name === name);
    const isAllowed = await this.#rights.hasOn(stack ?? { namespace: "", status: { name } }, verb);
    if (!isAllowed || LOCAL_VERBS.includes(verb)) return isAllowed;
    const descendants = this.#listDescendants(name);
    const future = reach.map((each) => ({ namespace: each.namespace, status: each }));
    for (const each of listVerbsBelow(verb)) {
      for (const denied of await this.#rights.findDenied([...descendants, ...future], each)) {
        // The list's denial may be old.
        if (!(await this.#rights.hasOn(denied, each))) return false;
      }
    }
    return true;
  }

  #listDescendants(name: string): readonly PageStack[] {
    const children = Map.groupBy(this.#deps.view.read().stacks, ({ status }) => status.parent);
    const descendants = new Set(children.get(name));
    for (const { status } of descendants) {
      for (const child of children.get(status.name) ?? []) descendants.add(child);
    }
    return [...descendants];
  }

  #onChange(): void {
    this.#last = undefined;
    for (const listener of this.#listeners) listener();
  }
}

/** What a verb on a stack needs on each of its descendants. A plan shows their changes. */
function listVerbsBelow(verb: StackVerb): readonly StackVerb[] {
  if (LOCAL_VERBS.includes(verb)) return [];
  return verb === "suspend" || verb === "resume" ? [verb] : [verb, "get"];
}
