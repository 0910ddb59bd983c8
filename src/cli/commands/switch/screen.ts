import type { StackConfig } from "../../../core/config/agent-config.ts";
import { countText, listText } from "../../../core/model/base/text.ts";
import { numberAt, textAt } from "../../../core/model/object/json.ts";
import { objectKey } from "../../../core/model/object/object-id.ts";
import { listCancelledDeletions, listStarts } from "../../../core/switch/back.ts";
import { listObservingRoots, listOwnReasons, listStops } from "../../../core/switch/forward.ts";
import type { SwitchScope } from "../../../core/switch/scope.ts";
import { isBusy, isPaused, isPausedBySwitch, nameOf } from "../../../core/switch/tool-objects.ts";
import { checkOutForCluster } from "../../context/checkouts.ts";
import type { Invocation } from "../../invocation/invocation.ts";
import { type Line, paintSections } from "../../terminal/line.ts";
import type { Palette } from "../../terminal/palette.ts";

/** The lists of the screen, in its order. Each title is followed by its items. */
const TITLES = {
  syncing:
    "Syncing now. The switch waits, so the tool may yet cause their restarts and hooks above:",
  uncovered: "No stack covers these, so they stay with the tool:",
  pausedBefore: "Paused already, and not by a switch. The way back does not resume:",
  pauses: "Pauses:",
  stops: "Stops:",
  enforces: "Sets mode: enforce, in the file and in the installed agent, for:",
  toolHooks: "The tool will run these hooks:",
  regenerated:
    "The tool may replace the random values of these, such as passwords. To keep one, set it in Git:",
  notInSync: "Not in sync. The tool deploys their newest commit, despite any rollback or hold:",
  orphaned:
    "The tool has no object for these, and none that would create one, so nothing will deploy them:",
  cancels: "Deleted while paused. Removes their finalizers, so that Argo CD uninstalls nothing:",
  starts: "Starts:",
  resumes: "Resumes, each after its parent has updated it:",
} as const;

export type ToolChanges = Readonly<Partial<Record<keyof typeof TITLES, readonly string[]>>>;

/** How many items a list of routine changes names, except in a dry run. */
const ROUTINE_MAX = 5;

export function describeForward(scope: SwitchScope): ToolChanges {
  const moving = [...scope.moving];
  return {
    syncing: moving.filter((each) => !isPaused(each) && isBusy(each)).map(nameOf),
    uncovered: scope.uncovered.filter((each) => !isPausedBySwitch(each)).map(nameOf),
    pausedBefore: listPausedBefore(scope),
    pauses: moving.filter((each) => !isPaused(each)).map(nameOf),
    stops: listStops(scope).map(({ live }) => nameOf(live)),
    enforces: listObservingRoots(scope),
  };
}

/** @throws {AgentError} */
export async function describeBack(
  scope: SwitchScope,
  invocation: Invocation,
): Promise<ToolChanges> {
  const { selected, statuses } = scope.situation;
  const ours = selected.filter((each) => !scope.isLeftToTool(each));
  const syncs: ToolChanges[] = [];
  for (const stack of selected) syncs.push(await predictSync(stack, scope, invocation));
  return {
    pausedBefore: listPausedBefore(scope),
    toolHooks: syncs.flatMap(({ toolHooks = [] }) => toolHooks),
    regenerated: syncs.flatMap(({ regenerated = [] }) => regenerated),
    notInSync: ours.flatMap(({ name, parent }) => {
      const status = statuses.get(name);
      return status && !parent?.isManualInTool && listOwnReasons(status).length > 0 ? name : [];
    }),
    orphaned: ours.flatMap(({ name }) => {
      const key = scope.keys.get(name);
      return key && !scope.lineageOf(key).some((each) => scope.live.has(each)) ? name : [];
    }),
    cancels: listCancelledDeletions(scope).map(({ live }) => nameOf(live)),
    starts: listStarts(scope).map(({ live }) => nameOf(live)),
    resumes: [...scope.moving].filter(isPausedBySwitch).map(nameOf),
  };
}

function listPausedBefore({ moving }: SwitchScope): readonly string[] {
  return [...moving].filter((each) => isPaused(each) && !isPausedBySwitch(each)).map(nameOf);
}

/** The hooks and generated values of a stack that the tool will sync once it is resumed. */
async function predictSync(
  stack: StackConfig,
  scope: SwitchScope,
  { context, loaded }: Invocation,
): Promise<Pick<ToolChanges, "toolHooks" | "regenerated">> {
  const live = scope.objectOf(stack);
  const { kind = "" } = stack.parent?.tool?.id ?? {};
  // A busy one may have been resumed by an earlier run, with its hooks still to come.
  const isIdle = live !== undefined && !isPaused(live) && !isBusy(live) && !scope.isStopped(live);
  if (isIdle || stack.parent?.isRemoved || !["Application", "HelmRelease"].includes(kind)) {
    return {};
  }
  const checkout = await checkOutForCluster(stack, loaded.config, context, loaded.preview ?? {});
  if (!checkout.ok) return { toolHooks: [`unknown, because ${stack.name} does not render`] };
  const { manifests } = checkout.value.desired;
  const generated = manifests.filter(
    ({ hook, rendering }) => !hook && rendering?.generated?.length,
  );
  if (!willSync(stack, scope, generated.length > 0)) return {};
  return {
    toolHooks: manifests
      .filter(({ hook }) => hook?.isTask && !hook.trigger && hook.operations.includes("upgrade"))
      .map(({ id, hook }) => `${hook?.keyInGit ?? objectKey(id)} (${stack.name})`),
    regenerated: generated.map(({ id }) => `${objectKey(id)} (${stack.name})`),
  };
}

/**
 * Flux upgrades a release whose last record is not its own. Argo CD syncs what differs from its render, and each
 * of its renders has new random values.
 */
function willSync(stack: StackConfig, scope: SwitchScope, hasRandomValues: boolean): boolean {
  const [live, status] = [scope.objectOf(stack), scope.situation.statuses.get(stack.name)];
  if (stack.parent?.tool?.name === "argocd") {
    return stack.apply.manual !== true && (hasRandomValues || status?.inSync !== true);
  }
  return (
    status?.inSync !== true ||
    status.helmRevision !== numberAt(live, "status", "history", 0, "version") ||
    textAt(live, "spec", "chart", "spec", "reconcileStrategy") === "Revision"
  );
}

export function renderChanges(changes: ToolChanges, showsAll: boolean, palette: Palette): string {
  const sections = Object.entries(TITLES).flatMap(([key, text]): (readonly Line[])[] => {
    const [, items = []] = Object.entries(changes).find(([each]) => each === key) ?? [];
    const isCut = !showsAll && ["pauses", "resumes"].includes(key) && items.length > ROUTINE_MAX;
    const lines = isCut ? [`${countText(items.length, "object")}: ${listText(items, 3)}`] : items;
    if (lines.length === 0) return [];
    return [[[{ text, tone: "strong" }], ...lines.map((each) => [`  ${each}`])]];
  });
  return paintSections(sections, palette);
}
