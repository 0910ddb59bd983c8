import type { SelectedFile } from "../core/manifests/files/selection.ts";
import type { TreeEntry } from "../core/manifests/files/source-tree.ts";
import type { Capabilities, RenderedFile } from "../core/manifests/render/rendered-file.ts";
import type { HelmSettings } from "../core/manifests/render/settings.ts";
import type { SourcePort } from "./source-port.ts";

/** Turns files of a commit into manifests. Methods throw `RenderError`, or `SourceError` for an outage. */
export interface Renderer {
  /**
   * File names that mark a folder for this renderer, such as `Chart.yaml`. Empty for the renderer
   * of plain files.
   */
  readonly markers: readonly string[];
  /** Finds the inputs. It runs for every commit, so it must be cheap. */
  prepare(file: SelectedFile, context: RenderContext): Promise<RenderJob>;
}

export interface RenderContext {
  readonly source: Pick<SourcePort, "readBytes">;
  /** The commit's whole tree. */
  readonly entries: () => Promise<readonly TreeEntry[]>;
  readonly namespace: string;
  readonly helm: HelmSettings;
  /** The cluster's version and APIs. `undefined` without a cluster. */
  readonly capabilities: () => Promise<Capabilities | undefined>;
}

export interface RenderJob {
  /** Identifies all inputs. A job whose key is cached does not run. */
  readonly key: string;
  /** The paths that the job reads. A chart among them is part of this job and is not rendered on its own. */
  readonly reads?: ReadonlySet<string>;
  run(): Promise<readonly RenderedFile[]>;
}
