import { posix } from "node:path";
import type { ToolName } from "../../../core/catalogue/delivery/tool-names.ts";
import { hasTrait } from "../../../core/catalogue/profiles/traits.ts";
import type { StackOverlay } from "../../../core/manifests/files/overlay.ts";
import { isWithin } from "../../../core/manifests/files/source-tree.ts";
import { decodeText } from "../../../core/manifests/files/text-encoding.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import { UnpinnedError } from "../../../core/manifests/render/unpinned.ts";
import { shortCommit } from "../../../core/model/base/text.ts";
import { isJsonObject, type Json, type JsonObject } from "../../../core/model/object/json.ts";
import { offload } from "../../../workers/pool.ts";
import { sha256Hex } from "../../digest/digests.ts";
import { locateText } from "../build/document.ts";
import type { BuildInputs } from "../build/inputs.ts";
import { rejectLfsPointer } from "../build/lfs.ts";
import type { CommitFileSystem, ResolvedTreePath, TreeFile } from "../build/tree.ts";
import { addChart, CHART_NAME } from "../helm/chart.ts";
import type { RemoteInputs } from "../remote/remote-inputs.ts";
import {
  readCanonical,
  serializeCanonical,
  serializeInlinePlugins,
  withoutUnquotedMark,
} from "./canonical.ts";
import { addKsopsComponent } from "./ksops-component.ts";
import { type Generator, isKsops } from "./ksops-generator.ts";
import {
  generateKustomization,
  readAsFlux,
  withoutMissingComponents,
  withStackOverlay,
} from "./overlay.ts";
import {
  type FileFields,
  isInline,
  isRemote,
  KUSTOMIZATION_FILE_FIELDS,
  PLUGIN_FILE_FIELDS,
  parseRemoteBase,
  replaceStrings,
  stringsAt,
  valuesAt,
  withField,
} from "./references.ts";

export const KUSTOMIZATION_NAMES = ["kustomization.yaml", "kustomization.yml", "Kustomization"];

const FOLDERS_MAX = 2_000;
const RESOURCE_FIELDS = ["resources", "bases", "components"];
const PLUGIN_FIELDS = ["generators", "transformers", "validators"];
/** The fields by which a folder of plugin configurations can change what they read. */
const PATCH_FIELD = /^(?:patches|replacements|components|transformers)/i;

/** A folder of the stack's repository or of a remote base. */
interface Folder {
  readonly tree: CommitFileSystem;
  /** The path of `tree`'s root in the build. */
  readonly mount: string;
  readonly path: string;
}

/** A file that names other files, and the folder that their paths are relative to. */
interface Referrer {
  readonly folder: Folder;
  /** Returns `file:line` of an entry, for error messages. */
  readonly locate: (entry: string) => string;
}

interface Kustomization {
  readonly path: string;
  readonly text: string;
  readonly value: JsonObject;
}

interface Collected {
  readonly hasCharts: boolean;
  readonly hasRemotes: boolean;
  /**
   * The original paths of the build's input files, except those of remote bases, and single files
   * that were copied into a kustomization's folder.
   */
  readonly includedPaths: ReadonlySet<string>;
}

/**
 * Collects every file that a kustomization reads. A remote entry, or a file outside the
 * kustomization's folder, is replaced by a copy inside that folder. kustomize can then run with
 * `LoadRestrictionsRootOnly`, so a path that this class misses fails the build instead of reading a
 * file of the host.
 */
export class Collector {
  readonly #inputs: BuildInputs;
  readonly #remotes: RemoteInputs;
  readonly #visitedFolders = new Set<string>();
  /** The rewritten kustomizations and plugin configurations, by their path in the build. */
  readonly #rewrittenTexts = new Map<string, string>();
  readonly #copiedSourcePaths = new Set<string>();
  /** The KSOPS generators that have no component yet, by the build path of the folder that uses them. */
  readonly #ksopsGenerators = new Map<string, readonly Generator[]>();
  #hasCharts = false;
  #hasRemotes = false;
  /**
   * A file that keeps us from checking a plugin's final fields: an encrypted plugin configuration,
   * or a kustomization that can modify plugin configurations.
   */
  #uncheckedPluginPath: string | undefined;

  constructor(inputs: BuildInputs, remotes: RemoteInputs) {
    this.#inputs = inputs;
    this.#remotes = remotes;
  }

