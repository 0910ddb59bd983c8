import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { expect, test } from "vitest";
import { parseArguments } from "../../../../src/cli/arguments/parser.ts";

test.runIf(existsSync("/bin/bash")).each([
  ["in", "init install"],
  ["--config plan sy", "sync"],
  ["--config = plan sy", "sync"],
  ["sync --o", "--output --one-pass"],
  ["status -o j", "json"],
  ["init --from f", "flux"],
  ["--kubeconfig s", ""],
])("bash completes `lockstep %s` with `%s`", (commandLine, words) => {
  const { text } = parseArguments(["completion", "bash"], "0.1.0").value;
  const input = `${text}COMP_WORDS=(lockstep ${commandLine}); COMP_CWORD=${commandLine.split(" ").length}; _lockstep; echo "\${COMPREPLY[*]}"`;
  expect(execFileSync("/bin/bash", { input, encoding: "utf8" }).trim()).toBe(words);
});
