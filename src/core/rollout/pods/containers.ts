import {
  type Json,
  type JsonObject,
  listAt,
  numberAt,
  textAt,
  valueAt,
} from "../../model/object/json.ts";

/** What the kubelet says about a container. None of it is text that the container wrote. */
export interface ContainerState {
  readonly name: string;
  readonly image: string;
  /** It is ready, or has completed successfully. */
  readonly isHealthy: boolean;
  /** `Running`, or why it waits or has ended. Empty until the kubelet reports it. */
  readonly state: string;
  readonly waitingMessage: string;
  readonly restarts: number;
  readonly lastExit: { readonly reason: string; readonly code: number } | undefined;
}

/** A pod's containers, with the init containers first. */
export function listContainers(pod: JsonObject): readonly ContainerState[] {
  const specs = [...listAt(pod, "spec", "initContainers"), ...listAt(pod, "spec", "containers")];
  const names = new Set([...specs, ...statusesOf(pod)].map((each) => textAt(each, "name") ?? ""));
  return [...names].map((name) => {
    const status = findNamed(statusesOf(pod), name);
    const exit = lastExitOf(status);
    const code = numberAt(exit, "exitCode");
    const isRunning = valueAt(status, "state", "running") !== undefined;
    const hasCompleted = numberAt(status, "state", "terminated", "exitCode") === 0;
    const [reason = ""] = ["waiting", "terminated"].flatMap(
      (state) => textAt(status, "state", state, "reason") ?? [],
    );
    return {
      name,
      image: textAt(findNamed(specs, name), "image") ?? "",
      isHealthy: hasCompleted || valueAt(status, "ready") === true,
      state: isRunning ? "Running" : reason,
      waitingMessage: withoutPodId(textAt(status, "state", "waiting", "message") ?? ""),
      restarts: numberAt(status, "restartCount") ?? 0,
      lastExit: code === undefined ? undefined : { code, reason: textAt(exit, "reason") ?? "" },
    };
  });
}

/** `last exited with code 137 (OOMKilled)`. */
export function describeExit({ code, reason }: NonNullable<ContainerState["lastExit"]>): string {
  return `last exited with code ${code}${reason === "" ? "" : ` (${reason})`}`;
}

/** What a container wrote when it last exited. It is as private as the container's log. */
export function terminationMessageOf(pod: JsonObject, container: string): string {
  return textAt(lastExitOf(findNamed(statusesOf(pod), container)), "message") ?? "";
}

/** Removes the kubelet's `pod=<name>_<namespace>(<uid>)` from a message about a known pod. */
export function withoutPodId(message: string): string {
  return message.replace(/ (?:in pod |pod=)[\w.-]{1,320}\([\da-f-]{36}\)$/, "");
}

function statusesOf(pod: JsonObject): readonly Json[] {
  return ["initContainerStatuses", "containerStatuses"].flatMap((key) =>
    listAt(pod, "status", key),
  );
}

function findNamed(items: readonly Json[], name: string): Json | undefined {
  return items.find((each) => (textAt(each, "name") ?? "") === name);
}

function lastExitOf(status: Json | undefined): Json | undefined {
  return valueAt(status, "state", "terminated") ?? valueAt(status, "lastState", "terminated");
}
