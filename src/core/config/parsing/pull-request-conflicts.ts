import { objectAt } from "../../model/object/json.ts";
import { isRemoteUrl, isSshUrl } from "../git/address.ts";
import {
  FORGES,
  type ForgeAddress,
  inferForge,
  isApiOnSourceServer,
} from "../values/forge-address.ts";
import { NON_BRANCH_REF_KEYS } from "./branch-conflicts.ts";
import type { Conflict, Conflicts, RawValue } from "./raw-value.ts";

/** Checks `reports.pullRequest`, `previews`, `children.pullRequests`, `onFailure.pullRequest` and `source.githubApp`. */
export function* findPullRequestConflicts(stack: RawValue): Conflicts {
  const [source, section] = [stack.at("source"), stack.at("reports", "pullRequest")];
  const [previews, onFailure] = [stack.at("previews"), stack.at("onFailure", "pullRequest")];
  const environments = stack.at("children", "pullRequests");
  const usesStacksForge =
    (section.isMapping || previews.at("enabled").value === true) &&
    !environments.has("forge", "api", "tokenFile", "tokenEnv", "caFile");
  if (environments.isMapping && !usesStacksForge) {
    yield* findForgeConflicts(source, environments, "listing");
  }
  if (section.isMapping) yield* findForgeConflicts(source, section, "opening");
  if (previews.at("enabled").value === true) yield* findPreviewConflicts(source, previews, section);
  else if (section.isMapping) return;
  else if (onFailure.value === true) yield* findOnFailureConflicts(source, onFailure);
  else yield* findGitHubAppConflicts(source, section);
}

/**
 * Checks the forge keys in `source` and in `section`, the setting that needs a forge.
 * @param action What the token is needed for. Completes "… a pull request".
 */
function* findForgeConflicts(
  source: RawValue,
  section: RawValue,
  action: "opening" | "commenting on" | "listing",
): Conflicts {
  const address = forgeAddressOf(source, section);
  yield* findSourceUrlConflicts(source, section);
  yield* findGitHubAppConflicts(source, section);
  yield* section.rejectFileAndEnv("token");
  const isSameServer =
    section.text("api") === undefined || isApiOnSourceServer(source.text("url") ?? "", address);
  const usesSource =
    source.has("githubApp") || (isSameServer && source.has("tokenFile", "tokenEnv"));
  if (!usesSource && !section.has("tokenFile", "tokenEnv")) {
    const expected = `tokenFile or tokenEnv: ${action} a pull request requires a token`;
    yield section.conflict("has no token", expected);
  }
  const { forge, repository = "" } = address;
  if (repository.split("/").length > 2 && (forge === "github" || forge === "gitea")) {
    const expected = "owner/name; only GitLab supports subgroups";
    yield section.at("repository").conflict("has more than two path segments", expected);
  }
}

/**
 * Checks `previews`. If there is no `reports.pullRequest`, the forge keys in `previews` are
 * validated as if they were in that section.
 */
function* findPreviewConflicts(source: RawValue, previews: RawValue, section: RawValue): Conflicts {
  if (source.has(...NON_BRANCH_REF_KEYS)) yield nonBranchConflict(previews);
  else if (section.isMapping) {
    const { enabled: _, commitStatus: __, ...keys } = objectAt(previews.value) ?? {};
    const expected = "the key in reports.pullRequest, which previews use too";
    yield* previews.reject(
      Object.keys(keys),
      "cannot be combined with reports.pullRequest",
      expected,
    );
  } else {
    for (const conflict of findForgeConflicts(source, previews, "commenting on")) {
      yield { ...conflict, path: previews.path };
    }
  }
}

/** Checks `onFailure.pullRequest` in a stack whose forge settings must all come from the source. */
function findOnFailureConflicts(source: RawValue, key: RawValue): readonly Conflict[] {
  if (source.has(...NON_BRANCH_REF_KEYS)) return [nonBranchConflict(key)];
  if (!isRemoteUrl(source.text("url") ?? "")) return [...findSourceUrlConflicts(source, key)];
  const appConflicts = [...findGitHubAppConflicts(source, key)];
  if (appConflicts.length > 0) return appConflicts;
  if ([...findForgeConflicts(source, key, "opening")].length === 0) return [];
  const what = "needs a forge and a token, which cannot be inferred from source";
  return [key.conflict(what, "forge, and tokenFile or tokenEnv, in reports.pullRequest")];
}

function nonBranchConflict(key: RawValue): Conflict {
  const expected = "no tag, semver, commit, revision or artifact in source";
  return key.conflict("needs a source that follows a branch", expected);
}

function forgeAddressOf(source: RawValue, section: RawValue): ForgeAddress {
  const impliedForge = source.has("githubApp") ? "github" : undefined;
  return inferForge(source.text("url") ?? "", {
    forge: FORGES.find((each) => each === section.text("forge")) ?? impliedForge,
    api: section.text("api"),
    repository: section.text("repository"),
  });
}

function* findGitHubAppConflicts(source: RawValue, section: RawValue): Conflicts {
  if (!source.has("githubApp")) return;
  const app = source.at("githubApp");
  const { forge, api, repository } = forgeAddressOf(source, section);
  const hasHttpsUrl =
    api !== undefined && repository !== undefined && !isSshUrl(source.text("url") ?? "");
  if (source.has("tokenFile", "tokenEnv")) {
    yield app.conflict("cannot be combined with a token in source", "only one of them");
  } else if (forge !== "github") yield app.conflict("works only with GitHub", "a token instead");
  else if (!section.isMapping && !hasHttpsUrl) {
    const expected = "https://host/owner/name in source.url";
    yield app.conflict("needs the HTTPS URL of a repository", expected);
  }
}

const EXPECTED_BY_KEY = {
  forge: "gitea, github or gitlab",
  api: "the base URL of the forge's API",
  repository: "the path on the forge, such as team/stack",
};

function* findSourceUrlConflicts(source: RawValue, section: RawValue): Conflicts {
  const url = source.text("url");
  if (url === undefined) return;
  if (!isRemoteUrl(url)) {
    const what = "requires a repository on a forge, but the source is a local folder";
    yield section.conflict(what, "the key to be removed, or an HTTPS or SSH URL in source.url");
    return;
  }
  const address = forgeAddressOf(source, section);
  // `api` and `repository` can usually be inferred once the forge is known, so report only the
  // forge first.
  const keys: readonly (keyof ForgeAddress)[] =
    address.forge === undefined ? ["forge"] : ["api", "repository"];
  for (const key of keys.filter((each) => address[each] === undefined && !section.has(each))) {
    const what = "is missing, and cannot be inferred from source.url";
    yield { ...section.at(key).conflict(what, EXPECTED_BY_KEY[key]), path: section.path };
  }
}
