import { selectGlobalProjects } from "../../../core/compat/argocd/global-projects.ts";
import { DEFAULT_PROJECT, listProjectNames } from "../../../core/compat/argocd/project.ts";
import type { ArgoSettings } from "../../../core/config/surroundings/model.ts";
import type { LiveArgo } from "../../../core/config/surroundings/objects.ts";
import type { RenderedTree } from "../../../core/init/argocd/selection.ts";
import {
  copyProject,
  findGlobalProjectsInFiles,
  findProjectInFiles,
  findProjectsOutsideGit,
  hasLimitedDefault,
  readArgoSettings,
  withScopedSecrets,
} from "../../../core/init/projects.ts";
import { hasManifestExtension } from "../../../core/manifests/files/selection.ts";
import { decodeText } from "../../../core/manifests/files/text-encoding.ts";
import type { SourceFile } from "../../../core/manifests/manifest.ts";
import { SourceError, tolerate } from "../../../core/model/base/errors.ts";
import { once } from "../../../core/model/base/memoize.ts";
import { listText } from "../../../core/model/base/text.ts";
import { isJsonEqual, type JsonObject, objectAt } from "../../../core/model/object/json.ts";
import { withTip } from "../checkouts.ts";
import type { CommandContext } from "../command-context.ts";
import type { LoadedConfig } from "../config.ts";

/** A partial clone may have to download each file that is searched. */
const FILES_MAX = 300;
/** The paths to search, the most likely first. */
const LIKELY_PATHS = [/proj|bootstrap/i, /argo.*(?:cm|config|values|kustomization)/i, /argo|hub/i];
const NAMES_MAX = 5;

interface Definition {
  readonly body: JsonObject;
  /** Set if it is from the repository. */
  readonly path?: string;
}

interface SearchOptions {
  /** The keys of `cluster` in the configuration. */
  readonly cluster?: JsonObject | undefined;
  /** Whether a project that is not found permits everything, though not in `copies`. */
  readonly assumesProjects?: true;
  /** What a hub or exported files have. */
  readonly exported?: LiveArgo | undefined;
}

/**
 * Finds the AppProjects that Git does not give: in a hub or an export, in the cluster, or else elsewhere in
 * the repository, from where someone applies them by hand.
 */
export class ProjectSearch {
  readonly #files: () => Promise<readonly SourceFile[]>;
  readonly #options: SearchOptions;
  /** Those that the cluster does not give to the next render. */
  readonly #added = new Map<string, JsonObject>();
  #copies = new Map<string, Definition>();
  #missing: readonly string[] = [];
  #inCluster: readonly [namespace: string, content: LiveArgo] | undefined;
  #hasSeveralSettings = false;

  constructor(files: () => Promise<readonly SourceFile[]>, options: SearchOptions) {
    this.#files = once(files);
    this.#options = options;
  }

