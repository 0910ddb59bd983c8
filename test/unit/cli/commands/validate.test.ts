import { expect, test } from "vitest";
import { list, matrix } from "../../../support/agent/application-sets.ts";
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

test("an ApplicationSet whose generators fail counts as an application that cannot run", async () => {
  const fake = openFakeStack();
  const elements = Array.from({ length: 50 }, (_, index) => String(index));
  const generators = ["x", "y"].map((key) => list(...elements.map((each) => ({ [key]: each }))));
  const spec = {
    generators: [matrix(...generators)],
    template: {
      metadata: { name: "{{x}}-{{y}}" },
      spec: { project: "default", destination: { server: "https://kubernetes.default.svc" } },
    },
  };
  const metadata = { name: "grid", namespace: "argocd" };
  fake.source.commit({
    "set.yaml": JSON.stringify({
      apiVersion: "argoproj.io/v1alpha1",
      kind: "ApplicationSet",
      metadata,
      spec,
    }),
  });
  const config = ["children: { from: [argocd] }"];
  expect(await runFakeCommand(fake, "validate", { config })).toEqual({
    code: 2,
    stdout: expect.stringMatching(/^cannot run: ApplicationSet argocd\/grid\n0 of 1 application/),
    stderr: expect.stringContaining("yields 2500 Applications; expected at most 2000 Applications"),
  });
});

test("a health rule whose CEL expression is invalid is an error, as it is for the agent", async () => {
  const fake = openFakeStack();
  fake.source.commit({ "sky.yaml": configMapText("sky", "blue") });
  const config = ['health: [{ kind: Widget.example.com, cel: { current: "status.(" } }]'];
  expect(await runFakeCommand(fake, "validate", { config })).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("health rule of Widget.example.com: cel.current"),
  });
});
