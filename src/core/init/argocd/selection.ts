import type { Declarations } from "../../children/declarations/declarations.ts";
import type { StackTree } from "../../children/tree.ts";
import { listsPullRequests } from "../../compat/argocd/application-set/pull-requests.ts";
import { checkRootCopy } from "../../compat/roots.ts";
import type { ToolObject } from "../../compat/tool.ts";
import type { StackConfig } from "../../config/agent-config.ts";
import { type ConfiguredRoot, ROOTS_FILE } from "../../config/roots.ts";
import {
  type ArgoCluster,
  findOtherCluster,
  isForArgoCluster,
} from "../../config/surroundings/cluster.ts";
import { entryOf } from "../../config/values/entries.ts";
import { type JsonObject, listAt, objectAt, textAt } from "../../model/object/json.ts";
import { annotationOf, labelOf } from "../../model/object/live-object.ts";
import { findHubName } from "./clusters.ts";
import { type ArgoInstallation, declaresStacks, type LiveApplication } from "./installation.ts";

/** What rendering a draft has shown. */
export interface RenderedTree {
  readonly tree: StackTree;
  readonly declarationsOf: (stack: StackConfig) => Declarations | undefined;
}

/**
 * Chooses the objects of an Argo CD that a cluster needs as `children.roots`: those that nothing else
 * declares. Argo CD's tracking gives the first guess, and Git corrects it, because exports lack owners.
 */
export class RootSelection {
  readonly #installation: ArgoInstallation;
  readonly #cluster: ArgoCluster;
  readonly #owners: ReadonlyMap<LiveApplication, LiveApplication>;
  /** With the `spec` of each. */
  readonly #roots = new Map<LiveApplication, JsonObject>();
  /** Those that are, or were, roots. None is added twice. */
  readonly #tried = new Set<LiveApplication>();
  readonly #isFixed: boolean;

  /**
   * @param skipped Never roots, such as the Application of the stack's own folder.
   * @param only If set, these are the roots.
   */
  constructor(
    installation: ArgoInstallation,
    cluster: ArgoCluster,
    skipped: readonly LiveApplication[],
    only?: readonly LiveApplication[],
  ) {
    this.#installation = installation;
    this.#cluster = cluster;
    this.#owners = indexOwners(installation.applications);
    this.#isFixed = only !== undefined;
    for (const each of skipped) this.#tried.add(each);
    if (only === undefined) this.#addTopmost(this.#listCandidates(), new Set(skipped));
    for (const each of only ?? []) this.#add(each);
  }

