import { GeneratorError, readYaml } from "../compat/argocd/application-set/parameters.ts";
import { inheritLists } from "../compat/argocd/global-projects.ts";
import { DEFAULT_PROJECT, projectId, projectNameOf } from "../compat/argocd/project.ts";
import { readSettings, toSettingsObject, withoutSettings } from "../compat/argocd/settings.ts";
import type { StackConfig } from "../config/agent-config.ts";
import { identifyCluster } from "../config/surroundings/cluster.ts";
import type { ArgoSettings } from "../config/surroundings/model.ts";
import type { ArgoObject, LiveArgo } from "../config/surroundings/objects.ts";
import type { SourceFile } from "../manifests/manifest.ts";
import { parseFile } from "../manifests/parsing/file.ts";
import { parseYaml } from "../manifests/yaml/parser.ts";
import { uniqueBy } from "../model/base/collections.ts";
import {
  canonicalText,
  isJsonEqual,
  type Json,
  type JsonObject,
  membersOf,
  objectAt,
  textAt,
  textsAt,
} from "../model/object/json.ts";
import { kindKey } from "../model/object/object-id.ts";
import type { RenderedTree } from "./argocd/selection.ts";

/**
 * The projects that Applications use, and that Git alone does not give: no stack declares them, or only
 * one that needs them to be read. `default` counts only if `needsDefault`, because it has a fallback.
 */
export function findProjectsOutsideGit(
  { tree, declarationsOf }: RenderedTree,
  needsDefault: boolean,
): readonly string[] {
  const uses = tree.stacks.flatMap((stack) =>
    (tree.children.get(stack.name)?.declarations ?? []).flatMap(({ name, object }) =>
      object?.id.kind === "Application" ? { stack, name, project: projectNameOf(object) } : [],
    ),
  );
  const projectByStack = new Map(uses.map(({ name, project }) => [name, project]));
  const copied = new Set(projectByStack.values());
  function isReadable({ name, parent }: StackConfig, pending: readonly string[]): boolean {
    return [...(parent?.lineage ?? []), name]
      .flatMap((each) => projectByStack.get(each) ?? [])
      .every(
        (each) =>
          (each === "default" && !needsDefault) || copied.has(each) || isDeclared(each, pending),
      );
  }
  function isDeclared(project: string, pending: readonly string[]): boolean {
    if (pending.includes(project)) return false;
    return tree.stacks.some(
      (stack) =>
        declarationsOf(stack)?.toolObjects?.some(
          ({ id }) => id.kind === "AppProject" && id.name === project,
        ) === true && isReadable(stack, [...pending, project]),
    );
  }
  for (const name of new Set(copied)) {
    copied.delete(name);
    if (name === "default" && !needsDefault) continue;
    const isFoundByAll = uses.every(
      ({ stack, project }) =>
        project !== name || tree.toolObjects?.find(projectId(name), stack).length,
    );
    if (!isFoundByAll || !isDeclared(name, [])) copied.add(name);
  }
  return [...copied];
}

/** Whether the project `default` permits less than the one that Argo CD creates. */
export function hasLimitedDefault(live: LiveArgo | undefined): boolean {
  const project = live?.projects.get("default");
  const { description: _, roles: __, ...spec } = objectAt(project, "spec") ?? {};
  return project !== undefined && !isJsonEqual(spec, DEFAULT_PROJECT.spec);
}

/** The definition of a project among files that no stack reads; `undefined` unless they agree on one. */
export function findProjectInFiles(
  name: string,
  files: readonly SourceFile[],
): { readonly path: string; readonly body: JsonObject } | undefined {
  const [first, ...others] = files.flatMap((file) => {
    const parsed = file.text.includes("AppProject") ? parseFile(file) : undefined;
    return (parsed?.ok ? parsed.value.manifests : [])
      .filter(({ id }) => kindKey(id) === "AppProject.argoproj.io" && id.name === name)
      .map(({ body }) => ({ path: file.path, body }));
  });
  const limits = first && copyProject(first.body, []);
  return others.every(({ body }) => isJsonEqual(copyProject(body, []), limits)) ? first : undefined;
}

const KEY = "globalProjects";

/**
 * Each different `globalProjects` among the files: in `argocd-cm`, in the values of Argo CD's chart, or in a
 * `configMapGenerator`.
 */
export function findGlobalProjectsInFiles(files: readonly SourceFile[]): readonly ArgoObject[] {
  function collect(key: string | number, value: Json): readonly Json[] {
    if (key === KEY) return [value];
    if (typeof value !== "string") return membersOf(value).flatMap((each) => collect(...each));
    if (!value.startsWith(`${KEY}=`)) return [];
    const rest = value.slice(KEY.length + 1);
    return [
      files.find(({ path }) => `/${path}`.endsWith(`/${rest.replace(/^\.\//, "")}`))?.text ?? rest,
    ];
  }
  const values = files.flatMap(({ path, text }) => {
    if (path.endsWith(`/${KEY}`)) return [text];
    if (!text.includes(KEY)) return [];
    return [...parseYaml(text)].flatMap(({ value }) => collect("", value));
  });
  const lists = values.map(readEmbedded).filter((each) => Array.isArray(each) && each.length > 0);
  return uniqueBy(lists, canonicalText).map((each) =>
    toSettingsObject({ [KEY]: JSON.stringify(each) }),
  );
}

function readEmbedded(value: Json): Json {
  try {
    return typeof value === "string" ? readYaml(value, KEY) : value;
  } catch (error) {
    if (!(error instanceof GeneratorError)) throw error;
    return null;
  }
}

export function readArgoSettings(configMap: ArgoObject | undefined): ArgoSettings {
  return configMap ? readSettings(configMap) : withoutSettings();
}

/** A project's limits with those of its global projects, because a copy has no labels to find them by. */
export function copyProject(
  project: JsonObject,
  globals: readonly (JsonObject | undefined)[],
): JsonObject {
  const { roles: _, ...limits } = inheritLists(project, globals);
  return limits;
}

/**
 * Adds what the Secrets that name a project permit, because a spoke and `validate` do not have them.
 * `permitOnlyProjectScopedClusters` is a test on top of `destinations`, and is dropped if this cluster passes it.
 *
 * @param cluster The keys of `cluster.argocd`.
 */
export function withScopedSecrets(
  name: string,
  spec: JsonObject,
  objects: readonly ArgoObject[],
  cluster: JsonObject | undefined,
): JsonObject {
  const own = objects.filter(({ data }) => data["project"] === name);
  const sourceRepos = own.flatMap(({ type, data }) => (type === "repository" && data["url"]) || []);
  const destinations = own.flatMap(({ type, data: { server = "", namespaces } }) =>
    type === "cluster"
      ? (namespaces || "*").split(",").map((each) => ({ server, namespace: each.trim() }))
      : [],
  );
  const servers = textsAt(cluster, "servers");
  const { project } = identifyCluster(
    {
      argocd: { name: textAt(cluster, "name"), servers: servers.length > 0 ? servers : undefined },
    },
    objects.filter(({ type }) => type === "cluster"),
  );
  const { permitOnlyProjectScopedClusters: _, ...limits } = spec;
  return inheritLists({ spec: project === name ? limits : spec }, [
    { spec: { sourceRepos, destinations } },
  ]);
}
