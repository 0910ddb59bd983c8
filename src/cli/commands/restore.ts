import { suspendStack } from "../../agent/operations/controls.ts";
import { parseBackup } from "../../agent/operations/restore/backup.ts";
import { planRestore, type RestoreStep } from "../../agent/operations/restore/plan.ts";
import { executeRestore } from "../../agent/operations/restore/steps.ts";
import { Liveness } from "../../agent/state/liveness.ts";
import { setField } from "../../core/manifests/inputs/generated/generated-fields.ts";
import { CONTROL_KEYS } from "../../core/model/base/control-keys.ts";
import type { Problem } from "../../core/model/base/problem.ts";
import { countText } from "../../core/model/base/text.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import { idOf, labelOf } from "../../core/model/object/live-object.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import { assessAgentLiveness } from "../../core/state/objects/agent-liveness.ts";
import { stateConfigMapId } from "../../core/state/objects/state-config-map.ts";
import { NOTICE } from "../../ports/log-port.ts";
import type { InvocationOf } from "../invocation/invocation.ts";
import { EXIT_CODES } from "../output/exit-code.ts";
import { printable } from "../terminal/line.ts";

type Invocation = InvocationOf<"restore">;

/**
 * `restore <file...>`: creates the missing objects of a backup, so that no pod starts before its data and
 * passwords are back.
 * @returns the exit code.
 * @throws {ClusterError}
 */
export async function restoreBackup(invocation: Invocation): Promise<number> {
  const { command, context, loaded } = invocation;
  const { accepted, copyNamespace, isDryRun } = command;
  const backup: JsonObject[] = [];
  for (const file of command.files) {
    const text = await context.readConfig(file);
    const parsed = text.ok ? parseBackup(text.value, file) : text;
    if (!parsed.ok) return invocation.reject(parsed.problems);
    backup.push(...parsed.value);
  }
  const objects = backup.map((each) =>
    copyNamespace === undefined ? each : setField(each, ["metadata", "namespace"], copyNamespace),
  );
  await invocation.checkCluster();
  const running = await findRunningAgent(invocation, objects);
  if (running.length > 0) return invocation.reject(running);
  // This comes before the checks, so that the agent does not recreate what they ask the user to delete.
  const suspended = copyNamespace === undefined ? await suspendOwners(invocation, objects) : [];
  const { cluster } = await context.inspect(loaded.config);
  const { name: manager, namespace: agentNamespace } = loaded.config.agent;
  const { steps, problems } = await planRestore(cluster, objects, { accepted, agentNamespace });
  if (problems.length > 0) return invocation.reject(problems);
  if (!isDryRun) await executeRestore(cluster, steps, manager);
  const created = steps.filter(({ live }) => live === undefined);
  const existing = steps.length - created.length;
  const document = { dryRun: isDryRun, created: created.map(toEntry), existing, suspended };
  invocation.show(document, () => {
    const lines = [
      ...document.created.map(({ id, volume }) => `  ${id}${volume ? ` on volume ${volume}` : ""}`),
      `${countText(created.length, "object")} ${isDryRun ? "would be restored" : "restored"}, ${existing} left as found`,
      ...(isDryRun ? [] : suspended).map(
        (name) => `Next: lockstep plan ${name}, then lockstep resume ${name}`,
      ),
    ];
    return lines.map((line) => `${printable(line)}\n`).join("");
  });
  return EXIT_CODES.success;
}

function toEntry({ ref, volume }: RestoreStep): { id: string; volume: string | null } {
  return { id: objectKey(ref.id), volume: volume?.id.name ?? null };
}

/** A running agent would start from half of its state. */
async function findRunningAgent(
  invocation: Invocation,
  objects: readonly JsonObject[],
): Promise<readonly Problem[]> {
  const { agent, stacks } = invocation.loaded.config;
  const keys = new Set(objects.map((each) => objectKey(idOf(each))));
  const saved = stacks.filter(({ name }) =>
    keys.has(objectKey(stateConfigMapId(name, agent.namespace))),
  );
  const problems = await invocation.select(saved).withEachStack(async ({ stack: { setup } }) => {
    const lease = await new Liveness(setup).leaseOf(setup.config);
    const inputs = { lease, stateConfigMap: undefined, manager: agent.name };
    const { state } = assessAgentLiveness({ ...inputs, nowMs: invocation.context.now() });
    const what = "the agent is running, so its state is not restored";
    const expected = "the agent stopped, or its file left out";
    return state === "watched" ? [{ where: objectKey(setup.stateId), what, expected }] : [];
  });
  return problems.flat();
}

/** @returns the names of the suspended stacks. One without a state has no agent yet. */
async function suspendOwners(
  invocation: Invocation,
  objects: readonly JsonObject[],
): Promise<readonly string[]> {
  const { command, context, loaded } = invocation;
  const names = new Set(
    objects.map((each) => labelOf(each, CONTROL_KEYS.partOf) && labelOf(each, CONTROL_KEYS.stack)),
  );
  const owners = invocation.select(loaded.stacks.filter(({ name }) => names.has(name)));
  const suspended = await owners.withEachStack(async ({ stack }) => {
    const { name } = stack.setup.config;
    if ((await stack.state.read()).live === undefined) return [];
    if (command.isDryRun || stack.holds.suspension?.until === "") return [name];
    await suspendStack(stack, { reason: "restore", until: "" });
    context.log.info(`suspended stack ${name}`, NOTICE);
    return [name];
  });
  return suspended.flat();
}
