import { objectLogPath, objectPath } from "../../agent/runtime/page-paths.ts";
import { parseObjectId } from "../../core/model/object/object-id.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { isNotStarted } from "../../core/report/steps/repairs.ts";
import { reasonLabel } from "../../core/rollout/stall-reasons.ts";
import type { ObjectStatus } from "../../core/state/status/status-document.ts";
import { explainCause } from "../../core/state/wording/stalls.ts";
import { ago } from "../html/elements.ts";
import { icon } from "../html/icon.ts";
import type { ElementContent } from "../html/node.ts";
import { sentence, uncut } from "../html/sentence.ts";
import { html } from "../html/tags.ts";
import { logCommand, mayReadLogs } from "./kubectl.ts";
import { hasApiError, type StackContext } from "./stack-context.ts";

/** With these reasons, no container has run. */
const NEVER_STARTED = /Image|^CreateContainer|^Unschedulable$/;

/** The object without what the head of the stack's page says about it. */
export function withoutHeadFacts(
  object: ObjectStatus,
  { failures, stack: { status } }: StackContext,
): ObjectStatus {
  const { cause: _cause, ...withoutCause } = object;
  const { warning: _warning, ...withoutBoth } = withoutCause;
  if (failures.includes(object)) return isWarningEvidence(object) ? withoutBoth : withoutCause;
  return hasApiError(object, status) ? withoutCause : object;
}

/** A back-off only repeats the cause, and so does the Event of a pod that could not be pulled or scheduled. */
function isWarningEvidence({ cause, warning }: ObjectStatus): boolean {
  return (
    !["", "BackOff"].includes(warning?.reason ?? "") && !NEVER_STARTED.test(cause?.reason ?? "")
  );
}

export function renderEvent({
  at,
  message,
  reason,
}: NonNullable<ObjectStatus["warning"]>): ElementContent {
  return [reason && `${reason}: `, uncut(message), at && [" ", html.small(ago(at))]];
}

export function renderFailures({ failures, name, stack }: StackContext): ElementContent {
  return failures.map((object) =>
    html.div(
      { class: "failure", "data-tone": "bad" },
      html.h3(
        icon("cross"),
        html.span(
          html.a({ href: objectPath(stack.status.name, object.id) }, name(object.id)),
          ` ${reasonLabel(object.cause?.reason ?? "")}`,
        ),
      ),
      html.p(renderCause(object, stack)),
      object.warning && isWarningEvidence(object) && html.p(renderEvent(object.warning)),
    ),
  );
}

/** Why an object is stalled, and how to read the log if there may be one. */
export function renderCause({ cause, id }: ObjectStatus, stack: PageStack): ElementContent {
  if (cause === undefined) return undefined;
  const hasLog = cause.pod !== "" && !NEVER_STARTED.test(cause.reason) && !isNotStarted(cause);
  const text = explainCause({ ...cause, message: cause.finding ?? cause.message });
  return [sentence(text), hasLog && pointToLog(id, cause, stack)];
}

function pointToLog(
  id: string,
  { container = "", pod, reason }: NonNullable<ObjectStatus["cause"]>,
  stack: PageStack,
): ElementContent {
  const { namespace = "" } = parseObjectId(id) ?? {};
  if (mayReadLogs(stack, namespace)) {
    const link = html.a({ class: "button", href: objectLogPath(stack.status.name, id) }, "Log");
    return [" ", html.span({ class: "step" }, link)];
  }
  const command = logCommand({ namespace, pod, container }, reason.startsWith("CrashLoop"));
  // Without a login, the next step has the command.
  return stack.verbs !== undefined && [" Read the log with ", command, "."];
}
