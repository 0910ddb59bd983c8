import { z } from "zod";
import { CONVENTIONS } from "../../catalogue/delivery/tool-names.ts";
import { DIGEST, OCI_TAG } from "../../manifests/render/published-chart.ts";
import { type Checked, invalid } from "../../model/values/checked.ts";
import { DEFAULTS } from "../values/defaults.ts";
import {
  checkBranch,
  checkCommit,
  checkSemverRange,
  checkSourceUrl,
  checkTag,
} from "../values/git.ts";
import { checkHostAndPort } from "../values/network.ts";
import { STRING_CHECKS } from "../values/text.ts";
import { directoryConfig } from "./argocd.ts";
import { optionalFlag, optionalString, plainString, section, text, wholeNumber } from "./fields.ts";
import { secretRefKeys } from "./secret-refs.ts";
import { verificationConfig } from "./verification.ts";

/** `stacks[].source.artifact`. */
const artifactConfig = section({
  url: text(checkArtifactUrl).describe("`oci://` URL of an artifact to sync instead."),
  tag: text(checkArtifactTag)
    .optional()
    .describe("Tag of the artifact. Without `tag`, `semver` and `digest`, `latest`."),
  semver: text(checkSemverRange).optional().describe("Sync the highest tag in this range."),
  digest: text(checkDigest).optional().describe("Digest of the artifact's manifest."),
  mediaType: optionalString.describe("Type of the layer to read. If unset, the first layer."),
  insecure: optionalFlag.describe("Set to `true` for a registry on plain HTTP."),
  ...secretRefKeys,
  verify: verificationConfig.optional(),
}).refine(({ tag, semver, digest }) => [tag, semver, digest].filter(Boolean).length <= 1, {
  message: "has more than one of tag, semver and digest",
  params: { expected: "only one of them" },
});

const credentials = section({
  host: text(STRING_CHECKS.externalHost).describe("Allowed host that these credentials are for."),
  username: optionalString.describe("User name for `host`."),
  tokenFile: optionalString.describe("File with the password or token."),
  tokenEnv: optionalString.describe("Environment variable with the password or token."),
  helper: text(checkHelperName)
    .optional()
    .describe("Docker credential helper to ask instead, such as `ecr-login`, `gcr` or `acr-env`."),
  caFile: optionalString.describe("PEM file of the host's private CA."),
})
  .refine(({ tokenFile, tokenEnv }) => tokenFile === undefined || tokenEnv === undefined, {
    message: "has both tokenFile and tokenEnv",
    params: { expected: "only one of them" },
  })
  .refine(
    ({ helper, username, tokenFile, tokenEnv }) =>
      helper === undefined || (username ?? tokenFile ?? tokenEnv) === undefined,
    { message: "has both a helper and a user or token", params: { expected: "only one of them" } },
  );

/** `stacks[].source`. */
export const sourceConfig = section({
  url: text(checkSourceUrl).describe(
    "HTTPS or SSH URL, or a local repository, bare or not. Plain HTTP works only on loopback.",
  ),
  branch: text(checkBranch).default(DEFAULTS.sourceBranch).describe("Branch to sync."),
  tag: text(checkTag).optional().describe("Tag to sync instead of a branch."),
  semver: text(checkSemverRange).optional().describe("Sync the highest tag in this semver range."),
  commit: text(checkCommit).optional().describe("Full id of a commit to sync."),
  revision: text(checkRevision)
    .optional()
    .describe("`HEAD`, a branch, a tag, a full or short commit id, or a range, as in Argo CD."),
  artifact: artifactConfig.optional(),
  ...secretRefKeys,
  ignore: z
    .string()
    .optional()
    .describe(
      "More rules in the format of `.sourceignore`, applied after its own. Implies `conventions: flux`.",
    ),
  path: text(STRING_CHECKS.folder)
    .default(DEFAULTS.sourcePath)
    .describe("Folder or single file in the repository."),
  conventions: z
    .enum(CONVENTIONS)
    .optional()
    .describe("`flux` or `argocd`: skip the files that this tool skips."),
  directory: directoryConfig.optional(),
  submodules: z
    .boolean()
    .optional()
    .describe(
      "Read Git submodules at their pinned commits. If unset, only with `conventions: argocd`.",
    ),
  username: optionalString.describe("User name for HTTPS. If unset, `x-access-token`."),
  tokenFile: optionalString.describe("File with the token for HTTPS."),
  tokenEnv: optionalString.describe("Environment variable with the token for HTTPS."),
  caFile: optionalString.describe("PEM file of a private CA."),
  mirror: optionalFlag.describe("Set to `true` for a mirror that may lag."),
  githubApp: section({
    appId: wholeNumber({ min: 1, max: 2 ** 31 - 1 }).describe(
      "ID of a GitHub App to use instead of a token.",
    ),
    privateKeyFile: plainString.describe("PEM file with the app's private key."),
  }).optional(),
  sshKeyFile: optionalString.describe("Private key for SSH. If unset, the user's own SSH setup."),
  knownHostsFile: optionalString.describe("Trusted SSH host keys. If unset, `~/.ssh/known_hosts`."),
  verify: section({
    keysFile: plainString.describe(
      "SSH or OpenPGP public keys, one of which must have signed the commit.",
    ),
  }).optional(),
  allowHosts: z
    .array(text(STRING_CHECKS.hostPattern))
    .default([])
    .describe(
      'Hosts of charts and remote bases: `host`, `*.domain` or `"*"`, with optional `:port`.',
    ),
  credentials: z.array(credentials).default([]),
  allowUnpinned: optionalFlag.describe(
    "Set to `true` to follow bases on a branch, unversioned files and dependency ranges.",
  ),
  trustedRootFile: optionalString.describe(
    "Sigstore's `trusted_root.json`, to verify charts and artifacts by identity.",
  ),
});

export function checkDigest(digest: string): Checked<string> {
  if (DIGEST.test(digest)) return { ok: true, value: digest };
  return invalid("is not a valid digest", "sha256: and 64 hexadecimal digits");
}

export function checkRevision(revision: string): Checked<string> {
  const name = revision.replace(/^refs\/(?:heads|tags)\//, "");
  if (name === "HEAD" || checkBranch(name).ok || checkSemverRange(revision).ok) {
    return { ok: true, value: revision };
  }
  return invalid("is not a valid revision", "HEAD, a branch, a tag, a commit or a version range");
}

function checkHelperName(name: string): Checked<string> {
  if (/^(?!docker-credential-)\w[\w.-]{0,100}$/.test(name)) return { ok: true, value: name };
  return invalid("is not a valid helper", "the end of a program's name, after docker-credential-");
}

function checkArtifactUrl(url: string): Checked<string> {
  const [, host = ""] = /^oci:\/\/([^/]+)(?:\/\w[\w.-]{0,200}){1,20}$/.exec(url) ?? [];
  if (checkHostAndPort(host).ok) return { ok: true, value: url };
  return invalid("is not a valid artifact URL", "oci://host/name, without a tag or digest");
}

function checkArtifactTag(tag: string): Checked<string> {
  if (OCI_TAG.test(tag)) return { ok: true, value: tag };
  return invalid("is not a valid tag", "letters, digits, dots, hyphens and underscores");
}
