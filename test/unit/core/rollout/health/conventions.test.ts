import { expect, test } from "vitest";
import { parse } from "yaml";
import { parseExpression } from "../../../../../src/core/catalogue/expression/parser.ts";
import { assessHealth, isHealthUnknown } from "../../../../../src/core/rollout/health/health.ts";
import { findCatalogueRule } from "../../../../../src/core/rollout/health-rule.ts";
import { briefVerdict, rolloutStatusOf } from "../../../../support/rollout/builders.ts";
import {
  assessState,
  parseState,
  readStateFolder,
  readStates,
} from "../../../../support/rollout/health-states.ts";

// The conventions are the heuristics that assess a custom resource whose kind has no health rule.
// A state is one status to assess, written as
// `<expected health> | <Type>=<Status>:<Reason> … | <other status fields>`. Any part may be empty.

const KIND = "Thing.example.com";

test.each(
  ["conventions", "convention-rules"]
    .flatMap(readStates)
    .map((state) => [state.title, state] as const),
)("the conventions assess the fixture %s as labelled", (_title, state) => {
  expect(assessState(state)).toBe(state.expectedVerdict);
});

// The counts are the figures in test/fixtures/health/README.md and docs/concepts/health.md. In
// order, they count the states that are wrongly ready, unhealthy, wrongly held, healthy, reported as
// failed, and labelled as failed. If you tune a rule on the held-out sample, collect a new sample to
// measure it.
test.each([
  ["tuning", readStateFolder("operators"), [1, 334, 10, 166, 66, 123]],
  ["held-out", readStates("held-out"), [3, 93, 6, 46, 16, 46]],
])(
  "in the %s sample, under 5 in 100 unhealthy states open a gate and under 15 in 100 healthy ones hold it",
  (_name, states, counts) => {
    expect(states.filter(({ object }) => findCatalogueRule(object) !== undefined)).toEqual([]);
    const healthy = states.filter(({ expectedVerdict }) => expectedVerdict === "ready");
    const unhealthy = states.filter(({ expectedVerdict }) => expectedVerdict !== "ready");
    const wronglyReady = unhealthy.filter((state) => assessState(state) === "ready");
    const wronglyHeld = healthy.filter((state) => assessState(state) !== "ready");
    const reportedFailures = states.filter((state) => assessState(state) === "failed");
    const failures = states.filter(({ expectedVerdict }) => expectedVerdict === "failed");
    const groups = [wronglyReady, unhealthy, wronglyHeld, healthy, reportedFailures, failures];
    expect(groups.map(({ length }) => length)).toEqual(counts);
    expect(wronglyReady.length / unhealthy.length).toBeLessThan(0.05);
    expect(wronglyHeld.length / healthy.length).toBeLessThan(0.15);
    expect(reportedFailures.filter(({ expectedVerdict }) => expectedVerdict !== "failed")).toEqual(
      [],
    );
  },
);

test.each([
  "waiting | Running=True:Running",
  "ready | | active: true",
  "waiting | | active: false",
  "waiting | | active: true, problems: [dangling]",
  "ready | Ready=True | errors: [earlier]",
  "ready | Running=True:Successful",
  "ready | Running=True:Running | phase: Running",
  "waiting | Available=True | agent: {state: Updating}",
  "waiting | Available=True | agent: {phase: Failed}",
  "waiting | Available=True | agent: {state: Running, desired: 3, ready: 2, upToDate: 3}",
  "waiting | Available=True | agent: {desired: 3, ready: 3, upToDate: 2}",
  "ready | Available=True | agent: {state: Running, desired: 3, ready: 3, upToDate: 3}",
  "ready | Available=True | lastBackup: {state: Failed}, history: [{state: Failed}]",
  "ready | Ready=True | backup: {state: Failed}",
])(
  "an active flag or a Running, Ready or Available condition is weighed against the other status fields: %s",
  (line) => {
    const state = parseState(KIND, line);
    expect(assessState(state)).toBe(state.expectedVerdict);
  },
);

