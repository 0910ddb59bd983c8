import type { AgentConfig } from "../../core/config/agent-config.ts";
import type { Parsed } from "../../core/model/base/problem.ts";
import { type ObjectId, objectKey, parseObjectId } from "../../core/model/object/object-id.ts";
import { findResource, parseResourceArgument } from "../../core/model/object/resource-names.ts";
import type { CommandOf } from "../arguments/command.ts";
import { invalid } from "../arguments/problems.ts";
import type { CommandContext } from "./command-context.ts";

export type ObjectCommand = CommandOf<
  "blame" | "consumers" | "disown" | "hotfix" | "release" | "restart" | "adopt"
>;

/**
 * Replaces the command's object ids, which may be abbreviated, with full ones.
 * @throws {ClusterError}
 */
export async function withFullIds(
  command: ObjectCommand,
  config: AgentConfig,
  context: Pick<CommandContext, "inspect">,
): Promise<Parsed<ObjectCommand>> {
  const enteredIds =
    "ids" in command ? command.ids : ["id" in command ? command.id : command.target];
  const resolved = await Promise.all(
    enteredIds.map(async (text) => resolveId(text, command.namespace, config, context)),
  );
  const problems = resolved.flatMap((each) => (each.ok ? [] : each.problems));
  if (problems.length > 0) return { ok: false, problems };
  const ids = resolved.flatMap((each) => (each.ok ? [each.value] : []));
  const [id = ""] = ids;
  if ("ids" in command) return { ok: true, value: { ...command, ids } };
  return { ok: true, value: "id" in command ? { ...command, id } : { ...command, target: id } };
}

/**
 * Turns `deploy/web` or `Deployment/shop/web` into a full id. Text that is not an id is returned as
 * it is. A well-formed id may have a kind that the cluster does not serve, as Git may define it.
 *
 * @throws {ClusterError}
 */
export async function resolveId(
  text: string,
  namespace: string | undefined,
  config: AgentConfig,
  context: Pick<CommandContext, "inspect">,
): Promise<Parsed<string>> {
  const parsedId = parseResourceArgument(text);
  if (parsedId === undefined) return { ok: true, value: text };
  if (namespace !== undefined && ![namespace, ""].includes(parsedId.namespace)) {
    const what = `is not in the namespace ${namespace}`;
    return invalid(text, what, "the namespace in the ID or in --namespace, not both");
  }
  const resource = findResource(parsedId, await (await context.inspect(config)).listResources());
  if (!resource.ok) return resource;
  if (resource.value === undefined && parseObjectId(text) === undefined) {
    const what = "the cluster has no such kind";
    return invalid(text, what, "a name listed by kubectl api-resources");
  }
  const { group, kind } = resource.value ?? parsedId;
  const defaultNamespace = resource.value?.isNamespaced === false ? "" : (namespace ?? "");
  return {
    ok: true,
    value: objectKey({
      ...parsedId,
      group,
      kind,
      namespace: parsedId.namespace || defaultNamespace,
    }),
  };
}

/** Parses the id of a Secret or ConfigMap. */
export function parseSecretOrConfigMapId(text: string): Parsed<ObjectId> {
  const id = parseObjectId(text);
  if (id !== undefined && isSecretOrConfigMap(id)) return { ok: true, value: id };
  const expected = "Secret/[namespace/]name or ConfigMap/[namespace/]name";
  return invalid(text, "is not a Secret or ConfigMap ID", expected);
}

function isSecretOrConfigMap({ group, kind }: ObjectId): boolean {
  return group === "" && (kind === "Secret" || kind === "ConfigMap");
}
