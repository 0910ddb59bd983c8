import { randomBytes } from "node:crypto";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { StackRegistry } from "../../../src/agent/stacks/registry.ts";
import { commitFiles, type Files, makeRepository } from "../git/git-repository.ts";
import { openTestStack, type TestStack } from "../stack/test-stack.ts";

/** Two stacks of one agent, each with its own repository. */
export interface StackPair {
  readonly names: readonly [string, string];
  readonly repositories: ReadonlyMap<string, string>;
  readonly registry: StackRegistry;
  /** Commits to the second stack's repository. */
  readonly commitSecond: (files: Files) => Promise<string>;
}

/** Prepares two stacks without opening them. The second repository has no manifests. */
export async function makeStackPair(): Promise<StackPair> {
  const folder = await mkdtemp(join(tmpdir(), "lockstep-stack-pair-"));
  onTestFinished(async () => rm(folder, { recursive: true, force: true }));
  const suffix = randomBytes(4).toString("hex");
  const names = [`shop-${suffix}`, `billing-${suffix}`] as const;
  const repository = await makeRepository(join(folder, "billing.git"));
  await commitFiles(repository, { files: { "note.md": "nothing yet" } });
  return {
    names,
    repositories: new Map([[names[1], repository]]),
    registry: new StackRegistry(),
    commitSecond: async (files) => commitFiles(repository, { files }),
  };
}

/** Opens the first stack. */
export async function openFirst(stackPair: StackPair): Promise<TestStack> {
  return openTestStack({ name: stackPair.names[0], agentStacks: stackPair });
}

/** Opens the second stack, in the namespace of the first. */
export async function openSecond(stackPair: StackPair, first: TestStack): Promise<TestStack> {
  const { namespace, agentNamespace, repository } = first;
  const [, name] = stackPair.names;
  return openTestStack({
    name,
    namespace,
    agentNamespace,
    repository: stackPair.repositories.get(name) ?? "",
    agentStacks: { ...stackPair, repositories: new Map([[stackPair.names[0], repository]]) },
  });
}
