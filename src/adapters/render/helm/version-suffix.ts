import { posix } from "node:path";
import { isScalar } from "yaml";
import { RenderError } from "../../../core/manifests/render/error.ts";
import { PUBLISHED_CHART_FOLDER } from "../../../core/manifests/render/published-chart.ts";
import type { HelmSettings } from "../../../core/manifests/render/settings.ts";
import { SHORT_LEXEMES_MAX } from "../../../core/manifests/yaml/document.ts";
import { parseSyntaxTrees } from "../../../core/manifests/yaml/syntax-trees.ts";
import { type Release, type RenderContext } from "../../../ports/renderer.ts";
import { unpackChart } from "../build/archive.ts";
import type { BuildInputs } from "../build/inputs.ts";
import type { CommitFileSystem, TreeFile } from "../build/tree.ts";

const SUFFIX_LENGTH = 12;
/** Captures major, minor, patch, prerelease and the first part of the build metadata. */
const VERSION = /^v?(\d+)(?:\.(\d+))?(?:\.(\d+))?(-[^+]+)?(?:\+(\w+)?.*)?$/s;

/**
 * Applies `helm.versionSuffix` to a chart in the stack's own source. Such a chart has no digest, so
 * the suffix is always the commit.
 */
export async function addVersionSuffix(
  { tree, inputs }: { readonly tree: CommitFileSystem; readonly inputs: BuildInputs },
  buildPath: string,
  folder: string,
  { helm, commit = "" }: Pick<RenderContext, "helm" | "commit">,
): Promise<void> {
  if (helm.versionSuffix === undefined) return;
  const file = await tree.getFile(folder, "Chart.yaml", "helm.versionSuffix");
  inputs.add(posix.join(buildPath, "Chart.yaml"), withVersionSuffix(file, commit));
}

/**
 * Sets a Chart.yaml's version to `1.2.3+<start of hash>`, without a leading `v`.
 * This must match Flux exactly. Many charts put their version into pod labels, so a different
 * version would restart the pods.
 *
 * Source: `mutateChartWithSourceRevision` in helm-controller, and `builder_local.go` in
 * source-controller.
 */
export function withVersionSuffix(file: TreeFile, hash: string): TreeFile {
  const suffix = hash.replace(/^sha256:/, "").slice(0, SUFFIX_LENGTH);
  return { ...withBuildMetadata(file, () => suffix), id: `${file.id}+${suffix}` };
}

/**
 * Applies `helm.versionCounter`: puts the counter into the build metadata of the chart's version
 * (`1.2.3+4`), after any `helm.versionSuffix`. Any other metadata is replaced.
 *
 * Source: `VersionMetadata` in helmchart_controller.go of github.com/fluxcd/source-controller.
 */
export function addVersionCounter(
  { inputs, buildPath }: { readonly inputs: BuildInputs; readonly buildPath: string },
  { counter = 1 }: Release,
  { versionCounter, versionSuffix }: HelmSettings,
): void {
  if (versionCounter !== true) return;
  const path = posix.join(buildPath, "Chart.yaml");
  const archive = inputs.fileAt(buildPath);
  const file = inputs.fileAt(path) ?? (archive && chartFileOf(archive));
  if (file === undefined) return;
  inputs.replace(
    path,
    withBuildMetadata(file, (hash) => (versionSuffix ? `${hash}.${counter}` : String(counter))),
  );
}

/** The Chart.yaml inside a chart archive. */
export function chartFileOf(archive: TreeFile): TreeFile {
  return {
    path: posix.join(PUBLISHED_CHART_FOLDER, "Chart.yaml"),
    id: archive.id,
    read: async () =>
      (await unpackChart(await archive.read(), archive.path)).get("Chart.yaml") ?? Buffer.alloc(0),
  };
}

/**
 * Replaces the build metadata (the part after `+`) of the version in a Chart.yaml.
 *
 * @param metadataOf Receives the first part of the current metadata, and returns the new metadata.
 */
function withBuildMetadata(
  file: TreeFile,
  metadataOf: (firstMetadataPart: string) => string,
): TreeFile {
  async function read(): Promise<Buffer> {
    const [document, ...others] = parseSyntaxTrees(
      String(await file.read()),
      {},
      SHORT_LEXEMES_MAX,
    );
    const isValid = document?.errors.length === 0 && others.length === 0;
    const node = isValid ? document.get("version", true) : undefined;
    const [, major, minor = 0, patch = 0, prerelease = "", firstMetadataPart = ""] =
      (isScalar(node) ? VERSION.exec(String(node.value)) : undefined) ?? [];
    if (document === undefined || major === undefined) {
      const what = "helm.versionSuffix cannot be added to the chart's version";
      throw new RenderError({ where: file.path, what, expected: "a version such as 1.2.3" });
    }
    document.set(
      "version",
      `${major}.${minor}.${patch}${prerelease}+${metadataOf(firstMetadataPart)}`,
    );
    return Buffer.from(String(document));
  }
  return { path: file.path, id: file.id, read };
}