  async collect(
    root: Folder,
    where: string,
    configuredOverlay?: StackOverlay,
    conventions?: ToolName,
  ): Promise<Collected> {
    const overlay =
      configuredOverlay &&
      (await withoutMissingComponents(configuredOverlay, root.tree, root.path));
    const kustomization =
      overlay?.resources === undefined
        ? await readKustomization(root, where)
        : { path: where, text: "", value: await generateKustomization(overlay, root.tree, where) };
    const isRewritten = hasTrait(conventions, "readsThroughKustomize");
    const own = isRewritten ? readAsFlux(kustomization.value) : kustomization.value;
    const value = overlay ? withStackOverlay(own, overlay) : own;
    this.#visitedFolders.add(visitKey(root, undefined));
    await this.#addKustomization(root, { ...kustomization, value }, undefined);
    if (this.#hasCharts && this.#uncheckedPluginPath !== undefined) {
      const what = "a folder of plugin configurations cannot modify them in a build that uses Helm";
      throw new RenderError({ where: this.#uncheckedPluginPath, what, expected: "only resources" });
    }
    // Add the rewritten files last, so that their unchecked originals cannot overwrite them.
    for (const [path, rewritten] of this.#rewrittenTexts) this.#inputs.addText(path, rewritten);
    const includedPaths = this.#inputs
      .originalPathsIn(root.mount)
      .filter((path) => !this.#copiedSourcePaths.has(posix.join(root.mount, path)));
    return {
      hasCharts: this.#hasCharts,
      hasRemotes: this.#hasRemotes,
      includedPaths: new Set(includedPaths),
    };
  }

  /**
   * @param pluginOwner Set if `folder` holds plugin configurations: the folder of the kustomization
   * that uses the plugins. Paths in the configurations are relative to it.
   */
  async #addFolder(folder: Folder, where: string, pluginOwner: Folder | undefined): Promise<void> {
    const key = visitKey(folder, pluginOwner);
    if (this.#visitedFolders.has(key)) return;
    this.#visitedFolders.add(key);
    if (this.#visitedFolders.size > FOLDERS_MAX) {
      const what = `the build includes more than ${FOLDERS_MAX} folders`;
      throw new RenderError({ where, what, expected: "several smaller builds" });
    }
    await this.#addKustomization(folder, await readKustomization(folder, where), pluginOwner);
  }

  async #addKustomization(
    folder: Folder,
    { path, text, value }: Kustomization,
    pluginOwner: Folder | undefined,
  ): Promise<void> {
    const referrer = { folder, locate: (entry: string) => locateText(path, text, entry) };
    const hasOnlyResources = Object.keys(value).every((key) =>
      ["apiVersion", "kind", "resources"].includes(key),
    );
    if (pluginOwner !== undefined && !hasOnlyResources) this.#uncheckedPluginPath = path;
    const earlierGenerators = pluginOwner && this.#ksopsGenerators.get(buildPathOf(pluginOwner));
    let rewrittenValue: Json = value;
    for (const field of [...RESOURCE_FIELDS, ...PLUGIN_FIELDS]) {
      const owner = PLUGIN_FIELDS.includes(field) ? folder : pluginOwner;
      rewrittenValue = await replaceStrings(rewrittenValue, [field], async (entry) =>
        isRemote(entry)
          ? this.#addRemote(referrer, entry, owner)
          : this.#addLocal(referrer, entry, owner),
      );
    }
    const listsKsops =
      pluginOwner && this.#ksopsGenerators.get(buildPathOf(pluginOwner)) !== earlierGenerators;
    if (listsKsops === true && Object.keys(value).some((key) => PATCH_FIELD.test(key))) {
      const what = "a folder of KSOPS generators cannot patch them";
      throw new RenderError({ where: path, what, expected: "only resources" });
    }
    rewrittenValue = await this.#addKsopsComponent(folder, rewrittenValue);
    rewrittenValue = await this.#addFiles(referrer, rewrittenValue, KUSTOMIZATION_FILE_FIELDS);
    rejectField(referrer, value, "helmChartInflationGenerator");
    for (const chart of valuesAt(value, "helmCharts")) {
      await this.#addChart(referrer, chart, singleValue(referrer, value, "helmGlobals") ?? null);
    }
    rewrittenValue = await this.#addChartFiles(referrer, rewrittenValue, [
      "helmCharts.",
      "helmGlobals.",
    ]);
    const name = folder.tree
      .namesIn(folder.path)
      .find((each) => KUSTOMIZATION_NAMES.includes(each));
    this.#rewrittenTexts.set(
      buildPathOf(folder, name ?? posix.basename(path)),
      serializeCanonical([rewrittenValue]),
    );
  }

