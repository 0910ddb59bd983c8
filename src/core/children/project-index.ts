import { findProjectName, listProjectNames } from "../compat/argocd/project.ts";
import { argoNamespaceOf } from "../compat/argocd/surroundings.ts";
import type { StackConfig } from "../config/agent-config.ts";
import { Index } from "../model/base/collections.ts";
import type { Declarations } from "./declarations/declarations.ts";
import type { StackTree } from "./tree.ts";

/** Stands for `argocd-cm` and the cluster Secrets, which limit the Applications of every project. */
const ALL_PROJECTS = "*";

/** Which stacks of a tree declare each AppProject, and which projects limit each Application. */
export class ProjectIndex {
  /** By the project's name. */
  readonly declarers = new Index<string>();
  readonly #projectByStack = new Map<string, string>();
  readonly #toolObjects: StackTree["toolObjects"];

  constructor(tree: StackTree, declarationsOf: (name: string) => Declarations | undefined) {
    this.#toolObjects = tree.toolObjects;
    for (const [name, { declarations }] of tree.children) {
      const { argoObjects = [], toolObjects = [] } = declarationsOf(name) ?? {};
      for (const project of listProjectNames(toolObjects)) this.declarers.add(project, name);
      if (argoObjects.some(({ type }) => type === "settings" || type === "cluster")) {
        this.declarers.add(ALL_PROJECTS, name);
      }
      for (const { name: child, object } of declarations) {
        const project = object && findProjectName(object);
        if (project !== undefined) this.#projectByStack.set(child, project);
      }
    }
  }

  /** The Application's own project, and the global ones that may add to it. */
  projectsOf(stack: StackConfig): readonly string[] {
    const own = this.#projectByStack.get(stack.name);
    if (own === undefined) return [];
    const { settings } =
      this.#toolObjects?.argo.surroundingsOf(stack, argoNamespaceOf(stack)) ?? {};
    const globals = settings?.globalProjects?.map(({ projectName }) => projectName) ?? [];
    return [own, ...globals, ALL_PROJECTS];
  }
}
