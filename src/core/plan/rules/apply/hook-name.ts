import { isHookTask } from "../../../manifests/hook-annotations.ts";
import { holdWith, PASS } from "../rule.ts";
import type { ApplyCheck, ObjectSubject } from "./subject.ts";

/** Holds a hook if an unrelated object has its name, because the run would delete that object. */
export function checkHookName({ item, context }: ObjectSubject): ApplyCheck {
  const { profile } = context.snapshot.rules;
  if (item.live === undefined || item.isMember || isHookTask(item.live, profile)) return PASS;
  const message = `${item.key} already exists and is not a hook; delete it or rename the hook`;
  return holdWith({ error: { code: "not-ours", message, retry: "after-change" } }, "event");
}
