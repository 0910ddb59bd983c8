import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/core/model/object/json.ts";
import {
  EMPTY_STORED_STATE,
  isForeignApplySet,
  readStoredState,
  renderStateConfigMap,
  type StoredState,
  stateConfigMapId,
} from "../../../../../src/core/state/objects/state-config-map.ts";
import { yaml } from "../../../../support/plan/graph-builders.ts";

const id = stateConfigMapId("shop", "agents");
const identity = { id, stack: "shop", applySetId: "applyset-x-v1", version: "1.2.3" };

function configMapWith(metadata: string): JsonObject {
  return { apiVersion: "v1", kind: "ConfigMap", metadata: yaml(metadata) };
}

describe("the state ConfigMap", () => {
  test("is a ConfigMap in the agent's namespace with the keys that kubectl writes", () => {
    const state: StoredState = {
      scope: { kinds: ["ConfigMap", "Deployment.apps"], namespaces: ["bar", "shop"] },
      revision: "c0ffee",
      status: "{}",
      confirmedPrune: "",
      endedJobs: new Map(),
      undoneJobs: new Map(),
      fights: "",
      edits: "",
      hooks: "",
      release: "",
      receipts: "",
      restarts: "",
      suspension: undefined,
    };
    expect(renderStateConfigMap(state, identity)).toEqual(
      yaml(`
        apiVersion: v1
        kind: ConfigMap
        metadata:
          name: lockstep-shop
          namespace: agents
          labels:
            applyset.kubernetes.io/id: applyset-x-v1
            lockstep.dev/parent-of: shop
          annotations:
            applyset.kubernetes.io/tooling: lockstep/1.2.3
            applyset.kubernetes.io/contains-group-kinds: ConfigMap,Deployment.apps
            applyset.kubernetes.io/additional-namespaces: bar,shop
        data: { revision: c0ffee, status.json: "{}", version: "8" }`),
    );
  });

  test("survives a round trip", async () => {
    const words = fc.array(fc.stringMatching(/^[a-z][a-z.-]{0,9}$/), { maxLength: 4 });
    const states = fc.record({
      scope: fc.record({ kinds: words, namespaces: words }),
      revision: fc.string(),
      status: fc.string(),
      confirmedPrune: fc.string(),
      suspension: fc.option(
        fc.record({ reason: fc.string(), until: fc.string(), since: fc.string({ minLength: 1 }) }),
        { nil: undefined },
      ),
      fights: fc.string(),
      edits: fc.string(),
      hooks: fc.string(),
      release: fc.string(),
      receipts: fc.string(),
      restarts: fc.string(),
      undoneJobs: fc.constant(
        new Map([["Job.batch/a/b", { outcome: "failed", desiredHash: "0".repeat(16) }]]),
      ),
      endedJobs: fc
        .dictionary(
          fc.stringMatching(/^Job\.batch\/[a-z]{1,9}\/[a-z]{1,9}$/),
          fc.record({
            desiredHash: fc.stringMatching(/^[0-9a-f]{16}$/),
            outcome: fc.constantFrom("complete", "failed"),
          }),
        )
        .map((endedJobs) => new Map(Object.entries(endedJobs))),
    });
    await fc.assert(
      fc.property(states, (state) => {
        expect(readStoredState(renderStateConfigMap(state, identity))).toEqual(state);
      }),
    );
  });

  test.each([
    { title: "a ConfigMap with only a name", live: configMapWith("{name: a}") },
    {
      title: "data with values that are not strings",
      live: {
        ...configMapWith("{annotations: {applyset.kubernetes.io/contains-group-kinds: 7}}"),
        data: { revision: 7, "status.json": ["x"] },
      },
    },
    { title: "data that is a list", live: { ...configMapWith("{name: a}"), data: ["x"] } },
  ])("$title reads as empty", ({ live }) => {
    expect(readStoredState(live)).toEqual(EMPTY_STORED_STATE);
  });

  test.each([
    { metadata: "{name: a}", isForeign: false },
    {
      metadata: "{annotations: {applyset.kubernetes.io/tooling: lockstep/0.1.0}}",
      isForeign: false,
    },
    {
      metadata: "{annotations: {applyset.kubernetes.io/tooling: kubectl/v1.34.0}}",
      isForeign: true,
    },
    {
      metadata: "{annotations: {applyset.kubernetes.io/tooling: lockstep-fork/1}}",
      isForeign: true,
    },
    { metadata: "{labels: {applyset.kubernetes.io/id: applyset-x-v1}}", isForeign: false },
    { metadata: "{labels: {applyset.kubernetes.io/id: applyset-y-v1}}", isForeign: true },
  ])("$metadata belongs to another ApplySet: $isForeign", ({ metadata, isForeign }) => {
    expect(isForeignApplySet(configMapWith(metadata), "applyset-x-v1")).toBe(isForeign);
  });
});
