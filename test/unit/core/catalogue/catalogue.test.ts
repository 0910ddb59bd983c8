import { describe, expect, test } from "vitest";
import { stringify } from "yaml";
import { CATALOGUE } from "../../../../src/core/catalogue/catalogue.ts";
import { compileHealth } from "../../../../src/core/config/health-rules.ts";
import { parseConfig } from "../../../../src/core/config/parsing/parser.ts";
import { assessHealth } from "../../../../src/core/rollout/health/health.ts";
import { indexHealthRules } from "../../../../src/core/rollout/health-rule.ts";
import { briefVerdict, rolloutStatusOf } from "../../../support/rollout/builders.ts";
import { assessState, parseState, readStates } from "../../../support/rollout/health-states.ts";

/** Fixtures of object states, each labelled `ready`, `waiting` or `failed`. */
const STATE_FIXTURES = readStates("catalogue");
const HEALTH_ENTRIES = CATALOGUE.flatMap(({ health = [] }) => health);

function parseStack(stackConfig: object): ReturnType<typeof parseConfig> {
  const stacks = [
    { name: "shop", source: { url: "https://git.example/shop.git" }, ...stackConfig },
  ];
  const config = { cluster: { name: "demo", connect: "embedded" }, stacks };
  return parseConfig(stringify(config, { aliasDuplicateObjects: false }), "config.yaml");
}

test.each(CATALOGUE)(
  "$name cites its documentation and is valid stack configuration",
  ({ name: _name, sources, ...stackConfig }) => {
    expect(sources.length).toBeGreaterThan(0);
    const parsed = parseStack(stackConfig);
    expect(parsed.ok ? [] : parsed.problems).toEqual([]);
  },
);

test("no kind has two health entries", () => {
  const kinds = HEALTH_ENTRIES.map(({ kind }) => kind);
  expect(kinds).toEqual([...new Set(kinds)]);
});

test.each(STATE_FIXTURES.map((state) => [state.title, state] as const))(
  "the catalogue assesses the fixture %s as labelled",
  (_title, state) => {
    expect(assessState(state)).toBe(state.expectedVerdict);
  },
);

test.each(CATALOGUE.filter(({ health }) => health !== undefined))(
  "$name has ready, waiting and failed fixtures",
  ({ health = [] }) => {
    const index = indexHealthRules(health);
    const labels = STATE_FIXTURES.filter(({ kind }) => index.get(kind) !== undefined).map(
      ({ expectedVerdict }) => expectedVerdict,
    );
    expect(new Set(labels)).toEqual(new Set(["ready", "waiting", "failed"]));
  },
);

test("every result that a rule can give has a fixture", () => {
  const index = indexHealthRules(HEALTH_ENTRIES);
  const testedResults = new Set(
    STATE_FIXTURES.map(
      ({ kind, expectedVerdict }) => `${index.get(kind)?.kind} ${expectedVerdict}`,
    ),
  );
  const possibleResults = HEALTH_ENTRIES.flatMap(({ kind, ready, failed }) => [
    ...(ready === undefined ? [] : [`${kind} ready`]),
    ...(ready === undefined || ready === "true" ? [] : [`${kind} waiting`]),
    ...(failed === undefined ? [] : [`${kind} failed`]),
  ]);
  expect(possibleResults.filter((each) => !testedResults.has(each))).toEqual([]);
});

// Columns: the kind, the object's status, and the message. A status is written as
// `| <conditions, each as Type=Status:Reason> | <other status fields>`.
test.each([
  [
    "Rollout.argoproj.io",
    "| | phase: Degraded, message: aborted",
    "failed: phase Degraded: aborted",
  ],
  [
    "RabbitmqCluster.rabbitmq.com",
    "| AllReplicasReady=False:Starting ReconcileSuccess=True",
    "NotReady: AllReplicasReady is False: Starting",
  ],
  [
    "HTTPRoute.gateway.networking.k8s.io",
    `| | parents: [{}, {conditions: [{type: Accepted, status: "False", reason: UnsupportedValue, message: why}]}]`,
    "failed: status.parents[1].Accepted is False: UnsupportedValue: why",
  ],
])("the message for a %s quotes the fields that determine its health", (kind, line, expected) => {
  expect(briefVerdict(assessHealth(rolloutStatusOf(parseState(kind, line).object)))).toBe(expected);
});

const KIND = "Pool.example.org";
const SCALER = {
  kind: "Scaler.example.org",
  version: "v1",
  target: KIND,
  targetName: "spec.pool",
  fields: [],
};

