import type { ToolName } from "../core/catalogue/delivery/tool-names.ts";
import type { SelectedFile } from "../core/manifests/files/selection.ts";
import type { TreeEntry } from "../core/manifests/files/source-tree.ts";
import type { Capabilities } from "../core/manifests/render/api-use.ts";
import type { LookupRequest } from "../core/manifests/render/lookup.ts";
import type { RenderedFile } from "../core/manifests/render/rendered-file.ts";
import type { HelmSettings, PublishedChart } from "../core/manifests/render/settings.ts";
import type { ResolvedInput, UnpinnedInput } from "../core/manifests/render/unpinned.ts";
import type { JsonObject } from "../core/model/object/json.ts";
import type { SourcePort } from "./source-port.ts";

/** Turns files of a commit into manifests. Methods throw `RenderError`, or `SourceError` for an outage. */
export interface Renderer {
  /**
   * File names that mark a folder for this renderer, such as `Chart.yaml`. Empty for the renderer
   * of plain files.
   */
  readonly markers: readonly string[];
  /**
   * Finds the files that a render needs, and returns a job without running it. This runs for every
   * commit, so it must be cheap.
   */
  prepare(
    file: SelectedFile & { readonly entry: RenderEntry },
    context: RenderContext,
  ): Promise<RenderJob>;
  /**
   * Identifies the programs and decryption keys that a render would use, without running a program.
   * `undefined` if they cannot be read.
   */
  readonly identifyTools?: () => Promise<string | undefined>;
  /** Set if the stack reads submodules. Gives each one in a commit's whole tree its `list`. */
  readonly attachSubmodules?:
    | ((entries: readonly TreeEntry[], source: RenderContext["source"]) => readonly RenderEntry[])
    | undefined;
  /** Asks a chart's repository for the newest version in its range. */
  readonly resolveVersion?: (chart: PublishedChart) => Promise<string>;
  /** Asks the server of an unpinned input what it resolves to now. */
  readonly resolveUnpinned?: (input: UnpinnedInput) => Promise<string>;
  /**
   * Checks a chart's signature against the present `helm.chart.verify`, if that is set.
   * @param knownSigner An earlier result. While it is trusted, the registry is not asked.
   * @returns an id of the key or identity that signed the chart.
   */
  readonly verifyChart?: (
    chart: PublishedChart,
    knownSigner?: string,
  ) => Promise<string | undefined>;
  /** Renders the chart in `chart/` with `values.json`, for Go templates that are not in a chart. */
  readonly renderGeneratedChart?: (
    files: ReadonlyMap<string, string>,
    /** Names the templates' location in messages. */
    where: string,
  ) => Promise<RenderedFile>;
}

/** The unlisted repositories that a tenant may read with the agent's credentials, as its running revision does. */
export interface RetainedLogins {
  /** `all` is only for a revision that has already run without a limit. */
  readonly repositories: readonly string[] | "all";
  /** Receives those that a render uses. */
  readonly used?: Set<string>;
}

/** An entry of a commit, or of one of its submodules. */
export interface RenderEntry extends TreeEntry {
  /** Set inside a submodule, whose blobs the stack's source does not have. */
  readonly read?: () => Promise<Uint8Array>;
  /**
   * For a submodule: fetches its entries, with paths from the outermost root. A `RenderError` that is
   * not transient means that the stack may not read it.
   */
  readonly list?: () => Promise<readonly RenderEntry[]>;
}

export interface RenderContext {
  readonly source: Pick<SourcePort, "readBytes">;
  /** For `helm.versionSuffix`. It may differ from the commit that is rendered. */
  readonly commit?: string;
  /** The commit's whole tree. */
  readonly entries: () => Promise<readonly RenderEntry[]>;
  readonly namespace: string;
  readonly conventions?: ToolName | undefined;
  readonly helm: HelmSettings;
  /** Called with each unpinned input that the build uses. */
  readonly onUnpinned?: ((input: ResolvedInput) => void) | undefined;
  /**
   * The secret values in the stack's settings. A render treats them as secret, like the values that it
   * decrypts.
   */
  readonly secrets?: readonly string[] | undefined;
  /** Set for a periodic check or a preview. The builds of changed stacks then go first. */
  readonly isDeferrable?: boolean | undefined;
  /** The cluster's version and APIs. `undefined` without a cluster. */
  readonly capabilities: () => Promise<Capabilities | undefined>;
  /** Without a cluster: the APIs to assume besides Helm's built-in ones. */
  readonly assumedApiVersions?: readonly string[] | undefined;
}

/** One revision of a stack's Helm release. */
export interface Release {
  /** `.Release.Revision`. Revision 1 is the install, and all others are upgrades. */
  readonly revision: number;
  /**
   * For `helm.versionCounter`: the number at the end of the chart's version (`1.2.3+4`) when
   * Lockstep took the release over.
   */
  readonly counter?: number | undefined;
  /** If absent, `lookup` finds nothing. */
  readonly lookups?: LookupPort | undefined;
}

/** Serves Helm's `lookup`. */
export interface LookupPort {
  /**
   * Identifies the set of responses that `read` gives. Renders with the same id may share a cache
   * entry.
   */
  readonly id: string;
  /**
   * A repeated request gets the same response.
   * @throws {RenderError} if the lookup is not allowed.
   * @throws {SourceError} if the cluster cannot be reached.
   */
  read(request: LookupRequest): Promise<readonly JsonObject[]>;
  /** Whether an object belongs to the release itself. */
  isOwn(object: JsonObject): boolean;
}

export interface RenderJob {
  /** Identifies all inputs but `apiVersions`. */
  readonly key: string;
  /** The APIs that the job's charts see. The output's `apiUse` says which of them matter. */
  readonly apiVersions?: readonly string[] | undefined;
  /** The job's input files. A chart or kustomization among them is not rendered on its own. */
  readonly includedPaths?: ReadonlySet<string>;
  /** The files and folders of the commit that the job depends on, including missing ones. */
  readonly accessedPaths?: ReadonlySet<string>;
  /** Set for a chart. It identifies the chart and its values, but nothing from the cluster. */
  readonly chartKey?: string;
  /** @param release For a chart. The default is an install in an empty cluster. */
  run(release?: Release): Promise<readonly RenderedFile[]>;
  /** Set for a chart. It loads the files again, and runs no template. */
  readonly readChart?: (release: Release) => Promise<ChartContent>;
}

/** A chart and the values given to it, as in Helm's record of a release. */
export interface ChartContent {
  readonly chart: JsonObject;
  readonly config: JsonObject;
}
