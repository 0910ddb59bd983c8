import { posix } from "node:path";
import {
  type Capabilities,
  seesSameApis,
  selectAskedApis,
} from "../../../core/manifests/render/api-use.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import { apiUseOf, type RenderedFile } from "../../../core/manifests/render/rendered-file.ts";
import type { Release } from "../../../ports/renderer.ts";
import { unpackDependencyArchives } from "../build/archive.ts";
import {
  type Adaptation,
  type Builder,
  type ClusterConnection,
  RemoteSchemaError,
} from "../build/builder.ts";
import type { BuildInputs, Files } from "../build/inputs.ts";
import { LimitError } from "../process/program.ts";
import type { Downloads } from "../remote/downloads.ts";
import { HelmApiServer } from "./api-server.ts";
import { combineRenders, REVISION_TEMPLATE } from "./combined-render.ts";
import { findDefinedApis, selectCrdFiles } from "./crds.ts";
import { CRDS_FLAG, findCrdPart, splitByTemplate } from "./output.ts";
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
  /** Whether `lookup` finds nothing even with a cluster, as in Argo CD. */
  readonly lacksLookup: boolean;
  /** Turns Helm's name of a template into a path of the repository. */
  readonly pathOf: (template: string) => string;
  /** Finds the `file:line` that an error message of Helm refers to. */
  readonly locate: (message: string) => string | undefined;
}

export interface TemplateTools {
  readonly builder: Builder;
  readonly downloads: Downloads;
}

/** Runs `helm template` for one revision of a chart. */
export class TemplateRun {
  readonly #chart: ChartBuild;
  readonly #release: Release;
  readonly #tools: TemplateTools;
  /** The `CLUSTER_WORDS` in the chart or a dependency. Known once its files are loaded. */
  #clusterWords: readonly string[] = [];
  /** The APIs that the chart's `crds/` are taken to define. `undefined` until its files are loaded. */
  #ownApis: readonly string[] | undefined;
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
   * which only Helm's output shows. So Helm runs again if the chart asks for an API of a disabled one.
   */
  async render(): Promise<readonly RenderedFile[]> {
    let output = await this.#runWithSchemaRetry().catch(async (error: unknown) => {
      if (!isChartError(error)) throw error;
      if (this.#addedApis.length === 0) throw this.#withClusterAdvice(error);
      this.#ownApis = [];
      return this.#runWithSchemaRetry().catch((secondError: unknown) => {
        throw isChartError(secondError) ? this.#withClusterAdvice(error) : secondError;
      });
    });
    if (!this.#mayReadCluster) return output;
    const assumedApis = this.#addedApis;
    const crds = output.filter(({ isChartCrd }) => isChartCrd === true);
    const ownApis = await findDefinedApis(crds.map(({ text }) => Buffer.from(text)));
    this.#ownApis = ownApis;
    if (!seesSameApis(apiUseOf(output), assumedApis, this.#addedApis)) {
      output = await this.#runWithSchemaRetry();
    }
    const own = selectAskedApis(ownApis, apiUseOf(output));
    const apiUse = { ...apiUseOf(output), own };
    return own.length === 0 ? output : output.map((file) => ({ ...file, apiUse }));
  }

  get #mayReadCluster(): boolean {
    return this.#clusterWords.length > 0;
  }

  /** The chart's own APIs that the cluster does not serve yet. */
  get #addedApis(): readonly string[] {
    const servedApis = new Set(this.#chart.capabilities.apiVersions);
    return (this.#ownApis ?? []).filter((each) => !servedApis.has(each));
  }

  async #runWithSchemaRetry(): Promise<readonly RenderedFile[]> {
    return this.#runHelm().catch(async (error: unknown) => {
      if (!(error instanceof RemoteSchemaError) || this.#hasRemoteSchemas) throw error;
      this.#hasRemoteSchemas = true;
      return this.#runHelm();
    });
  }

  async #runHelm(): Promise<readonly RenderedFile[]> {
    const { where, inputs, buildPath, pathOf, locate } = this.#chart;
    const { builder, downloads } = this.#tools;
    const { revision } = this.#release;
    const { kubeVersion, apiVersions } = this.#chart.capabilities;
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
      combine: async (files) => combineRenders(files, buildPath),
      locate,
      editFiles: async (files) =>
        this.#hasRemoteSchemas ? embedRemoteSchemas(files, { downloads, where }) : files,
      adapt: async (files) => this.#adapt(files),
      connect: async (files, hidesSecrets) => this.#connect(files, hidesSecrets),
    });
    // Third-party charts often render duplicate keys, mostly in labels, and Helm accepts them.
    return splitByTemplate({ ...output, allowsRepeatedKeys: true }, pathOf).map((file) => ({
      ...file,
      isEncrypted: inputs.wasDecrypted(file.path),
    }));
  }

  async #adapt(packedFiles: Files): Promise<Adaptation> {
    const files = await unpackDependencyArchives(packedFiles);
    this.#clusterWords = CLUSTER_WORDS.filter((word) => containsText(files, word));
    // These include the files of disabled dependencies.
    const crdFiles = this.#chart.args.includes(CRDS_FLAG) ? selectCrdFiles(files) : [];
    this.#ownApis ??= this.#mayReadCluster ? await findDefinedApis(crdFiles) : [];
    const addedArgs = this.#addedApis.map((each) => `--api-versions=${each}`);
    return { addedArgs, fixedPart: findCrdPart(crdFiles) };
  }

  async #connect(
    packedFiles: Files,
    hidesSecrets: boolean,
  ): Promise<ClusterConnection | undefined> {
    const { lookups } = this.#release;
    if (lookups === undefined || !this.#mayReadCluster) return undefined;
    const files = await unpackDependencyArchives(packedFiles);
    const { kubeVersion, apiVersions } = this.#chart.capabilities;
    return HelmApiServer.start({
      args: await this.#serverArgs(),
      capabilities: { kubeVersion, apiVersions: [...apiVersions, ...this.#addedApis] },
      lookups,
      isInChart: (text) => containsText(files, text),
      hidesSecrets,
    });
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

  /** Adds advice to an error if the chart may need something of a cluster that it does not get. */
  #withClusterAdvice(error: RenderError): RenderError {
    const { isOffline, lacksLookup } = this.#chart;
    const [usesLookup, usesApis] = CLUSTER_WORDS.map((word) => this.#clusterWords.includes(word));
    const remedies = [
      usesApis && "name the APIs that the chart needs with --api-versions",
      usesLookup && !lacksLookup && "run lockstep plan if it needs lookup",
    ].filter(Boolean);
    const advice = [
      isOffline && remedies.length > 0 && `there is no cluster here: ${remedies.join(", or ")}`,
      usesLookup &&
        lacksLookup &&
        "as in Argo CD, lookup finds nothing: pass what the chart looks up as a value",
    ]
      .filter(Boolean)
      .join("; ");
    if (advice === "") return error;
    return new RenderError({ ...error.problem, what: `${error.problem.what} (${advice})` }, error);
  }
}

function containsText(files: Files, text: string): boolean {
  return [...files.values()].some((bytes) => bytes.includes(text));
}

/** Whether other capabilities may help. */
function isChartError(error: unknown): error is RenderError {
  return error instanceof RenderError && !error.isTransient && !(error instanceof LimitError);
}
