import { expect, test } from "vitest";
import { type ExamplePaths, exampleHintLines } from "../../../../src/cli/commands/run.ts";
import { paintLine } from "../../../../src/cli/terminal/line.ts";
import { PLAIN } from "../../../../src/cli/terminal/palette.ts";

const DEFAULT_PATHS: ExamplePaths = {
  kubeconfig: ".lockstep/kubeconfig",
  repository: ".lockstep/repository",
  pageUrl: "http://127.0.0.1:8080",
  branch: "lockstep/demo/example",
  report: "drift-reports/demo/example.md",
};

function hintLines(paths: ExamplePaths): readonly string[] {
  return exampleHintLines(paths).map((line) => paintLine(line, PLAIN));
}

test("the hint has three commands, each below its description", () => {
  expect(hintLines(DEFAULT_PATHS)).toEqual([
    "",
    "Everything is in sync; status page at http://127.0.0.1:8080. Try these in another terminal:",
    "",
    "  Edit the cluster directly. Lockstep reverts the change and reports it:",
    "    kubectl --kubeconfig .lockstep/kubeconfig -n shop set image deployment/web web=web:9.9.9",
    "  Read the report:",
    "    git -C .lockstep/repository show lockstep/demo/example:drift-reports/demo/example.md",
    "  Revert the last commit to downgrade, web first. Run it again to upgrade, db first:",
    "    git -C .lockstep/repository revert --no-edit HEAD",
    "",
  ]);
});

test("each line fits a terminal of 100 columns", () => {
  expect(hintLines(DEFAULT_PATHS).filter((line) => line.length > 100)).toEqual([]);
});

test("paths with special characters are quoted for the shell", () => {
  const specialPaths = {
    ...DEFAULT_PATHS,
    kubeconfig: "my work/kubeconfig",
    repository: "it's/$HOME",
  };
  const commands = hintLines(specialPaths).filter((line) => line.startsWith("    "));
  expect(commands.map((line) => line.trim().split(" -n ")[0])).toEqual([
    "kubectl --kubeconfig 'my work/kubeconfig'",
    String.raw`git -C 'it'\''s/$HOME' show lockstep/demo/example:drift-reports/demo/example.md`,
    String.raw`git -C 'it'\''s/$HOME' revert --no-edit HEAD`,
  ]);
});
