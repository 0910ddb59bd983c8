import semver from "semver";
import { isJsonObject } from "../../model/object/json.ts";
import { isInRange } from "../../model/versions/range.ts";
import { parseLooseVersion } from "../../model/versions/version.ts";
import { hasManifestExtension } from "../files/selection.ts";
import { folderOf, normalizeFolder } from "../files/source-tree.ts";
import { listDocuments } from "../yaml/parser.ts";
import type { PublishedChart } from "./settings.ts";

/**
 * The folder name that messages use for a published chart, which comes from a Helm repository, a
 * registry or another Git repository. The name has no version, so an upgrade changes no object's
 * location.
 */
export const PUBLISHED_CHART_FOLDER = "helm.chart";

/** @see https://github.com/opencontainers/distribution-spec/blob/main/spec.md#pulling-manifests */
export const OCI_TAG = /^\w[\w.-]{0,127}$/;
export const DIGEST = /^sha256:[0-9a-f]{64}$/;

/** Splits a version of the form `tag@digest`. The digest identifies the chart, so the tag may be empty. */
export function splitDigest(version: string): { readonly tag: string; readonly digest?: string } {
  const [, tag = "", digest = ""] = /^([^@]*)@(.*)$/.exec(version) ?? [];
  return DIGEST.test(digest) ? { tag, digest } : { tag: version };
}

/**
 * The prefix of `helm.chart.repository` for a chart in Git. `name` is then a folder, and `version` a
 * revision.
 */
export const GIT_PREFIX = "git+";

export function gitUrlOf(repository: string): string | undefined {
  return repository.startsWith(GIT_PREFIX) ? repository.slice(GIT_PREFIX.length) : undefined;
}

/** Splits the version of a chart in Git: a revision, a commit, or `revision@commit` once resolved. */
export function splitCommit(version: string): {
  readonly revision: string;
  readonly commit: string | undefined;
} {
  const [, revision, commit] = /^(?:(.*)@)?([0-9a-f]{40})$/.exec(version) ?? [];
  return { revision: revision ?? version, commit };
}

/**
 * Whether the version must be resolved: it is a range, or a tag or branch that may move. So must any tag
 * with `verify`, because a signature is for a digest.
 */
export function hasFloatingVersion(chart: PublishedChart | undefined): boolean {
  if (chart === undefined) return false;
  if (gitUrlOf(chart.repository) !== undefined) {
    return splitCommit(chart.version).commit === undefined;
  }
  if (splitDigest(chart.version).digest !== undefined) return false;
  return chart.followTag === true || chart.verify !== undefined || !isExactVersion(chart);
}

/**
 * Whether the version names one release. A calendar version such as `2026.01.1` does so in an index.
 * In a registry it counts as a tag that may move.
 */
export function isExactVersion({
  repository,
  version,
}: Pick<PublishedChart, "repository" | "version">): boolean {
  const isCalendarVersion = /^v?\d+\.\d+\.\d+(?:[-+][\w.+-]+)?$/.test(version);
  return semver.valid(version) !== null || (isCalendarVersion && !repository.startsWith("oci:"));
}

/**
 * The applied version, if it is in the configured range or was resolved from the configured tag or
 * branch. As in Helm, pre-releases count only if the range names one.
 *
 * A digest or commit is kept only for the same repository. A version in the range is kept even if
 * the repository changes, so that switching to an outdated mirror causes no downgrade.
 */
export function findVersionToKeep(
  { repository, name, version: range, followTag }: PublishedChart,
  applied: PublishedChart | undefined,
): string | undefined {
  if (applied?.name !== name) return undefined;
  const isSameRepository = applied.repository === repository;
  if (isSameRepository && applied.version.startsWith(`${range}@`)) return applied.version;
  // A branch in Git, or a tag, is not a range, even if it is named like one.
  if (gitUrlOf(repository) !== undefined) return undefined;
  if (followTag === true && parseLooseVersion(range) !== undefined) return undefined;
  const { tag } = splitDigest(applied.version);
  if (isInRange(tag, range) !== true) return undefined;
  return isSameRepository ? applied.version : tag;
}

/** The base for a published chart's values files: `source.path`, or its folder if it is a file. */
export function valuesFolderOf(sourcePath: string): string {
  const path = normalizeFolder(sourcePath);
  return hasManifestExtension({ path }) ? folderOf(path) : path;
}

/**
 * Whether a text holds Helm values: one mapping with neither `apiVersion` nor `metadata`. SOPS
 * leaves keys readable, except in its binary format, which may hide a manifest under `data`.
 */
export function isHelmValuesText(text: string): boolean {
  if (/^(?:apiVersion|metadata):/m.test(text)) return false;
  const documents = listDocuments(text).filter(({ value, isBroken }) => isBroken || value !== null);
  const [document] = documents;
  if (documents.length !== 1 || document?.isBroken !== false) return false;
  const { value } = document;
  if (!isJsonObject(value) || "apiVersion" in value || "metadata" in value) return false;
  const isSopsBinary = "sops" in value && typeof value["data"] === "string";
  return !isSopsBinary && !["Kustomization", "List"].some((kind) => value["kind"] === kind);
}
