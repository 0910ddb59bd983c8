import { escapePathComponent } from "fast-json-patch";
import { listText } from "../../core/model/base/text.ts";
import { resourceVersionOf } from "../../core/model/object/live-object.ts";
import {
  hasFailed,
  parseHookState,
  RETRY_HOOKS_ANNOTATION,
} from "../../core/rollout/hooks/state.ts";
import { listFailedHooks } from "../../core/state/status/status-predicates.ts";
import type { Reconciler } from "../reconcile/reconciler.ts";
import { retryConflicts } from "../runtime/errors.ts";
import type { ActionOutcome } from "./controls.ts";

const NAMES_MAX = 5;

/**
 * Asks the leader to run the stack's failed hooks again. The request is a digest of the recorded runs, so
 * asking twice about one failure runs them once.
 * @throws {ClusterError}
 */
export async function retryHooks(stack: Reconciler): Promise<ActionOutcome> {
  // The leader may write the state between the read and the patch.
  return retryConflicts(async () => requestRetry(stack).finally(() => stack.state.invalidate()));
}

async function requestRetry({
  setup: { config, ports, userPortsFor },
  holds,
  state,
}: Reconciler): Promise<ActionOutcome> {
  const status = await state.readStatus();
  const { content, live = {} } = await state.read();
  const runs = [...(parseHookState(content.hooks)?.runs.values() ?? [])];
  // A retry is recorded in the runs before it shows in the status.
  const failed = status && runs.some((each) => hasFailed(each)) ? listFailedHooks(status) : [];
  if (failed.length === 0) {
    return { outcome: "refused", message: `${config.name} has no failed hook` };
  }
  if (holds.suspension !== undefined) {
    return { outcome: "refused", message: "the stack is suspended; resume it first" };
  }
  const path = `/metadata/annotations/${escapePathComponent(RETRY_HOOKS_ANNOTATION)}`;
  await userPortsFor(config).agentCluster.patchMetadata({
    ref: state.ref,
    patch: [
      { op: "add", path, value: ports.digest(content.hooks).slice(-16) },
      { op: "replace", path: "/metadata/resourceVersion", value: resourceVersionOf(live) },
    ],
  });
  // A sync also applies the stack's other changes and its children's, which a retry must not.
  const when = status?.suspended?.manual === true ? " once the stack is approved again" : "";
  const message = `${config.name}: retrying ${listText(failed, NAMES_MAX)}${when}`;
  return { outcome: "done", message };
}
