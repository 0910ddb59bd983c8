import {
  isJsonObject,
  type JsonObject,
  listAt,
  numberAt,
  textAt,
} from "../../../src/core/model/object/json.ts";
import type { ControllerFixture } from "../embedded/controller-fixture.ts";

/** The address of the pod under test. */
export const TEST_POD = { apiVersion: "v1", kind: "Pod", name: "one" };

/**
 * Formats the pod's state: `Running ready main=running`, or `Pending main=ErrImagePull r2` after
 * two restarts.
 */
export function briefPod(context: ControllerFixture): string {
  const live = context.get(TEST_POD);
  if (live === undefined) return "gone";
  const readyCondition = listAt(live, "status", "conditions").find(
    (each) => textAt(each, "type") === "Ready",
  );
  const states = [
    ...listAt(live, "status", "initContainerStatuses"),
    ...listAt(live, "status", "containerStatuses"),
  ].map((each) => {
    const state =
      textAt(each, "state", "waiting", "reason") ??
      textAt(each, "state", "terminated", "reason") ??
      "running";
    const restarts = numberAt(each, "restartCount") ?? 0;
    return `${textAt(each, "name")}=${state}${restarts === 0 ? "" : ` r${restarts}`}`;
  });
  return [
    textAt(live, "status", "phase"),
    ...(textAt(readyCondition, "status") === "True" ? ["ready"] : []),
    ...states,
  ].join(" ");
}

/** Changes the image of the pod's only container in place. */
export function setImage(context: ControllerFixture, image: string): void {
  const [container] = listAt(context.get(TEST_POD), "spec", "containers").filter(isJsonObject);
  context.patch(TEST_POD, { spec: { containers: [{ ...container, image }] } });
}

export function containers(image: string, overrides: JsonObject = {}): JsonObject {
  return { containers: [{ name: "main", image, ...overrides }] };
}
