import { posix } from "node:path";
import { RenderError } from "../../../core/manifests/render/error.ts";
import type { Capabilities, RenderedFile } from "../../../core/manifests/render/rendered-file.ts";
import { haveSameItems } from "../../../core/model/base/memoize.ts";
import type { Release } from "../../../ports/renderer.ts";
import { unpackDependencyArchives } from "../build/archive.ts";
import { type Builder, type ClusterConnection, RemoteSchemaError } from "../build/builder.ts";
import type { BuildInputs, Files } from "../build/inputs.ts";
import { LimitError } from "../process/program.ts";
import type { Downloads } from "../remote/downloads.ts";
import { HelmApiServer } from "./api-server.ts";
import { combineRenders, REVISION_TEMPLATE } from "./combined-render.ts";
import type { CrdApis } from "./crds.ts";
import { splitByTemplate } from "./output.ts";
import { HELM } from "./program.ts";
import { embedRemoteSchemas } from "./remote-schemas.ts";

/**
 * A chart reads the cluster only if one of these words occurs in a template, or in a value that is
 * passed to `tpl`.
 */
const CLUSTER_WORDS = ["lookup", "APIVersions"];

/** The first minor version of Helm 3 that has `--dry-run=server`. */
const LOOKUP_MINOR_MIN = 13;

/** A chart with its values, ready to be rendered. */
export interface ChartBuild {
  /** The file that errors point to. */
  readonly where: string;
  readonly inputs: BuildInputs;
  /** The chart's folder in the build. */
  readonly buildPath: string;
  readonly valuesPaths: readonly string[];
  /** The arguments of `helm`, without those that describe the cluster or the revision. */
  readonly args: readonly string[];
  readonly capabilities: Capabilities;
  /** Whether `capabilities` are assumed, because there is no cluster. */
  readonly isOffline: boolean;
  /** Turns Helm's name of a template into a path of the repository. */
  readonly pathOf: (template: string) => string;
  /** Finds the `file:line` that an error message of Helm refers to. */
  readonly locate: (message: string) => string | undefined;
}

export interface TemplateTools {
  readonly builder: Builder;
  readonly crdApis: CrdApis;
  readonly downloads: Downloads;
}

/** Runs `helm template` for one revision of a chart. */
export class TemplateRun {
  readonly #chart: ChartBuild;
  readonly #release: Release;
  readonly #tools: TemplateTools;
  /**
   * The files of the chart and its dependencies. `#connect` sets this only if one of the files
   * contains a word of `CLUSTER_WORDS`.
   */
  #filesIfMayReadCluster: Files | undefined;
  /**
   * Set once Helm has failed to load a values schema by URL. Schemas are downloaded only after
   * that.
   */
  #hasRemoteSchemas = false;

  constructor(chart: ChartBuild, release: Release, tools: TemplateTools) {
    this.#chart = chart;
    this.#release = release;
    this.#tools = tools;
  }

