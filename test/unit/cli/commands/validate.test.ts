import { expect, test } from "vitest";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runFakeCommand } from "../../../support/cli/fake-command.ts";

const REMOTE_CHILD = `apiVersion: lockstep.dev/v1
kind: Stack
metadata: { name: db }
spec: { source: { url: https://git.example/team/db } }
`;

test("--offline skips, with a warning, a child whose Stack document names another repository", async () => {
  const fake = openFakeStack();
  fake.source.commit({ "db.yaml": REMOTE_CHILD, "sky.yaml": configMapText("sky", "blue") });
  const config = [
    "children: { from: [lockstep], allow: { repositories: [https://git.example/team/db] } }",
  ];
  expect(await runFakeCommand(fake, "validate --offline", { config })).toEqual({
    code: 0,
    stdout: expect.stringMatching(/^warning: db.yaml: stack db was not rendered.*\n.*no errors\n$/),
    stderr: "",
  });
});
