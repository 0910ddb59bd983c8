import type { ToolName } from "../../../core/catalogue/delivery/tool-names.ts";
import type { DirectorySettings } from "../../../core/manifests/files/argocd-directory.ts";
import type { KustomizeSettings } from "../../../core/manifests/files/overlay.ts";
import type { HelmSettings } from "../../../core/manifests/render/settings.ts";
import type { Renderer } from "../../../ports/renderer.ts";
import type { SourcePort } from "../../../ports/source-port.ts";
import type { SourceCache } from "./source-cache.ts";

/** What a render reads from a repository. */
export type RenderSource = Pick<
  SourcePort,
  "readTree" | "readRepositoryTree" | "findFile" | "readBytes" | "findDefaultBranch"
>;

/** The settings that decide which files of a commit are rendered. */
export interface SelectionOptions {
  readonly source: RenderSource;
  readonly cache: SourceCache;
  readonly renderers: readonly Renderer[];
  /** The stack's folder or its only file; `.` for the repository's root. */
  readonly path: string;
  readonly reportsPath: string;
  readonly helm: HelmSettings;
  readonly kustomize?: KustomizeSettings | undefined;
  readonly conventions?: ToolName | undefined;
  /** Argo CD's `source.directory` settings, which filter the files. */
  readonly directory?: DirectorySettings | undefined;
  readonly defaultNamespace: string;
  /** Flux's ignore rules from `source.ignore`. */
  readonly sourceIgnore?: string | undefined;
  /** The stack has `helm.chart` and no `source.path`, so only its values files are in Git. */
  readonly isChartOnly?: boolean | undefined;
}