  /** Returns the kustomization with a component in place of its KSOPS generators, if it has any. */
  async #addKsopsComponent(folder: Folder, kustomization: Json): Promise<Json> {
    const generators = this.#ksopsGenerators.get(buildPathOf(folder));
    if (generators === undefined || !isJsonObject(kustomization)) return kustomization;
    this.#ksopsGenerators.delete(buildPathOf(folder));
    const name = copyFolderOf("\0ksops");
    await addKsopsComponent(
      this.#inputs,
      buildPathOf(folder, name),
      generators,
      async (entry, where) => folder.tree.getFile(folder.path, entry, where),
    );
    const components = valuesAt(kustomization, "components").filter((each) => each !== null);
    return withField(kustomization, "components", [name, ...components]);
  }

  /**
   * Adds a resource, component or plugin, and returns the entry to write into the rewritten
   * kustomization.
   */
  async #addLocal(
    referrer: Referrer,
    entry: string,
    pluginOwner: Folder | undefined,
  ): Promise<string> {
    const { folder } = referrer;
    const where = referrer.locate(entry);
    if (pluginOwner !== undefined && isInline(entry)) {
      return serializeInlinePlugins(await this.#addPlugins(pluginOwner, where, entry));
    }
    const found = await folder.tree.get(folder.path, entry, where);
    const { path, file } = found;
    const { localEntry, buildPath } = this.#addResolvedPath(folder, entry, found);
    if (file === undefined) await this.#addFolder({ ...folder, path }, where, pluginOwner);
    else if (pluginOwner !== undefined) await this.#addPluginFile(pluginOwner, file, buildPath);
    return localEntry;
  }

  async #addPluginFile(owner: Folder, file: TreeFile, buildPath: string): Promise<void> {
    const bytes = await file.read();
    rejectLfsPointer(file.path, bytes);
    const plugins = await this.#addPlugins(owner, file.path, decodeText(bytes).text);
    // Decryption changes a plugin's fields after we have checked them.
    if (bytes.includes("ENC[AES256_GCM,")) this.#uncheckedPluginPath = file.path;
    else this.#rewrittenTexts.set(buildPath, serializeCanonical(plugins));
  }

  /**
   * Adds a remote file or base, and returns the path of its local copy, relative to the
   * kustomization.
   */
  async #addRemote(
    referrer: Referrer,
    entry: string,
    pluginOwner: Folder | undefined,
  ): Promise<string> {
    this.#hasRemotes = true;
    const where = referrer.locate(entry);
    const base = parseRemoteBase(entry);
    if (base === undefined) {
      const file = await this.#remotes.file(entry, where);
      const name = `remote-${sha256Hex(entry).slice(0, 16)}.yaml`;
      const buildPath = buildPathOf(referrer.folder, name);
      this.#inputs.add(buildPath, file);
      if (pluginOwner !== undefined) await this.#addPluginFile(pluginOwner, file, buildPath);
      return name;
    }
    const { tree, commit } = await this.#remotes.base(base, where);
    const { path } = await tree.get(".", base.folder, where);
    const folder = { tree, mount: `remote/${commit}`, path };
    await this.#addFolder(folder, where, pluginOwner).catch((error: unknown) => {
      // The error's path is one of the base, and may exist in the stack's own repository too.
      const isInBase = error instanceof RenderError && error.problem.where !== where;
      if (!isInBase || error instanceof UnpinnedError) throw error;
      const what = `in the base at ${shortCommit(commit)}: ${error.message}`;
      throw new RenderError({ ...error.problem, where, what }, error);
    });
    return posix.relative(buildPathOf(referrer.folder), buildPathOf(folder));
  }

  /**
   * Adds the files that plugin configurations read, and returns the configurations with rewritten
   * paths.
   */
  async #addPlugins(folder: Folder, path: string, text: string): Promise<readonly Json[]> {
    const referrer = { folder, locate: (entry: string) => locateText(path, text, entry) };
    return this.#addPluginList(referrer, await offload(text.length, readCanonical, path, text));
  }

  async #addPluginList(referrer: Referrer, plugins: readonly Json[]): Promise<readonly Json[]> {
    const rewrittenPlugins: Json[] = [];
    for (const plugin of plugins) {
      if (isKsops(plugin)) {
        const owner = buildPathOf(referrer.folder);
        const generator = { config: plugin, where: referrer.locate("") };
        this.#ksopsGenerators.set(owner, [...(this.#ksopsGenerators.get(owner) ?? []), generator]);
        continue;
      }
      let rewrittenValue = await this.#addFiles(referrer, plugin, PLUGIN_FILE_FIELDS);
      if (stringsAt(plugin, "kind").includes("HelmChartInflationGenerator")) {
        await this.#addChart(referrer, plugin, plugin);
        rewrittenValue = await this.#addChartFiles(referrer, rewrittenValue, ["", ""]);
      }
      const items = await this.#addPluginList(referrer, valuesAt(plugin, "items"));
      rewrittenPlugins.push(
        valuesAt(plugin, "items").length > 0 && isJsonObject(rewrittenValue)
          ? withField(rewrittenValue, "items", items)
          : rewrittenValue,
      );
    }
    return rewrittenPlugins;
  }

  async #addChart(referrer: Referrer, chart: Json, globals: Json): Promise<void> {
    this.#hasCharts = true;
    const { folder } = referrer;
    const name = singleString(referrer, chart, "name");
    const version = singleString(referrer, chart, "version");
    const repository = singleString(referrer, chart, "repo");
    const where = referrer.locate(`name: ${name}`);
    // kustomize passes these to helm as arguments, where a leading dash would start an option.
    const invalidName = [...name.split("/"), ...stringsAt(chart, "releaseName")].find(
      (each) => !CHART_NAME.test(each),
    );
    if (invalidName !== undefined) {
      const what = `invalid chart or Helm release name ${JSON.stringify(invalidName)}`;
      throw new RenderError({ where, what, expected: "a name that starts with a letter or digit" });
    }
    // Helm would load plugins from `configHome`, which would let a commit run code.
    rejectField(referrer, globals, "configHome");
    const chartHome = singleString(referrer, globals, "chartHome") || "charts";
    const pathInChartHome = posix.join(
      repository === "" || version === "" ? "" : `${name}-${version}`,
      name,
    );
    const path = posix.join(chartHome, pathInChartHome);
    const buildPath = buildPathOf(folder, posix.join(localChartHome(chartHome), pathInChartHome));
    if ((await folder.tree.find(folder.path, path, where)) === undefined && repository !== "") {
      const { file } = await this.#remotes.chart({ repository, name, version }, where);
      this.#inputs.add(buildPath, file, "unpack");
      return;
    }
    const found = await folder.tree.get(folder.path, path, where);
    await folder.tree.getFile(found.path, "Chart.yaml", where);
    // Without `valuesFile`, kustomize itself reads the chart's values.yaml, which must then be
    // inside the kustomization's folder. A chart in an outside `chartHome` is always copied.
    const needsCopy =
      localChartHome(chartHome) !== chartHome ||
      (!isWithin(found.path, folder.path) && singleString(referrer, chart, "valuesFile") === "");
    if (!needsCopy) this.#addResolvedPath(folder, path, found);
    await addChart(
      { tree: folder.tree, inputs: this.#inputs, remotes: this.#remotes },
      {
        folder: found.path,
        buildPath: needsCopy ? buildPath : posix.join(folder.mount, found.path),
      },
    );
  }

  /**
   * Adds the values files of charts, and rewrites their paths and `chartHome`. The prefixes locate
   * these fields: under `helmCharts` and `helmGlobals` in a kustomization, and at the top level in
   * a plugin configuration.
   */
  async #addChartFiles(
    referrer: Referrer,
    value: Json,
    [chartPrefix, globalsPrefix]: readonly [string, string],
  ): Promise<Json> {
    const files = [`${chartPrefix}valuesFile`, `${chartPrefix}additionalValuesFiles`];
    const rewrittenValue = await this.#addFiles(referrer, value, { files, keyedFiles: [] });
    return replaceStrings(rewrittenValue, [`${globalsPrefix}chartHome`], async (home) =>
      localChartHome(home),
    );
  }

  async #addFiles(referrer: Referrer, value: Json, fields: FileFields): Promise<Json> {
    const rewrittenValue = await replaceStrings(value, fields.keyedFiles, async (entry) => {
      const pathStart = entry.indexOf("=") + 1;
      return entry.slice(0, pathStart) + (await this.#addFile(referrer, entry.slice(pathStart)));
    });
    return replaceStrings(rewrittenValue, fields.files, async (entry) =>
      this.#addFile(referrer, entry),
    );
  }

  /**
   * Adds a file if it exists, and returns the entry to write into the rewritten kustomization. A
   * missing file is left for kustomize to report, because a downloaded chart may provide it.
   */
  async #addFile({ folder, locate }: Referrer, entry: string): Promise<string> {
    if (isInline(entry)) return entry;
    const where = locate(entry);
    if (isRemote(entry)) {
      this.#hasRemotes = true;
      const file = await this.#remotes.file(entry, where);
      const name = posix.basename(entry).replace(/^\.+$/, "file");
      const localEntry = posix.join(copyFolderOf(entry), name);
      this.#inputs.add(buildPathOf(folder, localEntry), file);
      return localEntry;
    }
    const found = await folder.tree.find(folder.path, entry, where);
    return found === undefined ? entry : this.#addResolvedPath(folder, entry, found).localEntry;
  }

  /**
   * Adds a file as a copy, or in place with the symlinks that lead to it. For a folder, adds only
   * the symlinks. `localEntry` is the entry for the rewritten kustomization.
   */
  #addResolvedPath(
    folder: Folder,
    entry: string,
    { path, file, links }: ResolvedTreePath,
  ): { readonly localEntry: string; readonly buildPath: string } {
    const { mount } = folder;
    // A kustomization file that is used as data, as by a generator, is copied too, because the file
    // at its own path is replaced by the rewritten version.
    const isInPlace =
      isWithin(path, folder.path) && !KUSTOMIZATION_NAMES.includes(posix.basename(path));
    if (file !== undefined && !isInPlace) {
      // The copy keeps the file name, because a generator uses that name as the data key.
      const localEntry = posix.join(copyFolderOf(entry), posix.basename(entry));
      const buildPath = buildPathOf(folder, localEntry);
      this.#inputs.add(buildPath, file, "decrypt");
      this.#copiedSourcePaths.add(posix.join(mount, path));
      return { localEntry, buildPath };
    }
    for (const [link, target] of links) {
      this.#inputs.addLink(posix.join(mount, link), posix.join(mount, target));
    }
    const buildPath = posix.join(mount, path);
    if (file !== undefined) this.#inputs.add(buildPath, file, "decrypt");
    return { localEntry: entry, buildPath };
  }
}

