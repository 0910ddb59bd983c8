import type { Profile } from "../../../core/catalogue/profiles/profiles.ts";
import { normalizeFolder } from "../../../core/manifests/files/source-tree.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import {
  gitUrlOf,
  PUBLISHED_CHART_FOLDER,
  splitCommit,
} from "../../../core/manifests/render/published-chart.ts";
import type { PublishedChart } from "../../../core/manifests/render/settings.ts";
import type { TagRules } from "../../../core/model/versions/tags.ts";
import type { SourcePort } from "../../../ports/source-port.ts";
import { packChart } from "../build/archive.ts";
import { BuildInputs } from "../build/inputs.ts";
import type { TreeFile } from "../build/tree.ts";
import type { RemoteInputs, RemoteTools } from "../remote/remote-inputs.ts";
import type { Repositories } from "../remote/repositories.ts";
import { addChart } from "./chart.ts";

const where = PUBLISHED_CHART_FOLDER;

/** The stack's keys must not decrypt the files of another repository. */
const NO_DECRYPTION = { decrypt: async () => undefined };

/** Resolves a chart's Git revision to `<revision>@<commit>`, unless it already names a commit. */
export async function resolveGitVersion(
  { repository, version }: PublishedChart,
  repositories: Repositories,
  tagRules: TagRules,
): Promise<string> {
  if (splitCommit(version).commit !== undefined) return version;
  const revision = { url: gitUrlOf(repository) ?? "", ref: version, tagRules };
  return `${version}@${await repositories.withMovingRef(revision, where, async (each) => each.findTip())}`;
}

/**
 * Packs a chart from a folder of another Git repository, with its dependencies. `version` must come
 * from `resolveGitVersion`.
 */
export async function packGitChart(
  { repository, name, version }: PublishedChart,
  tools: RemoteTools & { readonly remotes: RemoteInputs; readonly profile: Profile },
): Promise<TreeFile> {
  const { repositories, remotes, profile } = tools;
  const { revision: ref, commit = "" } = splitCommit(version);
  const folder = normalizeFolder(name);
  const revision = { url: gitUrlOf(repository) ?? "", ref, tagRules: profile.tags };
  async function collect(source: SourcePort): Promise<BuildInputs> {
    const tree = await repositories.openTree(revision.url, source, commit);
    await tree.enter(folder, where);
    checkFolder(tree.namesIn(folder), `${folder} in ${repository}`);
    const inputs = new BuildInputs(where);
    await addChart({ tree, inputs, remotes, profile }, { folder, buildPath: "chart" });
    return inputs;
  }
  // The commit alone does not identify a chart with unpinned dependencies.
  const collected = tools.allowsUnpinned
    ? await repositories.withMovingRef(revision, where, collect)
    : undefined;
  async function pack(source: SourcePort): Promise<Buffer> {
    const { files } = await (collected ?? (await collect(source))).load(NO_DECRYPTION);
    return packChart(
      new Map([...files].map(([path, bytes]) => [path.slice("chart/".length), bytes])),
    );
  }
  const path = `${repository}//${folder}@${commit}`;
  const id = [path, ...remotes.versions].join(" ");
  return { path, id, read: async () => repositories.withMovingRef(revision, where, pack) };
}

function checkFolder(names: readonly string[], folderLabel: string): void {
  if (!names.includes("Chart.yaml")) {
    const what = `${folderLabel} has no Chart.yaml`;
    throw new RenderError({ where, what, expected: "the folder of a chart" });
  }
  const argoOverrideFile = names.find((each) => each.startsWith(".argocd-source"));
  if (argoOverrideFile === undefined) return;
  const what = `${folderLabel} has ${argoOverrideFile}, which is not read from another repository`;
  throw new RenderError({ where, what, expected: "the chart and its values in one repository" });
}
