import { posix } from "node:path";
import { decodeText } from "../../../core/manifests/files/text-encoding.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import type { Json } from "../../../core/model/object/json.ts";
import { sha256Hex } from "../../digest/digests.ts";
import { locateText, readMappings } from "../build/document.ts";
import type { BuildInputs } from "../build/inputs.ts";
import { rejectLfsPointer } from "../build/lfs.ts";
import type { ResolvedPath, Tree, TreeFile } from "../build/tree.ts";
import { addChart, CHART_NAME } from "../helm/chart.ts";
import type { Downloads } from "../remote/downloads.ts";
import type { Repositories } from "../remote/repositories.ts";
import {
  isInline,
  isRemote,
  kustomizationFiles,
  parseRemoteBase,
  pluginFiles,
  replaceEntries,
  stringsAt,
  valuesAt,
} from "./references.ts";

export const KUSTOMIZATION_NAMES = ["kustomization.yaml", "kustomization.yml", "Kustomization"];

const FOLDERS_MAX = 2_000;
const RESOURCE_FIELDS = ["resources", "bases", "components"];
const PLUGIN_FIELDS = ["generators", "transformers", "validators"];

/** A folder of the stack's repository or of a remote base. */
interface Folder {
  readonly tree: Tree;
  /** The folder of the build that holds the tree's root. */
  readonly mount: string;
  readonly path: string;
}

/** A file that names other files, and the folder that their paths are relative to. */
interface Referrer {
  readonly folder: Folder;
  readonly locate: (entry: string) => string;
}

export interface Remotes {
  readonly downloads: Downloads;
  readonly repositories: Repositories;
}

/** Follows a kustomization to everything that it reads. Remote entries are replaced by local copies. */
export class Collector {
  readonly #inputs: BuildInputs;
  readonly #remotes: Remotes;
  readonly #visited = new Set<string>();
  #hasCharts = false;
  #hasRemotes = false;
  /**
   * The path of a file that changes plugin configurations during the build, so that their final
   * fields cannot be checked.
   */
  #pluginModifierPath: string | undefined;

  constructor(inputs: BuildInputs, remotes: Remotes) {
    this.#inputs = inputs;
    this.#remotes = remotes;
  }

