import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { ENVIRONMENT } from "../../real/environment.ts";

/** GitHub's OpenAPI descriptions. The package unpacks to 400 MB, so it is not a dependency. */
export const PACKAGE = {
  name: "@octokit/openapi@24.0.0",
  integrity:
    "sha512-KIpEIm6oND1tyTT3m/xyJZVJuduifs9BKLevaIjm+MBheg4ossTzLrx2leNgJoXccoIx5SjGGH/Esu/yecjirg==",
} as const;

/** The descriptions that are kept: github.com, and the package's oldest GitHub Enterprise Server. */
export const PRODUCTS = ["api.github.com", "ghes-3.17"] as const;

export type Product = (typeof PRODUCTS)[number];

/**
 * The ids of the operations that Lockstep uses. After a change, run `npm run test:setup` to download
 * their descriptions.
 */
export const OPERATION_IDS: readonly string[] = [
  "apps/create-installation-access-token",
  "apps/get-repo-installation",
  "issues/add-labels",
  "issues/create-comment",
  "issues/list-comments",
  "issues/update-comment",
  "pulls/create",
  "pulls/get",
  "pulls/list",
  "pulls/list-commits",
  "pulls/request-reviewers",
  "pulls/update",
  "repos/compare-commits-with-basehead",
  "repos/create-commit-status",
  "repos/get",
  "repos/get-combined-status-for-ref",
  "users/get-authenticated",
];

/** The ids of the operations that only tests use, in the role of a person. */
export const USER_OPERATION_IDS: readonly string[] = ["pulls/merge"];

/** The ids of the webhooks that tests send. */
export const WEBHOOK_IDS: readonly string[] = ["push"];

/** The part of a description with those operations and webhooks, in OpenAPI 3.0. */
export interface Description {
  /** The operation objects, each with added `method` and `path` fields. */
  readonly operations: readonly JsonObject[];
  /** What the operations refer to, by `$ref`. */
  readonly references: Readonly<Record<string, JsonObject>>;
}

// oxlint-disable-next-line node/no-process-env -- `.ci/run` can pass a value to the workers only through the environment
const IS_REQUIRED = process.env["LOCKSTEP_JUDGE_GITHUB"] === "1";

const SELECTION_DIGEST = createHash("sha256")
  .update(JSON.stringify([PACKAGE, OPERATION_IDS, USER_OPERATION_IDS, WEBHOOK_IDS]))
  .digest("hex");

export function descriptionFile(product: Product): string {
  return join(ENVIRONMENT.cacheDir, `github-${SELECTION_DIGEST.slice(0, 12)}`, `${product}.json`);
}

export function isDescriptionInstalled(): boolean {
  return PRODUCTS.every((product) => existsSync(descriptionFile(product)));
}

/**
 * Whether exchanges with the GitHub mock are checked. `npm test` needs only Node.js and Git, so
 * the description is optional unless `LOCKSTEP_JUDGE_GITHUB=1` is set.
 */
export function isGitHubJudged(): boolean {
  return IS_REQUIRED || isDescriptionInstalled();
}

/** @throws {Error} if the description is not installed. */
export function readDescription(product: Product): Description {
  const file = descriptionFile(product);
  if (existsSync(file)) return JSON.parse(readFileSync(file, "utf8"));
  throw new Error(`GitHub's API description is missing from ${file}. Run: npm run test:setup`);
}
