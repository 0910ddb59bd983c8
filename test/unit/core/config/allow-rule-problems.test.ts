import { describe, expect, test } from "vitest";
import { configWithStackLines, summarizeConfig } from "../../../support/cli/config-text.ts";

// Each expected error is `line:column problem -> what is expected`.
describe("an invalid allow rule is reported with its location", () => {
  const EXPECTED_MANAGER = "an exact name, a prefix and *, or a regular expression between slashes";

  test.each([
    [
      "{ manager: '/(/' }",
      `5:37 stacks[0].ownership.allow[0].manager is not a valid regular expression (missing closing )) -> ${EXPECTED_MANAGER}`,
    ],
    [
      "{ manager: '/a**/' }",
      `5:37 stacks[0].ownership.allow[0].manager is not a valid regular expression (invalid nested repetition operator) -> ${EXPECTED_MANAGER}`,
    ],
    [
      "{ manager: '/open' }",
      `5:37 stacks[0].ownership.allow[0].manager is a regular expression without a closing slash -> ${EXPECTED_MANAGER}`,
    ],
    [
      "{ manager: 'a*b' }",
      `5:37 stacks[0].ownership.allow[0].manager has a * that is not its last character -> ${EXPECTED_MANAGER}`,
    ],
    [
      "{ manager: a, operation: Patch }",
      "5:51 stacks[0].ownership.allow[0].operation has an unsupported value -> Apply, Update",
    ],
    [
      "{ operation: Apply }",
      `5:26 stacks[0].ownership.allow[0].manager is missing -> ${EXPECTED_MANAGER}`,
    ],
    [
      "{ manager: a, paths: [spec.replicas] }",
      "5:48 stacks[0].ownership.allow[0].paths[0] is not a valid JSON pointer -> a JSON pointer such as /spec/replicas, with * for any one segment",
    ],
  ])("%s", (rule, problem) => {
    expect(summarizeConfig(configWithStackLines(`ownership: { allow: [${rule}] }`))).toEqual([
      problem,
    ]);
  });
});
