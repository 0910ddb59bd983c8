import type { StackConfig } from "../../core/config/agent-config.ts";
import { descendsFrom } from "../../core/config/stack-set.ts";
import { isSameDataObject } from "../../core/manifests/inputs/data-objects.ts";
import type { Dependency } from "../../core/plan/stacks/rollout.ts";
import { hasTipFailed } from "../../core/target/target.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { clusterSourcesOf } from "../source/input-sources.ts";
import type { RegisteredStack, StackRegistry } from "./registry.ts";

type Registry = Pick<StackRegistry, "get" | "waitsOf">;

/** A stack's ancestors from the top down, and then the stack. Each may pass a commit or a variable on to the next. */
export function listLineage({ stacks }: StackSetup, stack: StackConfig): readonly StackConfig[] {
  return [
    ...(stack.parent?.lineage ?? []).flatMap((name) => stacks.current.get(name) ?? []),
    stack,
  ];
}

/** The other stack, and those of its ancestors that this one does not have. */
export function listOtherLineage(setup: StackSetup, other: StackConfig): readonly StackConfig[] {
  return listLineage(setup, other).filter(
    (each) => each === other || !descendsFrom(setup.config, each.name),
  );
}

/** Whether one ConfigMap or Secret in the cluster can change both this stack and one of the others. */
export function sharesInputs(setup: StackSetup, others: readonly StackConfig[]): boolean {
  const own = listLineage(setup, setup.config).flatMap(clusterSourcesOf);
  return others
    .flatMap(clusterSourcesOf)
    .some((id) => own.some((each) => isSameDataObject(each, id)));
}

/**
 * Makes the other stack read its variables again if this one has another version of them, because a watch may lag.
 * @returns whether the other's status is of its newest revision, with the same variables as this stack has.
 */
export function catchUp(setup: StackSetup, registry: Registry, other: RegisteredStack): boolean {
  const versions = other.source.inputs.sourceVersions;
  const isDifferent = listLineage(setup, setup.config)
    .flatMap(({ name }) => [...(registry.get(name)?.source.inputs.sourceVersions ?? [])])
    .some(([key, own]) => (versions.get(key) ?? own) !== own);
  if (isDifferent) other.source.inputs.readAgain();
  return !isDifferent && hasReported(registry, other);
}

/** The commit of a status does not tell, because a variable makes a new revision of the same commit. */
function hasReported(registry: Registry, { setup, source }: RegisteredStack): boolean {
  const { active, target, tipRevision } = source;
  const lastPass = registry.waitsOf(setup.config.name);
  const runsTip = active !== undefined && tipRevision === active;
  const isChosen = runsTip || target.kind === "pinned" || hasTipFailed(target.tip);
  return (
    isChosen && lastPass !== undefined && (active === undefined || lastPass.revision === active)
  );
}

/** See `Dependency.sharedInputs`. It covers the stacks of this process, and is called before their status is read. */
export function checkSharedInputs(
  setup: StackSetup,
  registry: Registry,
  dependency: StackConfig,
): Dependency["sharedInputs"] {
  const { config, stacks } = setup;
  const local = registry.get(dependency.name);
  if (local === undefined || !sharesInputs(setup, listLineage(setup, config))) return undefined;
  const lineage = listOtherLineage(setup, dependency);
  const isShared = sharesInputs(setup, lineage);
  const descendants = (descendsFrom(config, dependency.name) ? [] : stacks.current.all).filter(
    (each) =>
      descendsFrom(each, dependency.name) && sharesInputs(setup, [each]) && isCounted(setup, each),
  );
  const readers = [...(isShared ? lineage : []), ...descendants].flatMap(
    ({ name }) => registry.get(name) ?? [],
  );
  // A parent learns of a child's rollout only in its next pass.
  const isSummaryOld =
    local.status.rollout !== "incomplete" &&
    descendants.some(({ name }) => registry.get(name)?.status.rollout === "incomplete");
  const behind = readers.filter((each) => !catchUp(setup, registry, each));
  if (behind.length > 0 || isSummaryOld) return "unread";
  return isShared && local.source.target.tip.state === "invalid" ? "invalid" : undefined;
}

/** Neither a removed child nor an environment is part of its ancestors' rollout. */
function isCounted(setup: StackSetup, stack: StackConfig): boolean {
  return listLineage(setup, stack).every(
    ({ parent }) => !parent?.isRemoved && !parent?.environment,
  );
}
