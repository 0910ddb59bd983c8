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
import { packChart } from "../build/archive.ts";
import { BuildInputs } from "../build/inputs.ts";
import { CommitFileSystem, type TreeFile } from "../build/tree.ts";
import type { Downloads } from "../remote/downloads.ts";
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
export function packGitChart(
  { repository, name, version }: PublishedChart,
  {
    repositories,
    downloads,
    profile,
  }: {
    readonly repositories: Repositories;
    readonly downloads: Downloads;
    readonly profile: Profile;
  },
): TreeFile {
  const { revision: ref, commit = "" } = splitCommit(version);
  const folder = normalizeFolder(name);
  async function pack(): Promise<Buffer> {
    return repositories.withMovingRef(
      { url: gitUrlOf(repository) ?? "", ref, tagRules: profile.tags },
      where,
      async (source) => {
        const tree = new CommitFileSystem(await source.readRepositoryTree(commit), source);
        checkFolder(tree.namesIn(folder), `${folder} in ${repository}`);
        const inputs = new BuildInputs(where);
        await addChart({ tree, inputs, downloads }, { folder, buildPath: "chart" });
        const { files } = await inputs.load(NO_DECRYPTION);
        return packChart(
          new Map([...files].map(([path, bytes]) => [path.slice("chart/".length), bytes])),
        );
      },
    );
  }
  const id = `${repository}//${folder}@${commit}`;
  return { path: id, id, read: pack };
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
