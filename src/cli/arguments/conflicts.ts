import type { Command as Program } from "commander";
import type { Problem } from "../../core/base/problem.ts";
import { isConfigNamed, sourceOf, stackArgumentOf, textOf, type Values } from "./values.ts";

/** Options and arguments that contradict each other, or that the command would otherwise ignore. */
export function findConflicts(command: Program, values: Values): readonly Problem[] {
  const argument = stackArgumentOf(command, values);
  if (argument !== undefined && argument !== (values["stack"] ?? argument)) {
    return excluded(values, ["stack"], `the stack ${argument}`);
  }
  switch (command.name()) {
    case "plan":
    case "sync":
      return findSourceConflicts(command, values);
    case "init":
      return findInitConflicts(command, values);
    case "install":
      return excluded(
        values,
        ["stack", "namespace"],
        "install, which uses every stack and agent.namespace",
      );
    case "check":
      return values["self"] === true ? excluded(values, ["as"], "--self") : [];
    case "demo":
    case "cluster":
      return excluded(values, ["context", "kubeconfig", "namespace"], "the embedded cluster");
    default:
      return [];
  }
}

function findSourceConflicts(command: Program, values: Values): readonly Problem[] {
  const { source, mayBeStack } = sourceOf(command, values);
  if (source !== undefined && mayBeStack !== true) {
    return excluded(
      values,
      isConfigNamed(command) ? ["config"] : ["confirmPrune"],
      "a URL or folder",
    );
  }
  const keys = command.name() === "sync" ? ["ref", "path", "tokenEnv"] : ["tokenEnv"];
  const problems = excluded(values, keys, "a configured stack");
  if (problems.length > 0 || values["ref"] === undefined || values["path"] === undefined) {
    return problems;
  }
  return [
    {
      where: "--ref",
      what: "cannot be combined with --path",
      expected: "only one of the two options",
    },
  ];
}

function findInitConflicts(command: Program, values: Values): readonly Problem[] {
  if (command.args.length > 0) return excluded(values, ["from", "filename"], "a URL");
  const from = textOf(values, "from");
  if (from === "flux" || from === "argocd") {
    return excluded(values, ["ref", "path", "tokenEnv", "stack"], "--from");
  }
  const what = from === undefined ? "init has no source" : `unknown tool ${JSON.stringify(from)}`;
  return [
    { where: "arguments", what, expected: "init <url>, init --from flux or init --from argocd" },
  ];
}

function excluded(values: Values, keys: readonly string[], other: string): readonly Problem[] {
  return keys
    .filter((key) => values[key] !== undefined)
    .map((key) => ({
      where: `--${key.replaceAll(/[A-Z]/g, "-$&").toLowerCase()}`,
      what: `cannot be combined with ${other}`,
      expected: "the command without this option",
    }));
}
