import { listAt, numberAt, objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { createdAt } from "../../../../src/core/model/object/live-object.ts";
import type { ClusterContext } from "../../kinds/model/resource.ts";
import { requireLive } from "../call/identity.ts";
import type { CallResult, ObjectCall } from "../call/object-call.ts";

const NOTICE = "This cluster is embedded in Lockstep: its pods are simulated, so they log nothing.";

/** Handles `pods/log`. No container really runs, so the log only says that, or why the container has failed. */
export function readLog(call: ObjectCall, context: ClusterContext): CallResult {
  const pod = requireLive(call, context);
  const name = call.query.get("container");
  const status = ["containerStatuses", "initContainerStatuses"]
    .flatMap((key) => listAt(pod, "status", key))
    .find((each) => name === null || textAt(each, "name") === name);
  const exit =
    objectAt(status, "state", "terminated") ?? objectAt(status, "lastState", "terminated");
  const code = numberAt(exit, "exitCode") ?? 0;
  const lines =
    code === 0
      ? [NOTICE]
      : [
          `INFO starting ${textAt(status, "image")}`,
          "ERROR the simulated cluster fails every image whose tag starts with crash- or fail-",
          `FATAL exiting with code ${code}`,
        ];
  const time = textAt(exit, "finishedAt") ?? createdAt(pod);
  const prefix = call.query.get("timestamps") === "true" ? `${time} ` : "";
  const text = lines.map((line) => `${prefix}${line}\n`).join("");
  return { code: 200, body: {}, text, warnings: [] };
}
