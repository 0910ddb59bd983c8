import { APPLIERS } from "../../catalogue/delivery/tracking.ts";
import type { StackConfig } from "../../config/agent-config.ts";
import type { Manifest } from "../../manifests/manifest.ts";
import { objectKey } from "../../model/object/object-id.ts";
import type { ObjectStatus, StackStatus } from "../../state/status/status-document.ts";
import { orderPrunes } from "./prune-steps.ts";
import { orderSteps } from "./steps.ts";

/** An object that a switch from Flux or Argo CD acts on. It holds no values, so that it can hold no secret. */
export interface SwitchEffect {
  readonly stack: string;
  readonly id: string;
  /** For fields: their pointers, as in the plan's diff. */
  readonly paths?: readonly string[];
  /** The stack is manual, so this happens at its next `lockstep sync`. */
  readonly awaitsApproval?: true;
}

/** What a switch does besides changing who owns the objects. */
export type SwitchEffects = Readonly<
  Record<
    "restarts" | "hooks" | "removedFields" | "changedFields" | "created" | "deleted",
    readonly SwitchEffect[]
  >
>;

/** What was planned, by the stack's name. */
export type StackContents = ReadonlyMap<
  string,
  { readonly config: StackConfig; readonly manifests: readonly Manifest[] }
>;

/** Whether Flux or Argo CD still runs the stack, or still owns some of its objects. */
export function precedesSwitch({ objects, otherAgent }: StackStatus): boolean {
  const managers = new Set([...APPLIERS.values()].map(({ manager }) => manager));
  return (
    otherAgent?.state === "running" ||
    objects.some(({ takesOver = [] }) => takesOver.some((each) => managers.has(each)))
  );
}

/** @param plans Planned with diffs, and as if the switch had happened. */
export function findSwitchEffects(
  plans: readonly StackStatus[],
  contents: StackContents,
): SwitchEffects {
  const steps = orderSteps(plans);
  const tasks = new Set<string>(
    [...contents.values()]
      .flatMap(({ manifests }) => manifests)
      .flatMap(({ hook, id }) => (hook?.isTask ? objectKey(id) : [])),
  );
  const writes = plans.flatMap((plan) =>
    plan.objects.filter(isWritten).map((object) => ({ object, effect: effectOf(plan, object) })),
  );
  const others = writes.filter(({ object }) => !tasks.has(object.id));
  function effectOf({ name }: StackStatus, { id }: { readonly id: string }): SwitchEffect {
    const isManual = contents.get(name)?.config.apply.manual === true;
    return { stack: name, id, ...(isManual && { awaitsApproval: true }) };
  }
  function select(from: typeof writes, test: (object: ObjectStatus) => boolean) {
    return from.flatMap(({ object, effect }) => (test(object) ? effect : []));
  }
  function selectFields(areRemoved: boolean): readonly SwitchEffect[] {
    return others.flatMap(({ object: { diff }, effect }) => {
      const paths = (diff?.source === "server" ? diff.fields : [])
        .filter(({ after }) => (after === undefined) === areRemoved)
        .map(({ path }) => path);
      return paths.length === 0 ? [] : { ...effect, paths };
    });
  }
  return {
    restarts: select(others, (each) => each.restartsPods === true || each.action === "restart"),
    hooks: select(writes, ({ id }) => tasks.has(id)),
    removedFields: selectFields(true),
    changedFields: selectFields(false),
    created: select(others, (each) => each.diff?.isNew === true || each.action === "recreate"),
    deleted: [
      ...select(others, ({ action }) => action === "recreate"),
      ...plans.flatMap((plan) =>
        [...orderPrunes(plan, steps).keys()].map((id) => effectOf(plan, { id })),
      ),
    ],
  };
}

function isWritten({ action, mode }: ObjectStatus): boolean {
  return action !== "keep" && action !== "skip" && mode !== "observe" && mode !== "off";
}