  /**
   * Renders the chart as if the cluster already served the APIs of the chart's own `crds/`, because
   * those CRDs are applied first. A dependency's CRDs count only if the dependency is enabled,
   * which only Helm's output shows. So Helm may have to run several times.
   */
  async render(): Promise<readonly RenderedFile[]> {
    let addedApis: readonly string[] = [];
    const output = await this.#runWithSchemaRetry(addedApis).catch(async (error: unknown) => {
      if (!(error instanceof RenderError) || error.isTransient || error instanceof LimitError) {
        throw error;
      }
      addedApis = this.#findUnservedApis(this.#crdTexts());
      if (addedApis.length === 0) throw this.#withOfflineAdvice(error);
      return this.#runWithSchemaRetry(addedApis).catch((secondError: unknown) => {
        throw secondError instanceof RenderError && !(secondError instanceof LimitError)
          ? this.#withOfflineAdvice(secondError)
          : secondError;
      });
    });
    if (this.#filesIfMayReadCluster === undefined) return output;
    const renderedCrdApis = this.#findUnservedApis(
      output.filter(({ isChartCrd }) => isChartCrd === true).map(({ text }) => text),
    );
    return haveSameItems(renderedCrdApis, addedApis)
      ? output
      : this.#runWithSchemaRetry(renderedCrdApis);
  }

  async #runWithSchemaRetry(addedApis: readonly string[]): Promise<readonly RenderedFile[]> {
    return this.#runHelm(addedApis).catch(async (error: unknown) => {
      if (!(error instanceof RemoteSchemaError) || this.#hasRemoteSchemas) throw error;
      this.#hasRemoteSchemas = true;
      return this.#runHelm(addedApis);
    });
  }

  async #runHelm(addedApis: readonly string[]): Promise<readonly RenderedFile[]> {
    const { where, inputs, buildPath, pathOf, locate } = this.#chart;
    const { builder, downloads } = this.#tools;
    const { revision } = this.#release;
    const { kubeVersion } = this.#chart.capabilities;
    const apiVersions = [...this.#chart.capabilities.apiVersions, ...addedApis];
    if (revision > 1) {
      const template = `{{- $_ := set .Release "Revision" ${revision} -}}`;
      inputs.addText(posix.join(buildPath, REVISION_TEMPLATE), template);
    }
    const output = await builder.build({
      where,
      program: await builder.find(HELM, where),
      args: [
        ...this.#chart.args,
        ...(revision > 1 ? ["--is-upgrade"] : []),
        `--kube-version=${kubeVersion}`,
        ...apiVersions.map((each) => `--api-versions=${each}`),
      ],
      inputs,
      hasTemplates: true,
      combine: (files) => combineRenders(files, buildPath),
      locate,
      editFiles: async (files) =>
        this.#hasRemoteSchemas ? embedRemoteSchemas(files, { downloads, where }) : files,
      connect: async (files, hidesSecrets) =>
        this.#connect(files, { kubeVersion, apiVersions }, hidesSecrets),
    });
    // Third-party charts often render duplicate keys, mostly in labels, and Helm accepts them.
    return splitByTemplate({ ...output, allowsRepeatedKeys: true }, pathOf).map((file) => ({
      ...file,
      isEncrypted: inputs.wasDecrypted(file.path),
    }));
  }

  async #connect(
    packedFiles: Files,
    capabilities: Capabilities,
    hidesSecrets: boolean,
  ): Promise<ClusterConnection | undefined> {
    const files = this.#filesIfMayReadCluster ?? unpackDependencyArchives(packedFiles);
    function isInChart(text: string): boolean {
      return [...files.values()].some((bytes) => bytes.includes(text));
    }
    if (!CLUSTER_WORDS.some(isInChart)) return undefined;
    this.#filesIfMayReadCluster = files;
    const { lookups } = this.#release;
    if (lookups === undefined) return undefined;
    const args = await this.#serverArgs();
    return HelmApiServer.start({ args, capabilities, lookups, isInChart, hidesSecrets });
  }

  /** The flags with which `helm template` takes capabilities and lookups from the server. */
  async #serverArgs(): Promise<readonly string[]> {
    const { builder } = this.#tools;
    const { where } = this.#chart;
    const version = await builder.readVersion(await builder.find(HELM, where), where);
    const [, helm3Minor] = /^v3\.(\d+)/.exec(version) ?? [];
    if (Number(helm3Minor) < LOOKUP_MINOR_MIN) {
      const what = `the chart reads the cluster, which helm ${version} cannot do in a render`;
      const expected = `Helm 3.${LOOKUP_MINOR_MIN} or later`;
      throw new RenderError({ where, what, expected }, { isTransient: true });
    }
    // Helm 3 needs `--validate`, or it adds its built-in APIs to those of the server. Helm 4
    // rejects the flag together with `--dry-run`.
    return ["--dry-run=server", ...(helm3Minor === undefined ? [] : ["--validate"])];
  }

  /** The `crds/` files of the chart and of all its dependencies, even disabled ones. */
  #crdTexts(): readonly string[] {
    if (!this.#chart.args.includes("--include-crds")) return [];
    return [...(this.#filesIfMayReadCluster ?? [])]
      .filter(([path]) => /\/crds\/.*\.(?:ya?ml|json)$/.test(path))
      .map(([, bytes]) => String(bytes));
  }

  #findUnservedApis(crdTexts: readonly string[]): readonly string[] {
    const servedApis = new Set(this.#chart.capabilities.apiVersions);
    return this.#tools.crdApis.definedIn(crdTexts).filter((each) => !servedApis.has(each));
  }

  /** Adds advice to an error if the chart may need a cluster and there is none. */
  #withOfflineAdvice(error: RenderError): RenderError {
    if (!this.#chart.isOffline || this.#filesIfMayReadCluster === undefined) return error;
    const advice =
      "there is no cluster here: name the APIs that the chart needs with --api-versions, or run lockstep plan if it needs lookup";
    return new RenderError({ ...error.problem, what: `${error.problem.what} (${advice})` }, error);
  }
}
