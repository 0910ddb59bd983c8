import { Errors, expandOid } from "isomorphic-git";
import { SourceError } from "../../../core/model/base/errors.ts";
import { atomicFs } from "./atomic-fs.ts";
import type { ObjectStore } from "./object-store.ts";

/**
 * The start of a commit's id, if a revision can be one. A branch or tag of that name takes
 * precedence. Source: `IsTruncatedCommitSHA` in Argo CD's util/git.
 */
export function shortCommitOf(revision: string | undefined): string | undefined {
  return /^[0-9a-f]{7,39}$/i.test(revision ?? "") ? revision?.toLowerCase() : undefined;
}

/**
 * The commit in the store whose id starts with `prefix`.
 *
 * @throws {SourceError} `not-found` if there are several.
 */
export async function expandCommit(
  store: ObjectStore,
  prefix: string,
): Promise<string | undefined> {
  const commits: string[] = [];
  for (const oid of await listObjectIds(store, prefix)) {
    if ((await store.find(oid))?.type === "commit") commits.push(oid);
  }
  if (commits.length <= 1) return commits[0];
  throw new SourceError("not-found", `several commits start with ${prefix}; give more digits`);
}

async function listObjectIds(store: ObjectStore, prefix: string): Promise<readonly string[]> {
  try {
    return [await expandOid({ fs: atomicFs, gitdir: store.gitdir, oid: prefix })];
  } catch (error) {
    if (error instanceof Errors.AmbiguousError) return error.data.matches;
    if (error instanceof Errors.NotFoundError) return [];
    throw error;
  }
}