test.each([
  ["| | phase: Calm", `status.phase is "Calm"`],
  [`| | phase: "it's fine"`, `status.phase is "it's fine"`],
  ["| example.com/Warm=True", "example.com/Warm=True"],
  ["| | token: hunter2", "(token)"],
])(
  "for the inconclusive status %s, the message quotes it and suggests a rule that opens the gate",
  (line, quote) => {
    const { object } = parseState(KIND, line);
    const message = briefVerdict(assessHealth(rolloutStatusOf(object)));
    expect(message).toContain(quote);
    expect(message).not.toContain("hunter2");
    const entry = parse(message.slice(message.indexOf("{ kind")));
    expect(entry.kind).toBe(KIND);
    const ready = parseExpression(entry.ready);
    expect(
      ready.ok && assessHealth(rolloutStatusOf(object, { rule: { ready: ready.value } })).kind,
    ).toBe("ok");
  },
);

// Columns: title, whether the CRD has a status subresource, the status fields in its schema, the
// object's state, and the verdict.
test.each([
  ["a status subresource without fields", true, [], "|", "ok"],
  ["a status subresource with fields", true, ["url"], "|", "NotReady: it has no status yet"],
  [
    "a phase field, but no status subresource",
    false,
    ["phase"],
    "|",
    "NotReady: it has no status yet",
  ],
  ["no status", false, [], "|", "ok"],
  [
    "a ready count that is omitted at zero",
    true,
    ["readyReplicas"],
    "| | replicas: 2, phase: Running",
    "NotReady: status.readyReplicas is 0 of 2",
  ],
])(
  "the health of an object whose CRD has %s",
  (_title, hasStatusSubresource, ...[fields, line, expected]) => {
    const facts = {
      hasStatusSubresource,
      declaresObservedGeneration: false,
      statusSchema: { fields, isOpen: false },
    };
    expect(
      briefVerdict(assessHealth(rolloutStatusOf(parseState(KIND, line).object, { facts }))),
    ).toBe(expected);
  },
);

test.each([
  [KIND, ["observedGeneration", "id"], false, "ok"],
  [KIND, ["observedGeneration", "id"], true, "waiting"],
  [KIND, ["observedGeneration", "conditions"], false, "waiting"],
  ["User.example.com", ["observedGeneration", "conditions"], false, "waiting"],
])(
  "a %s that reports only observedGeneration (schema fields %j, preserves unknown fields: %s) is %s",
  (kind, ...[fields, isOpen, expected]) => {
    const facts = {
      hasStatusSubresource: true,
      declaresObservedGeneration: true,
      statusSchema: { fields, isOpen },
    };
    const { object } = parseState(kind, "| | observedGeneration: 2");
    expect(assessHealth(rolloutStatusOf(object, { facts })).kind).toBe(expected);
  },
);

test.each([
  ["| | url: a", true],
  ["| | proxy: {state: Calm}", true],
  ["| | phase: Failed", false],
  ["| | phase: Calm", false],
  ["| | conditions: 3", false],
  ["| Reconciling=True", false],
])("the health of %s is unknown: %s", (line, expected) => {
  expect(isHealthUnknown(rolloutStatusOf(parseState(KIND, line).object))).toBe(expected);
});

// Columns: the other status fields, and the verdict's message.
test.each([
  ["upgradeInProgress: true", "upgradeInProgress is true"],
  [
    "pools: [{replicas: 2, readyReplicas: 2}, {replicas: 2, updatedReplicas: 2}]",
    "pools[1].readyReplicas is 0 of 2",
  ],
  [
    "server: {replicas: 2, readyReplicas: 2, updatedReplicas: 1}",
    "server.updatedReplicas is 1 of 2",
  ],
  ["server: {replicas: [2], readyReplicas: 2}", "server.replicas has an unexpected type"],
])("%s holds the gate although Ready is true", (fields, message) => {
  const { object } = parseState(KIND, `| Ready=True | ${fields}`);
  expect(briefVerdict(assessHealth(rolloutStatusOf(object)))).toBe(`NotReady: status.${message}`);
});

test.each([
  ["Backup.example.com", "ready | Running=True Complete=True"],
  ["Backup.example.com", "waiting | Running=True Complete=False"],
  ["Backup.example.com", "waiting | Running=True:Running Successful=True"],
  ["Backup.example.com", "waiting | | active: true"],
  [KIND, "waiting | Ready=True | observedGeneration: 7c9f"],
])("a %s is assessed as %s", (kind, line) => {
  const state = parseState(kind, line);
  expect(assessState(state)).toBe(state.expectedVerdict);
});