test.each([
  [
    { apply: { neverRecreate: [{ kind: KIND, unless: "spec.keep contains" }] } },
    "is missing a value",
  ],
  [
    { external: { endpoints: [{ kind: KIND, path: "status", version: "v" }] } },
    "is not a valid URL path",
  ],
  [
    { external: { endpoints: [{ kind: KIND, path: "/", version: "v." }] } },
    "is missing a field name",
  ],
  [
    { ownership: { autoscalers: [{ ...SCALER, items: "spec.sets[0]" }] } },
    "is not a valid field path",
  ],
  [
    { associations: [{ kind: "*.example.org", field: "spec.a", target: KIND }] },
    "has a kind pattern",
  ],
])("the configuration %j is rejected", (stackConfig, expectedMessage) => {
  expect(parseStack(stackConfig)).toMatchObject({
    problems: [{ what: expect.stringContaining(expectedMessage) }],
  });
});

describe("a stack's health rule for a catalogue kind", () => {
  const kind = "Rollout.argoproj.io";
  // Columns: title, the stack's `health` entries, the object's status, and the verdict.
  test.each([
    [
      "ready replaces the catalogue entry",
      [{ kind, ready: "status.up" }],
      "phase: Degraded, up: true",
      "ok",
    ],
    [
      "failed adds a failure condition to the entry",
      [{ kind, failed: "status.down" }],
      "phase: Healthy, down: true",
      "failed",
    ],
    [
      "failed keeps the entry's own failure conditions",
      [{ kind, failed: "status.down" }],
      "phase: Degraded",
      "failed",
    ],
    [
      "progressing adds a waiting condition to the entry",
      [{ kind, progressing: "status.busy" }],
      "phase: Healthy, busy: true",
      "waiting",
    ],
    [
      "the generation can be ignored",
      [{ kind, observedGeneration: "ignored" }],
      "phase: Healthy, observedGeneration: 1",
      "ok",
    ],
    [
      "the generation can be required",
      [{ kind, observedGeneration: "required" }],
      "phase: Healthy",
      "waiting",
    ],
    [
      "contains finds a part of a string",
      [{ kind, ready: `status.a contains "up"` }],
      "a: it is up",
      "ok",
    ],
    [
      "contains finds only whole items of a list",
      [{ kind, ready: `status.a contains "up"` }],
      "a: [setup]",
      "waiting",
    ],
    [
      "contains is unknown for other types",
      [{ kind, ready: `!(status.a contains "up")` }],
      "a: 3",
      "waiting",
    ],
    ["a pattern covers a group", [{ kind: "*.argoproj.io", ready: "true" }], "phase: Paused", "ok"],
    [
      "a pattern matches only whole DNS labels",
      [{ kind: "*.proj.io", ready: "true" }],
      "phase: Paused",
      "waiting",
    ],
    [
      "a kind wins over a pattern",
      [
        { kind: "*.argoproj.io", ready: "true" },
        { kind, ready: "false" },
      ],
      "phase: Healthy",
      "waiting",
    ],
  ])("%s", (_title, health, status, expected) => {
    const parsed = parseStack({ health });
    if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
    const rule = compileHealth(parsed.value.config.stacks[0].health).health.get(kind);
    const { object } = parseState(kind, `| | ${status}`);
    expect(assessHealth(rolloutStatusOf(object, { rule })).kind).toBe(expected);
  });

  test.each([
    [{ kind, ready: "condition()" }, "is missing a condition type"],
    [{ kind, ready: "all(status.parents)" }, "is missing a comma"],
    [{ kind, ready: "status.phase in []" }, "is missing a value"],
    [{ kind, ready: `status.phase in "Ready"` }, "is missing a list"],
    [{ kind, progressing: `status.phase in ["Ready"` }, "is missing a closing square bracket"],
    [{ kind, ready: `${"any(a, ".repeat(30)}b${")".repeat(30)}` }, "is nested too deeply"],
    [{ kind: "*", ready: "true" }, "is not a valid kind"],
    [{ kind: "*.*.io", ready: "true" }, "is not a valid kind"],
    [{ kind: "*.a.io", version: { declared: "spec.v", running: "status.v" } }, "kind pattern"],
  ])("the health entry %j is rejected", (entry, expectedMessage) => {
    expect(parseStack({ health: [entry] })).toMatchObject({
      problems: [{ what: expect.stringContaining(expectedMessage) }],
    });
  });
});
