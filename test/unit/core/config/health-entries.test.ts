import { describe, expect, test } from "vitest";
import {
  configWithStackLines,
  readConfig,
  summarizeConfig,
} from "../../../support/cli/config-text.ts";

const EXPECTED_CONDITION = `a condition such as status.phase == "Ready" && status.replicas >= 3`;

// Each expected error is `line:column problem -> what is expected`.
describe("health", () => {
  test("expressions and paths are parsed with the configuration", () => {
    const parsed = readConfig(
      configWithStackLines(`health:
  - kind: Database.example.com
    ready: status.phase == "Ready"
    failed: status.phase == "Broken"
    version: { declared: spec.image.tag, running: status.image }
  - kind: Ingress.networking.k8s.io
    ready: exists(status.loadBalancer.ingress[0])`),
    );
    const health = parsed.ok ? parsed.value.config.stacks[0]?.health : undefined;
    expect(health).toMatchObject([
      {
        kind: "Database.example.com",
        ready: { kind: "comparison", operator: "==" },
        failed: { kind: "comparison" },
        version: { declared: { text: "spec.image.tag" }, running: { text: "status.image" } },
      },
      { kind: "Ingress.networking.k8s.io", ready: { kind: "exists" } },
    ]);
    expect(health?.[1]?.failed).toBeUndefined();
  });

  test.each([
    [
      "an invalid expression, with its position in the file and in the expression",
      `health:\n  - kind: A.b.c\n    ready: status.phase = "Ready"`,
      [
        `7:16 stacks[0].health[0].ready uses = instead of == at character 14 -> ${EXPECTED_CONDITION}`,
      ],
    ],
    [
      "two invalid expressions, without repeating their text",
      `health:\n  - kind: A.b.c\n    ready: hunter2 hunter2\n    failed: "status.a ; hunter2"`,
      [
        `7:16 stacks[0].health[0].ready has an unexpected token at character 9 -> ${EXPECTED_CONDITION}`,
        `8:17 stacks[0].health[0].failed has invalid syntax at character 10 -> ${EXPECTED_CONDITION}`,
      ],
    ],
    [
      "a value that is not a string",
      `health: [{ kind: A.b.c, ready: true }]`,
      [`5:36 stacks[0].health[0].ready has the wrong type -> ${EXPECTED_CONDITION}`],
    ],
    [
      "an invalid path",
      `health:\n  - kind: A.b.c\n    version: { declared: "spec..tag", running: status.a == 1 }`,
      [
        "7:30 stacks[0].health[0].version.declared is missing a field name at character 6 -> a path such as spec.image.tag",
        "7:52 stacks[0].health[0].version.running has an unexpected token at character 10 -> a path such as spec.image.tag",
      ],
    ],
    [
      "an incomplete version",
      `health:\n  - kind: A.b.c\n    version: { running: status.tag }`,
      ["7:9 stacks[0].health[0].version.declared is missing -> a path such as spec.image.tag"],
    ],
    [
      "a kind twice",
      `health:\n  - { kind: A.b.c, ready: status.a }\n  - { kind: A.b.c, failed: status.b }`,
      ["7:17 stacks[0].health[1].kind is already used by health[0] -> one entry for each kind"],
    ],
    [
      "an entry without any check",
      `health: [{ kind: A.b.c }]`,
      ["5:14 stacks[0].health[0] defines no health check -> ready, failed or version"],
    ],
    [
      "a kind without its group, which would match nothing",
      `health: [{ kind: Deployment, ready: status.a }, { kind: Secret, ready: exists(data.token) }]`,
      [
        "5:22 stacks[0].health[0].kind has no API group and is not a core kind -> Kind.group, such as Deployment.apps",
      ],
    ],
    [
      "a version rule for a kind whose version comes from its pod template",
      `health:\n  - kind: Deployment.apps\n    version: { declared: spec.v, running: status.v }`,
      [
        "7:18 stacks[0].health[0].version has no effect: the version of this kind comes from its pod template -> the key to be removed",
      ],
    ],
    [
      "an unknown key",
      `health: [{ kind: A.b.c, redy: status.a }]`,
      [
        "5:14 stacks[0].health[0] defines no health check -> ready, failed or version",
        '5:29 unknown key "redy" in stacks[0].health[0] -> did you mean "ready"?',
      ],
    ],
  ])("%s", (_name, lines, expected) => {
    expect(summarizeConfig(configWithStackLines(lines))).toEqual(expected);
  });
});