  async collect(
    root: Folder,
    where: string,
  ): Promise<{ readonly hasCharts: boolean; readonly hasRemotes: boolean }> {
    await this.#addFolder(root, where, undefined);
    if (this.#hasCharts && this.#pluginModifierPath !== undefined) {
      const what = "a folder of plugin configurations cannot modify them in a build that uses Helm";
      throw new RenderError({ where: this.#pluginModifierPath, what, expected: "only resources" });
    }
    return { hasCharts: this.#hasCharts, hasRemotes: this.#hasRemotes };
  }

  /**
   * @param pluginOwner The folder whose generators, transformers or validators this folder
   * configures, if any.
   */
  async #addFolder(folder: Folder, where: string, pluginOwner: Folder | undefined): Promise<void> {
    const key = `${buildPathOf(folder)}\0${pluginOwner === undefined ? "" : buildPathOf(pluginOwner)}`;
    if (this.#visited.has(key)) return;
    this.#visited.add(key);
    if (this.#visited.size > FOLDERS_MAX) {
      const what = `the build includes more than ${FOLDERS_MAX} folders`;
      throw new RenderError({ where, what, expected: "several smaller builds" });
    }
    const names = folder.tree
      .namesIn(folder.path)
      .filter((name) => KUSTOMIZATION_NAMES.includes(name));
    const [name] = names;
    if (name === undefined || names.length > 1) {
      const what = `${folder.path} has ${names.length} kustomization files`;
      throw new RenderError({ where, what, expected: "a folder with one kustomization.yaml" });
    }
    const file = await folder.tree.getFile(folder.path, name, where);
    const text = await this.#addKustomization(folder, file, pluginOwner);
    this.#inputs.addText(buildPathOf(folder, name), text);
  }

  /**
   * Adds what a kustomization references, and returns its text with remote entries replaced by
   * local copies.
   */
  async #addKustomization(
    folder: Folder,
    file: TreeFile,
    pluginOwner: Folder | undefined,
  ): Promise<string> {
    const bytes = await file.read();
    rejectLfsPointer(file.path, bytes);
    const { text } = decodeText(bytes);
    const [value = {}] = readMappings(file.path, text);
    const referrer = { folder, locate: (entry: string) => locateText(file.path, text, entry) };
    const hasOnlyResources = Object.keys(value).every((key) =>
      ["apiVersion", "kind", "resources"].includes(key),
    );
    if (pluginOwner !== undefined && !hasOnlyResources) this.#pluginModifierPath = file.path;
    const localCopies = new Map<string, string>();
    for (const field of [...RESOURCE_FIELDS, ...PLUGIN_FIELDS]) {
      const owner = PLUGIN_FIELDS.includes(field) ? folder : pluginOwner;
      for (const entry of stringsAt(value, field)) {
        if (isRemote(entry)) localCopies.set(entry, await this.#addRemote(referrer, entry, owner));
        else await this.#addLocal(referrer, entry, owner);
      }
    }
    await this.#addFiles(referrer, kustomizationFiles(value));
    rejectField(referrer, value, "helmChartInflationGenerator");
    for (const chart of valuesAt(value, "helmCharts")) {
      await this.#addChart(referrer, chart, singleValue(referrer, value, "helmGlobals") ?? null);
    }
    if (localCopies.size === 0) return text;
    const local = replaceEntries(text, localCopies);
    const [rewritten = null] = readMappings(file.path, local);
    if (!stringsAt(rewritten, ...RESOURCE_FIELDS, ...PLUGIN_FIELDS).some(isRemote)) return local;
    const what = "a remote entry is not written as an item of a list";
    throw new RenderError({ where: file.path, what, expected: "the URL itself, without an alias" });
  }

  async #addLocal(
    referrer: Referrer,
    entry: string,
    pluginOwner: Folder | undefined,
  ): Promise<void> {
    const { folder } = referrer;
    const where = referrer.locate(entry);
    if (pluginOwner !== undefined && isInline(entry)) {
      return this.#addPlugins(pluginOwner, where, entry);
    }
    const { path, file } = await this.#addPath(folder, entry, where);
    if (file === undefined) return this.#addFolder({ ...folder, path }, where, pluginOwner);
    if (pluginOwner === undefined) return;
    const bytes = await file.read();
    // Decryption changes a plugin's fields after we have checked them.
    if (bytes.includes("ENC[AES256_GCM,")) this.#pluginModifierPath = path;
    await this.#addPlugins(pluginOwner, path, decodeText(bytes).text);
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
      const file = this.#remotes.downloads.file(entry, where);
      const name = `remote-${sha256Hex(entry).slice(0, 16)}.yaml`;
      this.#inputs.add(buildPathOf(referrer.folder, name), file);
      if (pluginOwner !== undefined) {
        await this.#addPlugins(pluginOwner, file.path, decodeText(await file.read()).text);
      }
      return name;
    }
    const { tree, commit } = await this.#remotes.repositories.open(base, where);
    const { path } = await tree.get(".", base.folder, where);
    const folder = { tree, mount: `remote/${commit}`, path };
    await this.#addFolder(folder, where, pluginOwner);
    return posix.relative(buildPathOf(referrer.folder), buildPathOf(folder));
  }

  async #addPlugins(folder: Folder, path: string, text: string): Promise<void> {
    const referrer = { folder, locate: (entry: string) => locateText(path, text, entry) };
    for (const plugin of readMappings(path, text).flatMap(flattenListItems)) {
      await this.#addFiles(referrer, pluginFiles(plugin));
      if (stringsAt(plugin, "kind").includes("HelmChartInflationGenerator")) {
        await this.#addChart(referrer, plugin, plugin);
      }
    }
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
      const what = `invalid chart or release name ${JSON.stringify(invalidName)}`;
      throw new RenderError({ where, what, expected: "a name that starts with a letter or digit" });
    }
    // Helm would load plugins from `configHome`.
    rejectField(referrer, globals, "configHome");
    const chartHome = singleString(referrer, globals, "chartHome") || "charts";
    const path = posix.join(
      chartHome,
      repository === "" || version === "" ? "" : `${name}-${version}`,
      name,
    );
    const { downloads } = this.#remotes;
    if ((await folder.tree.find(folder.path, path, where)) === undefined && repository !== "") {
      this.#inputs.add(
        buildPathOf(folder, path),
        downloads.chart({ repository, name, version }, where),
        "unpack",
      );
    } else {
      const local = (await this.#addPath(folder, path, where)).path;
      await folder.tree.getFile(local, "Chart.yaml", where);
      const location = { folder: local, buildPath: posix.join(folder.mount, local) };
      await addChart({ tree: folder.tree, inputs: this.#inputs, downloads }, location);
    }
    await this.#addFiles(referrer, stringsAt(chart, "valuesFile", "additionalValuesFiles"));
  }

  /**
   * Adds the files that exist. A missing file may be part of a downloaded chart, and otherwise
   * kustomize reports it.
   */
  async #addFiles({ folder, locate }: Referrer, entries: readonly string[]): Promise<void> {
    for (const entry of entries) {
      const where = locate(entry);
      if (isRemote(entry)) {
        const what = "patches, values and generator inputs cannot be downloaded";
        throw new RenderError({ where, what, expected: "a file in the repository" });
      }
      const found = await folder.tree.find(folder.path, entry, where);
      if (found !== undefined) this.#add(folder, found);
    }
  }

  async #addPath(folder: Folder, entry: string, where: string): Promise<ResolvedPath> {
    const found = await folder.tree.get(folder.path, entry, where);
    this.#add(folder, found);
    return found;
  }

  #add({ mount }: Folder, { path, file, links }: ResolvedPath): void {
    for (const [link, target] of links) {
      this.#inputs.addLink(posix.join(mount, link), posix.join(mount, target));
    }
    if (file !== undefined) this.#inputs.add(posix.join(mount, path), file, "decrypt");
  }
}

function buildPathOf({ mount, path }: Folder, name = "."): string {
  return posix.join(mount, path, name);
}

function flattenListItems(object: Json): readonly Json[] {
  return [object, ...valuesAt(object, "items").flatMap(flattenListItems)];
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
  return typeof value === "string" ? value : "";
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
