import { z } from "zod";
import { stackObjectName } from "../../model/base/stack-object-name.ts";
import { truncate } from "../../model/base/text.ts";
import { parseJson } from "../../model/object/json.ts";
import type { ErrorStatus, StackStatus } from "../../state/status/status-document.ts";
import { withVerdict } from "../../state/verdict/assessment.ts";

/** Above either count, the first error stands for all stacks of the Lease, which keeps it small. */
const STACKS_MAX = 200;
const ERRORS_MAX = 10;

const MESSAGE_LENGTH_MAX = 1_000;

/** Stands for the name of a state ConfigMap, so that stacks with the same cause share one message. */
const STATE_NAME = "<state>";

const signalSchema = z.array(
  z.object({ code: z.string(), message: z.string(), stacks: z.array(z.string()).optional() }),
);

/**
 * A stack whose state cannot be written cannot store that either, so its leader puts the error on the
 * stack's Lease. @returns the signal `refused`, which is empty if there is no error.
 */
export function formatRefusalSignal(errorsByStack: ReadonlyMap<string, ErrorStatus>): string {
  const errors = [...errorsByStack].map(([stack, { code, message }]) => {
    const shared = message.replaceAll(stackObjectName(stack), STATE_NAME);
    return { stack, code, message: truncate(shared, MESSAGE_LENGTH_MAX) };
  });
  const groups = [...Map.groupBy(errors, ({ message }) => message)].map(([message, group]) => ({
    code: group[0]?.code,
    message,
    stacks: group.map(({ stack }) => stack),
  }));
  if (groups.length === 0) return "";
  const isSmall = errors.length <= STACKS_MAX && groups.length <= ERRORS_MAX;
  return JSON.stringify(isSmall ? groups : [{ ...groups[0], stacks: undefined }]);
}

/** Adds the error that the signal has for the stack. Nothing else in its stored status is then current. */
export function withSignalledRefusal(status: StackStatus, signal = ""): StackStatus {
  if (signal === "") return status;
  const { data: groups = [] } = signalSchema.safeParse(parseJson(signal));
  const found = groups.find(({ stacks }) => stacks?.includes(status.name) ?? true);
  if (found === undefined) return status;
  const { code } = found;
  const message = found.message.replaceAll(STATE_NAME, stackObjectName(status.name));
  const { rollout: _, ...stored } = status;
  const others = stored.refusals.filter((each) => each.id !== "" || each.code !== code);
  const refusals = [{ id: "", code, message, service: "cluster" as const }, ...others];
  return withVerdict({ ...stored, refusals }, false);
}
