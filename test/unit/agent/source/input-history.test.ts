import { expect, test } from "vitest";
import { InputHistory, type Inputs } from "../../../../src/agent/source/input-history.ts";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";

function inputsOf(replicas: number, apiVersions = ["v1"]): Inputs {
  const helm = { releaseName: "shop", valuesFiles: [], values: { replicas } };
  return { helm, capabilities: { kubeVersion: "v1.34.0", apiVersions } };
}

/** Adds the inputs in turn, and reads the history again after each. */
async function record(...all: readonly Inputs[]) {
  const { cluster, reconciler } = openFakeStack();
  const history = new InputHistory(reconciler.setup);
  let entries = await history.read();
  for (const inputs of all) {
    await history.add(inputs);
    entries = await history.read();
  }
  return { entries, writes: cluster.requests.filter((line) => !line.startsWith("read ")) };
}

test("entries share equal capabilities, and keep different ones", async () => {
  const all = [inputsOf(1, ["apps/v1"]), inputsOf(2), inputsOf(3)];
  const { entries } = await record(...all);
  expect(entries).toMatchObject(all.toReversed());
  expect(entries[1].capabilities).toBe(entries[0].capabilities);
});

test("only a changed history is written", async () => {
  const { writes } = await record(inputsOf(1), inputsOf(1), inputsOf(2), inputsOf(2));
  expect(writes.map((line) => line.split(" ")[0])).toEqual(["create", "apply"]);
});
