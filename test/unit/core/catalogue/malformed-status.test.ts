import { expect, test } from "vitest";
import {
  isJsonList,
  isJsonObject,
  type Json,
  listAt,
  objectAt,
} from "../../../../src/core/model/object/json.ts";
import { findMalformedField } from "../../../../src/core/rollout/health/health.ts";
import { assessState, parseState, readStates } from "../../../support/rollout/health-states.ts";

/** Copies of a value in which one part has the wrong shape. */
function malformedCopies(value: Json): readonly Json[] {
  if (isJsonList(value)) {
    const nestedCopies = value.flatMap((item, index) =>
      malformedCopies(item).map((each) => value.with(index, each)),
    );
    return ["x", 7, { x: value }, ...nestedCopies];
  }
  if (!isJsonObject(value)) return [[value], { x: value }];
  const copiesWithMalformedField = Object.entries(value).flatMap(([key, member]) =>
    malformedCopies(member).map((each) => ({ ...value, [key]: each })),
  );
  return ["x", 7, [value], ...copiesWithMalformedField];
}

test.each(["catalogue", "conventions"])(
  "no unhealthy fixture in %s becomes ready when a part of its status is malformed",
  (name) => {
    const states = readStates(name)
      .filter(
        (state) => assessState(state) !== "ready" && findMalformedField(state.object) === undefined,
      )
      .flatMap((state) =>
        malformedCopies(state.object["status"] ?? {}).map((status) => ({
          ...state,
          title: `${state.kind} ${JSON.stringify(status)}`,
          object: { ...state.object, status },
        })),
      );
    expect(states.length).toBeGreaterThan(100);
    const wronglyReady = states.filter((each) => assessState(each) === "ready");
    expect(wronglyReady.map(({ title }) => title)).toEqual([]);
  },
);

// Each row is `<expected health> | <conditions> | <other status fields>`.
test.each([
  "waiting | | status: active, specStatus: [Invalid]",
  "waiting | | status: active, specStatus: {spec: Invalid}",
  "waiting | Ready=True | currentState: [Updating the version]",
  "waiting | Ready=True | jobStatus: {state: [Restarting]}",
  "waiting | Ready=True | health: {status: {disk: Degraded}}",
  "waiting | Available=True | lastOperation: {state: [Processing]}",
  "waiting | Available=True | clusters: [{health: Healthy}, {health: {a: Unhealthy}}]",
  "ready | | status: active, specStatus: []",
  "ready | | status: active, nodeStatus: [{name: a}]",
  "ready | | status: active, replicaStatus: {mode: streaming, lastResult: Failed}",
  "ready | | status: active, httpStatus: 200, previousState: [Failed]",
])(
  "a status field of an unexpected type prevents readiness only if it may hide a failure: %s",
  (line) => {
    const state = parseState("Thing.example.com", line);
    expect(assessState(state)).toBe(state.expectedVerdict);
  },
);

// Real operators put a message on healthy conditions too. The fixtures omit it, so we add one.
test.each(["catalogue", "conventions"])(
  "every ready fixture in %s stays ready when its conditions have a message",
  (name) => {
    const states = readStates(name).filter(({ expectedVerdict }) => expectedVerdict === "ready");
    const wronglyNotReady = states.filter((state) => {
      const status = objectAt(state.object, "status");
      const conditions = listAt(status, "conditions")
        .filter(isJsonObject)
        .map((each) => ({ message: "it is defined correctly", ...each }));
      const object = { ...state.object, status: { ...status, conditions } };
      return conditions.length > 0 && assessState({ ...state, object }) !== "ready";
    });
    expect(states.length).toBeGreaterThan(20);
    expect(wronglyNotReady.map(({ title }) => title)).toEqual([]);
  },
);
