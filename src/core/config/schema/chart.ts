import {
  gitUrlOf,
  OCI_TAG,
  splitCommit,
  splitDigest,
} from "../../manifests/render/published-chart.ts";
import { type Checked, invalid } from "../../model/values/checked.ts";
import { parseVersionRange } from "../../model/versions/range.ts";
import { isRemoteUrl } from "../git/address.ts";
import { checkSourceUrl } from "../values/git.ts";
import { checkHostAndPort } from "../values/network.ts";
import { STRING_CHECKS } from "../values/text.ts";
import { optionalFlag, section, text } from "./fields.ts";
import { secretRefKeys } from "./secret-refs.ts";
import { checkDigest, checkRevision } from "./sources.ts";
import { verificationConfig } from "./verification.ts";

const VERSION_ERROR = {
  what: "is not a valid version or range",
  expected: 'a version such as "1.2.3", or a range such as "1.x" or ">=1.2.0 <2.0.0"',
};

/** `stacks[].helm.chart`. In the output, `digest` is merged into `version` as `tag@digest`. */
export const chartConfig = section({
  repository: text(checkRepository).describe(
    "`https://`, `oci://` or `git+` URL of a published chart's repository.",
  ),
  name: text(STRING_CHECKS.folder).describe("Name of the chart, or its folder in Git."),
  version: text(checkVersion)
    .optional()
    .describe("The chart's version, a range, a tag or a Git revision. Required without `digest`."),
  digest: text(checkDigest)
    .optional()
    .describe("Digest of the chart's manifest in a registry. It overrides `version`."),
  followTag: optionalFlag.describe(
    "Set to `true` to upgrade when a version's tag is pushed again.",
  ),
  insecure: optionalFlag.describe("Set to `true` for a registry on plain HTTP."),
  ...secretRefKeys,
  verify: verificationConfig.optional(),
})
  .refine(
    ({ repository, name }) => isGitRepository(repository) || /^\w[\w.+-]{0,200}$/.test(name),
    {
      path: ["name"],
      message: "is not a valid chart name",
      params: { expected: "the name without a repository, such as podinfo" },
    },
  )
  .refine(
    ({ repository, version = "", digest }) =>
      isVersionValidForRepository(version, digest, repository),
    {
      path: ["version"],
      message: VERSION_ERROR.what,
      params: { expected: VERSION_ERROR.expected },
    },
  )
  .refine(
    ({ repository, secretRef, certSecretRef }) =>
      !isGitRepository(repository) || (secretRef ?? certSecretRef) === undefined,
    {
      message: "has a Secret for a Git repository",
      params: { expected: "its credentials in source.credentials" },
    },
  )
  .superRefine(({ repository, digest, followTag, verify }, context) => {
    if (repository.startsWith("oci:")) return;
    const params = { expected: "an oci:// URL in repository" };
    for (const [key, value] of Object.entries({ digest, followTag, verify })) {
      if (value) {
        context.addIssue({ code: "custom", path: [key], message: "needs a registry", params });
      }
    }
  })
  .transform(({ repository, name, version = "", digest, ...connectionKeys }) => ({
    repository,
    name,
    version: digest === undefined ? version : `${splitDigest(version).tag}@${digest}`,
    ...connectionKeys,
  }));

function checkRepository(url: string): Checked<string> {
  const [, host = ""] = /^(?:https?|oci):\/\/([^/]+)(?:\/[\w./~%+@:-]{0,1000})?$/.exec(url) ?? [];
  const gitUrl = gitUrlOf(url) ?? "";
  const isGitUrl = isRemoteUrl(gitUrl) && checkSourceUrl(gitUrl).ok;
  if (isGitUrl || checkHostAndPort(host).ok) return { ok: true, value: url };
  return invalid(
    "is not a valid chart repository",
    "an https:// or oci:// URL without the chart's name, with credentials in source.credentials",
  );
}

function checkVersion(version: string): Checked<string> {
  const trimmed = version.trim();
  if (isRegistryVersion(trimmed) || isGitRevision(trimmed)) return { ok: true, value: trimmed };
  return invalid(VERSION_ERROR.what, VERSION_ERROR.expected);
}

function isVersionValidForRepository(
  version: string,
  digest: string | undefined,
  repository: string,
): boolean {
  if (isGitRepository(repository)) return isGitRevision(version);
  if (!repository.startsWith("oci:")) return isRange(version);
  return version === "" ? digest !== undefined : isRegistryVersion(version);
}

function isGitRepository(repository: string): boolean {
  return gitUrlOf(repository) !== undefined;
}

function isGitRevision(version: string): boolean {
  return checkRevision(splitCommit(version).revision).ok;
}

function isRegistryVersion(version: string): boolean {
  const { tag, digest } = splitDigest(version);
  return isRange(tag) || OCI_TAG.test(tag) || (tag === "" && digest !== undefined);
}

function isRange(version: string): boolean {
  return parseVersionRange(version) !== undefined;
}