  get roots(): readonly ConfiguredRoot[] {
    return Array.from(this.#roots, ([{ id }, spec]) => {
      const { kind, name, namespace } = id;
      return { kind, name, namespace, spec };
    });
  }

  get objects(): readonly LiveApplication[] {
    return [...this.#roots.keys()];
  }

  /** @returns whether `roots` has changed. */
  revise(rendered: RenderedTree): boolean {
    const before = JSON.stringify(this.roots);
    const declared = indexDeclared(rendered);
    const representatives = new Map<string, string>();
    // The copy of a root takes the name of its stack, so the root that declares it only seems to have no child.
    const parents = new Set(
      this.objects.flatMap(({ entry }) =>
        (declared.get(entry) ?? []).flatMap(({ top }) => (top === entry ? [] : top)),
      ),
    );
    for (const [root, spec] of this.#roots) {
      const found = declared.get(root.entry) ?? [];
      // Of roots that declare each other, the last one stays.
      const other = found.find(({ top }) => follow(top, representatives) !== root.entry);
      if (other !== undefined) representatives.set(root.entry, other.top);
      const isKept = this.#isFixed || parents.has(root.entry);
      if (other !== undefined || (!isKept && this.#leadsNowhere(root, rendered))) {
        this.#roots.delete(root);
      } else if (found[0] && checkRootCopy({ ...root.id, spec }, found[0].object).length > 0) {
        this.#followGit(root, found[0].object);
      }
    }
    if (!this.#isFixed) {
      this.#addTopmost(this.#listUndeclared(declared), this.#listUnread(rendered));
    }
    return JSON.stringify(this.roots) !== before;
  }

  /** The Applications of this cluster that the draft does not run, as far as it could be rendered. */
  listMissing(rendered: RenderedTree): readonly LiveApplication[] {
    const unread = this.#listUnread(rendered);
    return this.#listUndeclared(indexDeclared(rendered)).filter(
      (each) =>
        each.id.kind === "Application" &&
        findOtherCluster(each.body, this.#cluster) === undefined &&
        !this.#listOwners(each).some((owner) => unread.has(owner)),
    );
  }

  #add(application: LiveApplication): void {
    this.#tried.add(application);
    this.#roots.set(application, objectAt(application.body, "spec") ?? {});
  }

  /** Decrypted values must not get into the file. */
  #followGit(root: LiveApplication, { body, secrets, problems }: ToolObject): void {
    if ((secrets ?? problems) === undefined) this.#roots.set(root, objectAt(body, "spec") ?? {});
  }

  /** Adds the candidates that are below neither another one nor one of `covering`. */
  #addTopmost(
    candidates: readonly LiveApplication[],
    covering: ReadonlySet<LiveApplication>,
  ): void {
    const all = new Set([...candidates, ...covering]);
    for (const each of candidates) {
      const isCovered = this.#listOwners(each).some(
        // In a cycle of owners, the first candidate is the topmost.
        (owner) =>
          all.has(owner) && (this.#tried.has(owner) || !this.#listOwners(owner).includes(each)),
      );
      if (!isCovered) this.#add(each);
    }
  }

  #listOwners(application: LiveApplication): readonly LiveApplication[] {
    const chain = new Set([application]);
    // The loop also visits the entries that it adds.
    for (const each of chain) chain.add(this.#owners.get(each) ?? each);
    return [...chain].slice(1);
  }

  #listCandidates(): readonly LiveApplication[] {
    return this.#installation.applications.filter((each) => {
      const { id, body } = each;
      const generators = listAt(this.#owners.get(each)?.body, "spec", "generators");
      if (this.#tried.has(each) || generators.some(listsPullRequests)) return false;
      if (id.kind === "ApplicationSet") return true;
      return findOtherCluster(body, this.#cluster) === undefined || this.#mayBeAppOfApps(each);
    });
  }

  #listUndeclared(declared: ReadonlyMap<string, unknown>): readonly LiveApplication[] {
    return this.#listCandidates().filter(({ entry }) => !declared.has(entry));
  }

  /** Whether an Application for another cluster may put objects of Argo CD into the hub. */
  #mayBeAppOfApps(application: LiveApplication): boolean {
    const { body } = application;
    const hubName = findHubName(this.#installation.live.objects, this.#cluster.servers);
    if (!isForArgoCluster(body, hubName)) return false;
    const resources = listAt(body, "status", "resources");
    if (resources.length > 0) return resources.some(isArgoResource);
    const namespace = textAt(body, "spec", "destination", "namespace") ?? "";
    return (
      ["", "default", this.#installation.namespace].includes(namespace) ||
      [...this.#owners.values()].includes(application)
    );
  }

  /** Those whose stacks could not be rendered, so that what they declare is unknown. */
  #listUnread({ tree, declarationsOf }: RenderedTree): ReadonlySet<LiveApplication> {
    const entries = new Set(
      tree.stacks.flatMap((stack) => {
        const declarations = declarationsOf(stack);
        const hasFailed = declarations === undefined || (declarations.problems ?? []).length > 0;
        return hasFailed ? entryOfStack(stack) : [];
      }),
    );
    return new Set(this.#installation.applications.filter(({ entry }) => entries.has(entry)));
  }

  /** Whether a root for the hub is known to declare nothing that this cluster needs. */
  #leadsNowhere({ entry }: LiveApplication, { tree, declarationsOf }: RenderedTree): boolean {
    return tree.stacks
      .filter((stack) => topEntryOf(stack, tree) === entry)
      .every((stack) => {
        const declarations = declarationsOf(stack);
        // The hub's own Argo CD is usually a published chart, which may not be reachable from here.
        if (declarations === undefined) {
          return stack.helm.chart?.name === "argo-cd" && isOnHub(stack);
        }
        const { argoObjects = [], toolObjects = [] } = declarations;
        const hasSettings = argoObjects.some(({ type }) => ["cluster", "settings"].includes(type));
        const hasProjects = toolObjects.some(({ id }) => id.kind === "AppProject");
        return isOnHub(stack) && !hasSettings && !hasProjects;
      });
  }
}

