import { z } from "zod";
import { checkDuration } from "../../model/values/duration.ts";
import { DEFAULTS } from "../values/defaults.ts";
import {
  checkForgeApi,
  checkForgeLabel,
  checkForgeRepository,
  checkReviewer,
  FORGES,
} from "../values/forge-address.ts";
import { checkBranch, checkEmail, checkPersonName, checkTrailer } from "../values/git.ts";
import { checkManagerPattern, checkValueName } from "../values/rules.ts";
import { STRING_CHECKS } from "../values/text.ts";
import { boundedList, section, text } from "./fields.ts";

const plainString = text(STRING_CHECKS.plain);

export const forgeKeys = {
  forge: z
    .enum(FORGES)
    .optional()
    .describe("`gitea` (also for Forgejo), `github` or `gitlab`. If unset, inferred."),
  api: text(checkForgeApi)
    .optional()
    .describe("Base URL of the forge's API. If unset, inferred from `source.url`."),
  repository: text(checkForgeRepository)
    .optional()
    .describe("`owner/name`, with all groups on GitLab. If unset, inferred."),
  tokenFile: plainString
    .optional()
    .describe("File with the API token. Without it or `tokenEnv`, the source's credentials."),
  tokenEnv: plainString.optional().describe("Environment variable with the API token."),
  caFile: plainString.optional().describe("PEM file to trust in addition to the usual roots."),
};

const pullRequest = section({
  ...forgeKeys,
  base: text(checkBranch)
    .optional()
    .describe(
      "Branch that pull requests target. If unset, the stack's own, or the one that is promoted to it.",
    ),
  includeRights: z
    .boolean()
    .default(false)
    .describe("Also propose changes to RBAC and admission webhooks."),
  perChild: z
    .boolean()
    .optional()
    .describe("If `true`, each child stack gets a drift pull request of its own."),
  commitStatuses: z
    .enum(["all", "final", "none"])
    .optional()
    .describe("Commit statuses to post: `all` (if unset), `final` (only outcomes), or `none`."),
  labels: boundedList(text(checkForgeLabel), 10, "at most ten labels")
    .default([])
    .describe("Up to 10 labels for a new pull request. Created if missing."),
  reviewers: boundedList(text(checkReviewer), 10, "at most ten reviewers")
    .optional()
    .describe(
      "Up to 10 reviewers for a new drift pull request: users, or `organization/team` except on GitLab.",
    ),
});

/** `stacks[].reports`. */
export const reportsConfig = section({
  path: text(STRING_CHECKS.reportFolder)
    .default(DEFAULTS.reportPath)
    .describe("Folder of the reports. Its content is never applied."),
  branch: text(STRING_CHECKS.branchPattern)
    .default(DEFAULTS.reportBranch)
    .describe("Branch of the reports."),
  every: text(checkDuration("1s", "168h"))
    .prefault("5m")
    .describe("Minimum time between updates, 1s to 168h."),
  offer: text(checkDuration("1s", "576h"))
    .prefault("168h")
    .describe("How long a reverted change stays in the pull request, 1s to 576h."),
  people: z
    .array(text(checkManagerPattern))
    .default([])
    .describe("More field manager patterns that count as people."),
  history: z.boolean().optional().describe("If `true`, the branch gets every rollout."),
  status: z
    .boolean()
    .optional()
    .describe("If `true`, the branch gets a status file, for `fleet` and `promote.clusters`."),
  values: z
    .boolean()
    .optional()
    .describe(
      "If unset, only live values that are known to be harmless are shown. `true` shows all but recognized secrets. With `false`, reports show none, and pull requests propose no edits.",
    ),
  safeNames: boundedList(text(checkValueName), 200, "at most 200 names")
    .optional()
    .describe(
      "Up to 200 variables, keys or fields whose values may be shown, such as `FEATURE_*`.",
    ),
  author: section({
    name: text(checkPersonName).describe(
      "Commit author. Without `author`, `Lockstep (<agent.name>)`.",
    ),
    email: text(checkEmail).describe(
      "Author's email. Without `author`, `<agent.name>@<cluster.name>`.",
    ),
  }).optional(),
  trailers: boundedList(text(checkTrailer), 20, "at most twenty trailers")
    .default([])
    .describe("Up to 20 commit trailers such as `Skip-CI: true`, other than Lockstep's own."),
  signingKeyFile: plainString.optional().describe("Private SSH key that signs the commits."),
  pullRequest: pullRequest.optional(),
});

/** `stacks[].previews`. */
export const previewsConfig = section({
  enabled: z
    .boolean()
    .default(false)
    .describe("Post the diff of each open pull request as a comment and a commit status."),
  commitStatus: z.boolean().default(true).describe("If `false`, post only the comment."),
  ...forgeKeys,
});
