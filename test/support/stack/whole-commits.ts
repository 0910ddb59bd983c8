import { expect } from "vitest";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { admin } from "../cluster/real-cluster.ts";
import { addressIn, configMapManifest } from "../manifests/kube-manifests.ts";
import type { TestStack } from "./test-stack.ts";

/** A long timeout, because concurrent stacks start slowly on a busy machine. */
const SYNC_TIMEOUT_MS = 90_000;

/**
 * Commits these objects, and drops those of the previous call. The ConfigMap `kept` is in every
 * commit.
 */
export async function commitExactly(
  stack: TestStack,
  ...objects: readonly JsonObject[]
): Promise<void> {
  const documents = [configMapManifest("kept", {}), ...objects].map((each) => JSON.stringify(each));
  await stack.commit({ "all.yaml": documents.join("\n---\n") });
}

/** Commits as `commitExactly` does, and expects one `sync` to bring the objects in sync. */
export async function commitExactlyAndSync(
  stack: TestStack,
  ...objects: readonly JsonObject[]
): Promise<void> {
  await commitExactly(stack, ...objects);
  // `problems` are errors in the commit, and `refusals` are errors from the API server or Git.
  const {
    inSync,
    problems,
    refusals,
    orphans,
    objects: statuses,
  } = await stack.sync(SYNC_TIMEOUT_MS);
  const unready = statuses.filter(({ phase }) => phase !== "Ready" && phase !== "Done");
  expect({ inSync, problems, refusals, orphans, unready }).toEqual({
    inSync: true,
    problems: [],
    refusals: [],
    orphans: [],
    unready: [],
  });
}

/** The object as the API server has it in the stack's namespace. */
export async function findLive(
  stack: TestStack,
  manifest: JsonObject,
): Promise<JsonObject | undefined> {
  return admin().find(addressIn(stack.namespace, manifest));
}
