import { expect, test } from "vitest";
import { readControls } from "../../../../src/agent/state/controls-copy.ts";
import { controlsRef, renderControlsLease } from "../../../../src/core/state/objects/controls.ts";
import { stateConfigMapId } from "../../../../src/core/state/objects/state-config-map.ts";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";

test("stacks that start together read their copies with one list", async () => {
  const { cluster, reconciler } = openFakeStack();
  const ids = Array.from({ length: 40 }, (_, index) => stateConfigMapId(`s${index}`, "agents"));
  const controls = { suspendedWith: ["other"] };
  const ref = controlsRef(stateConfigMapId("s7", "agents"));
  cluster.put(renderControlsLease(ref, JSON.stringify(controls)));
  const { agentCluster } = reconciler.setup.ports;
  const copies = await Promise.all(ids.map(async (id) => readControls(agentCluster, id)));
  expect(copies).toEqual(ids.map((_, index) => (index === 7 ? controls : undefined)));
  expect(cluster.requests).toHaveLength(1);
});
