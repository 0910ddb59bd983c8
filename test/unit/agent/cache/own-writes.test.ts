import { expect, test, vi } from "vitest";
import { Watches } from "../../../../src/agent/cache/watches.ts";
import { namedSelection } from "../../../../src/agent/runtime/selections.ts";
import { idOf } from "../../../../src/core/model/object/live-object.ts";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";

function stateAt(version: number) {
  const metadata = { name: "state", namespace: "agents", uid: "1", resourceVersion: `${version}` };
  return { apiVersion: "v1", kind: "ConfigMap", metadata };
}

/** Writes over version 1, while the cluster gets the `versions`. Another client then writes the last version. */
async function countWakes(versions: readonly number[], isWritten: boolean) {
  const { clock, cluster, reconciler } = openFakeStack();
  cluster.put(stateAt(1));
  const wake = vi.fn<() => void>();
  const ports = { clock, cluster: reconciler.setup.ports.agentCluster };
  const watches = new Watches(ports, { add: wake, requestPass: wake });
  watches.set([namedSelection({ id: idOf(stateAt(1)), apiVersion: "v1" })]);
  await clock.advance(100);
  wake.mockClear();
  await watches.withoutEcho(stateAt(1), async () => {
    for (const version of versions) {
      cluster.put(stateAt(version));
      await clock.advance(100);
    }
    return isWritten;
  });
  const during = wake.mock.calls.length;
  cluster.put(stateAt(9));
  await clock.advance(100);
  return { during, after: wake.mock.calls.length - during };
}

test.each([
  { when: "is the next version", versions: [2], isWritten: true, during: 0 },
  { when: "is retried after another client's", versions: [2, 3], isWritten: true, during: 1 },
  { when: "is given up after another client's", versions: [2], isWritten: false, during: 1 },
  { when: "is not needed", versions: [], isWritten: false, during: 0 },
])("a write without an echo that $when hides no other write", async (row) => {
  expect(await countWakes(row.versions, row.isWritten)).toEqual({ during: row.during, after: 1 });
});
