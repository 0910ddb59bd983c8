import type { StackContent } from "../../../agent/operations/install/permissions.ts";
import { isTenant } from "../../../core/config/access/policy.ts";
import type { AgentConfig, StackConfig } from "../../../core/config/agent-config.ts";
import { installName } from "../../../core/config/install/manifests.ts";
import { isOwnRole } from "../../../core/config/install/own-roles.ts";
import type { Manifest } from "../../../core/manifests/manifest.ts";
import { uniqueBy } from "../../../core/model/base/collections.ts";
import { SourceError, tolerate } from "../../../core/model/base/errors.ts";
import type { Parsed } from "../../../core/model/base/problem.ts";
import { type JsonObject, textAt } from "../../../core/model/object/json.ts";
import { idOf } from "../../../core/model/object/live-object.ts";
import { objectKey } from "../../../core/model/object/object-id.ts";
import type { StacksByRef } from "./commits.ts";
import { type CommitContent, readRunningCommit, readStackContents } from "./stack-content.ts";

/**
 * Renders a stack as `readStackContents` does.
 * @returns `undefined` if the stack is to get the output of this `install`: it is in the agent's namespace, has
 * never run, and has no folder in Git yet.
 * @throws {AgentError}
 */
export async function readUnlessAwaitingOutput(
  stack: StackConfig,
  refs: readonly string[],
  stacksByRef: StacksByRef,
): Promise<Parsed<readonly CommitContent[]> | undefined> {
  const mayAwait =
    stack.parent === undefined &&
    stack.namespace === stacksByRef.config.agent.namespace &&
    !isTenant(stack) &&
    (await readRunningCommit(stack.name, stacksByRef)) === "";
  const reading = readStackContents(stack, refs, stacksByRef);
  if (!mayAwait) return reading;
  // An empty repository has no branch.
  const result = await reading.catch(tolerate(SourceError, "no-such-branch"));
  const isMissing =
    result?.ok === false && result.problems.some(({ code }) => code === "MissingPath");
  return isMissing ? undefined : result;
}

export function hasInstallation({ desired }: StackContent, config: AgentConfig): boolean {
  const { namespace } = config.agent;
  const key = objectKey({
    group: "apps",
    kind: "Deployment",
    namespace,
    name: installName(config),
  });
  return desired.manifests.some(({ id }) => objectKey(id) === key);
}

/**
 * The stack as it will be once `objects` are committed. Its earlier roles are left out, or each would need
 * a role in its namespace, and so be printed for ever.
 */
export function withInstallation(
  content: StackContent,
  objects: readonly JsonObject[],
  { agent }: AgentConfig,
): StackContent {
  const printed = objects.map(
    (body): Manifest => ({
      id: idOf(body),
      apiVersion: textAt(body, "apiVersion") ?? "",
      body,
      location: { file: "install", line: 1, column: 1 },
    }),
  );
  const others = content.desired.manifests.filter(({ id }) => !isOwnRole(id, agent));
  const manifests = uniqueBy([...others, ...printed], ({ id }) => objectKey(id));
  const orphans = content.orphans.filter((id) => !isOwnRole(id, agent));
  return { ...content, desired: { ...content.desired, manifests }, orphans };
}
