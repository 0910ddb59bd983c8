import type { JsonObject } from "../../model/object/json.ts";
import type { StackTree } from "../children/tree.ts";
import type { LiveArgo } from "../surroundings/objects.ts";
import { inheritLists, selectGlobalProjects } from "../tools/argocd/global-projects.ts";
import { projectId, projectNameOf } from "../tools/argocd/project.ts";
import { readSettings, withoutSettings } from "../tools/argocd/settings.ts";

/**
 * The keys of `cluster.argocd` for the projects that Applications use and only the cluster has, so that
 * they outlive Argo CD. `default` needs no definition, and a copy would hide a later one in Git.
 */
export function copyLiveProjects(
  { children, stacks, toolObjects }: StackTree,
  liveArgo: ReadonlyMap<string, LiveArgo> = new Map(),
): JsonObject | undefined {
  const [[namespace, live] = []] = liveArgo;
  const usedNames = stacks.flatMap((stack) =>
    (children.get(stack.name)?.declarations ?? [])
      .flatMap(({ object }) => (object?.id.kind === "Application" ? projectNameOf(object) : []))
      .filter((name) => name !== "default" && !toolObjects?.find(projectId(name), stack).length),
  );
  const configMap = live?.objects.find(({ type }) => type === "settings");
  const settings = configMap ? readSettings(configMap, "") : withoutSettings();
  const projects = [...(live?.projects ?? [])]
    .filter(([name]) => usedNames.includes(name))
    .map(([name, project]) => {
      // A copy has no labels by which its global projects could be found later.
      const globals = selectGlobalProjects(name, project, settings).map((each) =>
        live?.projects.get(each),
      );
      const { roles: _, ...limits } = inheritLists(project, globals);
      return [name, limits] as const;
    });
  if (namespace === undefined || projects.length === 0) return undefined;
  return { namespace, projects: Object.fromEntries(projects) };
}
