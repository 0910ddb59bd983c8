import { z } from "zod";
import { DIGEST, OCI_TAG, parseVersionRange } from "../../manifests/render/published-chart.ts";
import { type Checked, invalid } from "../values/checked.ts";
import { checkBranch } from "../values/git.ts";
import { checkExternalHost } from "../values/network.ts";
import { STRING_CHECKS } from "../values/text.ts";
import { section, text } from "./fields.ts";

export const secretRefConfig = section({
  name: text(checkSecretName),
  namespace: text(STRING_CHECKS.label),
});

/** The Secrets with a server's credentials and certificates. */
export const secretRefKeys = {
  secretRef: secretRefConfig.optional(),
  certSecretRef: secretRefConfig.optional(),
};

/** `stacks[].source.artifact`. */
export const artifactConfig = section({
  url: text(checkArtifactUrl),
  tag: text(checkArtifactTag).optional(),
  semver: text(checkRange).optional(),
  digest: text(checkDigest).optional(),
  mediaType: text(STRING_CHECKS.plain).optional(),
  insecure: z.boolean().optional(),
  ...secretRefKeys,
}).refine(({ tag, semver, digest }) => [tag, semver, digest].filter(Boolean).length <= 1, {
  message: "has more than one of tag, semver and digest",
  params: { expected: "only one of them" },
});

export function checkDigest(digest: string): Checked<string> {
  if (DIGEST.test(digest)) return { ok: true, value: digest };
  return invalid("is not a valid digest", "sha256: and 64 hexadecimal digits");
}

export function checkRevision(revision: string): Checked<string> {
  const name = revision.replace(/^refs\/(?:heads|tags)\//, "");
  if (name === "HEAD" || checkBranch(name).ok || checkRange(revision).ok) {
    return { ok: true, value: revision };
  }
  return invalid("is not a valid revision", "HEAD, a branch, a tag, a commit or a version range");
}

function checkRange(range: string): Checked<string> {
  if (range.trim() !== "" && parseVersionRange(range) !== undefined) {
    return { ok: true, value: range };
  }
  return invalid("is not a valid version range", 'a range such as "1.x" or ">=1.2.0 <2.0.0"');
}

function checkSecretName(name: string): Checked<string> {
  if (/^[a-z0-9](?:[a-z0-9.-]{0,251}[a-z0-9])?$/.test(name)) return { ok: true, value: name };
  return invalid("is not a valid name", "the name of a Secret");
}

function checkArtifactUrl(url: string): Checked<string> {
  const [, host = ""] = /^oci:\/\/([^/]+)(?:\/\w[\w.-]{0,200}){1,20}$/.exec(url) ?? [];
  if (checkExternalHost(host).ok) return { ok: true, value: url };
  return invalid("is not a valid artifact URL", "oci://host/name, without a tag or digest");
}

function checkArtifactTag(tag: string): Checked<string> {
  if (OCI_TAG.test(tag)) return { ok: true, value: tag };
  return invalid("is not a valid tag", "letters, digits, dots, hyphens and underscores");
}