function isOnHub({ parent }: StackConfig): boolean {
  return parent?.tool?.isOnHub === true;
}

function isArgoResource(resource: Parameters<typeof textAt>[0]): boolean {
  const [group = "", kind = ""] = ["group", "kind"].map((key) => textAt(resource, key));
  return declaresStacks({ group, kind }) || kind === "AppProject";
}

function entryOfStack({ parent }: StackConfig): string {
  return parent?.tool === undefined ? "" : entryOf(parent.tool.id);
}

/** The object of the stack's ancestor just below the configured stack. Empty for that stack itself. */
function topEntryOf(stack: StackConfig, { byName }: StackTree): string {
  return entryOfStack(byName.get(stack.parent?.lineage[1] ?? stack.name) ?? stack);
}

function follow(entry: string, links: ReadonlyMap<string, string>): string {
  const next = links.get(entry);
  return next === undefined ? entry : follow(next, links);
}

/** The objects that Git declares, each with the `topEntryOf` its declaring stack. */
function indexDeclared({
  tree,
  declarationsOf,
}: RenderedTree): ReadonlyMap<
  string,
  readonly { readonly top: string; readonly object: ToolObject }[]
> {
  const found = tree.stacks.flatMap((stack) =>
    (declarationsOf(stack)?.toolObjects ?? [])
      .filter(({ file }) => stack.parent !== undefined || file !== ROOTS_FILE)
      .map((object) => ({ top: topEntryOf(stack, tree), object })),
  );
  return Map.groupBy(found, ({ object }) => entryOf(object.id));
}

/** The object that has created each one, by its owner reference, its tracking, or the other's status. */
function indexOwners(
  applications: readonly LiveApplication[],
): ReadonlyMap<LiveApplication, LiveApplication> {
  const byInstance = new Map(
    applications.flatMap((each) => {
      const { kind, namespace, name } = each.id;
      return [name, `${namespace}_${name}`].map((key) => [`${kind} ${key}`, each] as const);
    }),
  );
  const byResource = new Map(
    applications.flatMap((owner) =>
      listAt(owner.body, "status", "resources").map((resource) => {
        const keys = ["kind", "namespace", "name"].map((key) => textAt(resource, key));
        return [keys.join("/"), owner] as const;
      }),
    ),
  );
  return new Map(
    applications.flatMap((each) => {
      const { body, entry } = each;
      const set = listAt(body, "metadata", "ownerReferences").find(
        (reference) => textAt(reference, "kind") === "ApplicationSet",
      );
      const instance =
        annotationOf(body, "argocd.argoproj.io/tracking-id")?.split(":")[0] ??
        labelOf(body, "app.kubernetes.io/instance");
      const owner =
        byInstance.get(`ApplicationSet ${textAt(set, "name") ?? ""}`) ??
        byResource.get(entry) ??
        byInstance.get(`Application ${instance ?? ""}`);
      return owner === undefined || owner === each ? [] : [[each, owner] as const];
    }),
  );
}
