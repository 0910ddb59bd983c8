import { z } from "zod";
import { type Checked, invalid } from "../../model/values/checked.ts";
import { checkDuration } from "../../model/values/duration.ts";
import { checkForgeRepository } from "../values/forge-address.ts";
import { section, text, wholeNumber } from "./fields.ts";
import { forgeKeys } from "./reports.ts";

const { repository: _, ...connectionKeys } = forgeKeys;

/** `stacks[].children.pullRequests`. */
export const environmentsConfig = section({
  serviceAccount: text(checkAccount).describe(
    "The account that applies every environment, as `namespace/name`.",
  ),
  namespaces: z
    .array(text(checkNamespacePattern))
    .min(1)
    .describe("The namespaces that environments may use, with `*` as a wildcard."),
  repositories: z
    .array(text(checkRepository))
    .max(20)
    .optional()
    .describe("Up to 20 repositories on the forge, as `owner/name`. If unset, the stack's own."),
  limit: wholeNumber({ min: 1, max: 100 })
    .default(10)
    .describe("How many pull requests of one set get an environment, up to 100."),
  every: text(checkDuration("1s", "24h"))
    .prefault("1m")
    .describe("How often each set lists its pull requests, 1s to 24h."),
  deleteClaims: z
    .boolean()
    .default(false)
    .describe(
      "Whether closing a pull request also deletes its environment's claims and other data.",
    ),
  commitStatus: z.boolean().default(true).describe("If `false`, post no commit status."),
  ...connectionKeys,
});

function checkAccount(account: string): Checked<{ namespace: string; name: string }> {
  const [, namespace, name] = /^([a-z\d-]{1,63})\/([a-z\d.-]{1,253})$/.exec(account) ?? [];
  if (namespace && name) return { ok: true, value: { namespace, name } };
  return invalid("is not a valid service account", "namespace/name, such as previews/deployer");
}

function checkNamespacePattern(pattern: string): Checked<string> {
  if (/^[a-z\d*-]{1,63}$/.test(pattern) && /[a-z\d]/.test(pattern)) {
    return { ok: true, value: pattern };
  }
  return invalid("is not a valid pattern", 'a name, or a part of one with *, such as "preview-*"');
}

/** Argo CD often names a GitLab project by its id. */
function checkRepository(repository: string): Checked<string> {
  return /^\d{1,15}$/.test(repository)
    ? { ok: true, value: repository }
    : checkForgeRepository(repository);
}