  /** The keys of `cluster.argocd` that keep what was found, so that it outlives Argo CD. */
  get copies(): JsonObject | undefined {
    if (this.#copies.size === 0) return undefined;
    const projects = Array.from(this.#copies, ([name, { body }]) => [name, body] as const);
    const [namespace, live] = this.#inCluster ?? [];
    const isFromCluster = projects.some(([name]) => live?.projects.has(name));
    return {
      ...(isFromCluster && namespace && { namespace }),
      projects: Object.fromEntries(projects),
    };
  }

  get warnings(): readonly string[] {
    const fromGit = [...this.#copies].flatMap(([name, { path }]) =>
      path ? `${name} from ${path}` : [],
    );
    const [copied, missing] = [fromGit, this.#missing].map((each) => listText(each, NAMES_MAX));
    return [
      copied && `cluster.argocd.projects has copies that follow no later commit: ${copied}`,
      missing &&
        `these projects are neither in Git nor in the cluster: ${missing}; give Argo CD's objects to init with --hub-context or -f, or copy each spec to cluster.argocd.projects`,
      this.#hasSeveralSettings &&
        "the repository has several globalProjects, so no copy has what they add; give argocd-cm to init with --hub-context or -f",
    ].flatMap((each) => each || []);
  }

  /** Adds the projects that the cluster lacks to a `cluster` section. */
  addTo(cluster: JsonObject = {}): JsonObject {
    if (this.#added.size === 0) return cluster;
    const projects = Object.fromEntries(this.#added);
    return { ...cluster, argocd: { ...objectAt(cluster, "argocd"), projects } };
  }

  /** @returns whether `addTo` has changed. @throws {AgentError} */
  async search(
    rendered: RenderedTree,
    live: ReadonlyMap<string, LiveArgo> = new Map(),
  ): Promise<boolean> {
    const { assumesProjects, exported } = this.#options;
    const before = Object.fromEntries(this.#added);
    [this.#inCluster] = live;
    const needsDefault = hasLimitedDefault(exported ?? this.#inCluster?.[1]);
    const used = findProjectsOutsideGit(rendered, needsDefault);
    const names = [...new Set([...used, ...this.#listUndeclaredGlobals(rendered)])];
    this.#copies = new Map();
    for (const name of names) {
      const found = await this.#copy(name);
      if (found !== undefined) this.#copies.set(name, found);
      const assumed = assumesProjects && { ...DEFAULT_PROJECT.spec, sourceNamespaces: ["*"] };
      const spec = found?.body ?? assumed;
      const isInCluster = !exported?.projects.has(name) && this.#inCluster?.[1].projects.has(name);
      if (spec !== undefined && isInCluster !== true) this.#added.set(name, spec);
    }
    this.#missing = assumesProjects ? names.filter((each) => !this.#copies.has(each)) : [];
    return !isJsonEqual(before, Object.fromEntries(this.#added));
  }

  /** The projects in Git get their global projects from `argocd-cm` at each render. */
  #listUndeclaredGlobals({ tree, declarationsOf }: RenderedTree): readonly string[] {
    const declared = tree.stacks.flatMap((each) =>
      listProjectNames(declarationsOf(each)?.toolObjects ?? []),
    );
    const { globalProjects = [] } = this.#readLiveSettings() ?? {};
    return globalProjects.flatMap(({ projectName }) =>
      declared.includes(projectName) ? [] : projectName,
    );
  }

  async #copy(name: string): Promise<Definition | undefined> {
    const found = await this.#find(name);
    if (found === undefined) return undefined;
    const settings =
      this.#readLiveSettings() ??
      (found.path ? await this.#readSettingsInFiles() : readArgoSettings(undefined));
    const globals = await Promise.all(
      selectGlobalProjects(name, found.body, settings).map(
        async (each) => (await this.#find(each))?.body,
      ),
    );
    const spec = copyProject(found.body, globals);
    const cluster = objectAt(this.#options.cluster, "argocd");
    return { ...found, body: withScopedSecrets(name, spec, this.#liveObjects, cluster) };
  }

  async #find(name: string): Promise<Definition | undefined> {
    const body =
      this.#options.exported?.projects.get(name) ?? this.#inCluster?.[1].projects.get(name);
    return body === undefined ? findProjectInFiles(name, await this.#files()) : { body };
  }

  get #liveObjects(): LiveArgo["objects"] {
    return [this.#options.exported, this.#inCluster?.[1]].flatMap((each) => each?.objects ?? []);
  }

  #readLiveSettings(): ArgoSettings | undefined {
    const configMap = this.#liveObjects.find(({ type }) => type === "settings");
    return configMap && readArgoSettings(configMap);
  }

  async #readSettingsInFiles(): Promise<ArgoSettings> {
    const found = findGlobalProjectsInFiles(await this.#files());
    this.#hasSeveralSettings = found.length > 1;
    return readArgoSettings(found.length === 1 ? found[0] : undefined);
  }
}

/** The files of the stack's repository that may have projects or Argo CD's settings. @throws {AgentError} */
export async function readLikelyFiles(
  { config, preview }: LoadedConfig,
  context: CommandContext,
): Promise<readonly SourceFile[]> {
  const [root] = config.stacks;
  if (root === undefined) return [];
  const source = context.openSource(config, root, preview);
  return withTip(source, async (tip) => {
    const entries = (await source.readRepositoryTree(tip)).filter(
      (each) =>
        each.kind === "file" &&
        (hasManifestExtension(each) || each.path.endsWith("/globalProjects")),
    );
    const likely = new Set(
      LIKELY_PATHS.flatMap((each) => entries.filter(({ path }) => each.test(path))),
    );
    const files: SourceFile[] = [];
    for (const { path, oid } of [...likely].slice(0, FILES_MAX)) {
      const bytes = await source.readBytes(oid).catch(tolerate(SourceError));
      const text = bytes ? decodeText(bytes).text : "";
      if (/AppProject|globalProjects|projectName/.test(text)) files.push({ path, text });
    }
    return files;
  });
}