async function readKustomization(folder: Folder, where: string): Promise<Kustomization> {
  const names = folder.tree
    .namesIn(folder.path)
    .filter((name) => KUSTOMIZATION_NAMES.includes(name));
  const [name] = names;
  if (name === undefined || names.length > 1) {
    const what = `${folder.path} has ${names.length} kustomization files`;
    throw new RenderError({ where, what, expected: "a folder with one kustomization.yaml" });
  }
  const file = await folder.tree.getFile(folder.path, name, where);
  const bytes = await file.read();
  rejectLfsPointer(file.path, bytes);
  const { text } = decodeText(bytes);
  const [value = {}] = await offload(text.length, readCanonical, file.path, text);
  return { path: file.path, text, value };
}

function visitKey(folder: Folder, pluginOwner: Folder | undefined): string {
  return `${buildPathOf(folder)}\0${pluginOwner === undefined ? "" : buildPathOf(pluginOwner)}`;
}

/** The folder beside a kustomization that holds the copy of an entry. */
function copyFolderOf(entry: string): string {
  return `copy-${sha256Hex(entry).slice(0, 16)}`;
}

/** Replaces a `chartHome` outside the kustomization's folder with the folder of its copy. */
function localChartHome(chartHome: string): string {
  return /^\.\.(?:\/|$)/.test(posix.normalize(chartHome)) ? copyFolderOf(chartHome) : chartHome;
}

function buildPathOf({ mount, path }: Folder, name = "."): string {
  return posix.join(mount, path, name);
}

function singleValue(referrer: Referrer, object: Json, field: string): Json | undefined {
  const [value, ...others] = valuesAt(object, field);
  if (others.length === 0) return value;
  throw new RenderError({
    where: referrer.locate(field),
    what: `${field} has several values`,
    expected: "one",
  });
}

function singleString(referrer: Referrer, object: Json, field: string): string {
  const value = singleValue(referrer, object, field);
  return typeof value === "string" ? withoutUnquotedMark(value) : "";
}

function rejectField(referrer: Referrer, object: Json, field: string): void {
  if (valuesAt(object, field).length === 0) return;
  const expected = `helmCharts, without ${field}`;
  throw new RenderError({
    where: referrer.locate(field),
    what: `${field} is not supported`,
    expected,
  });
}
