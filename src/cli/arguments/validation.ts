import type { Problem } from "../../core/model/base/problem.ts";
import { parseDuration } from "../../core/model/values/duration.ts";
import { ON_CALL_COMMANDS } from "./command.ts";
import type { CommandLine } from "./command-line.ts";
import type { CommandDefinition } from "./definition.ts";
import { findPlatformProblems, RBAC_CHOICES } from "./platform-options.ts";

const COMMIT = {
  noun: "commit SHA",
  test: (value: string): boolean => /^[0-9a-f]{7,40}$/i.test(value),
  expected: "7 to 40 hex digits, as printed by git rev-parse HEAD",
};

/** For a commit that is looked up on the Git server, which cannot find an abbreviated one. */
const FULL_COMMIT = {
  ...COMMIT,
  test: (value: string): boolean => /^[0-9a-f]{40}$/i.test(value),
  expected: "40 hex digits, as printed by git rev-parse HEAD",
};

/** Finds invalid values, and options and arguments that conflict, are missing or would be ignored. */
export function findProblems(line: CommandLine, definition: CommandDefinition): readonly Problem[] {
  const stackProblems = findStackProblems(line, definition);
  return [
    ...findEmptyOptions(line),
    ...validateOutput(line),
    ...line.check("logFormat", {
      noun: "log format",
      test: (value) => value === "text" || value === "json",
      expected: "text or json",
    }),
    ...validateRbac(line),
    ...findPlatformProblems(line),
    ...line.check("timeout", {
      noun: "duration",
      test: () => line.timeoutMs > 0,
      expected: "a positive duration of up to 24 days, such as 30s, 10m or 1h30m",
    }),
    ...line.check("limit", {
      noun: "count",
      test: (value) => /^(?:[1-9]\d{0,4}|100000)$/.test(value),
      expected: "a whole number from 1 to 100000",
    }),
    ...validateConfirmation(line, "confirmPrune", "whose deletions to confirm"),
    ...validateConfirmation(line, "confirmReset", "to apply"),
    ...(line.name === "wait" ? validateAwaitedCommit(line) : []),
    ...(stackProblems.length > 0 ? stackProblems : findConflicts(line)),
    ...validateAgent(line),
    ...line.check("until", {
      noun: "duration or time",
      test: isEndTime,
      expected:
        "a positive duration such as 2h or 7d (days), or a time such as 2030-01-31T12:00:00Z",
    }),
    ...validateHotfix(line),
    ...line.check("after", {
      noun: "duration",
      test: (value) => parseDuration(value) !== undefined,
      expected: "a duration such as 0s or 30m",
    }),
  ];
}

function findEmptyOptions(line: CommandLine): readonly Problem[] {
  const keys =
    "config stack namespace context hubContext kubeconfig image as to sshKey knownHosts caFile copyTo".split(
      " ",
    );
  const emptyKeys = [
    ...keys.filter((key) => line.text(key) === ""),
    ...(line.list("ref").includes("") ? ["ref"] : []),
  ];
  return line.reject(emptyKeys, "is empty", "a value after it");
}

const OUTPUT_FORMATS_BY_COMMAND: ReadonlyMap<string, readonly string[]> = new Map([
  ["plan", ["text", "json", "markdown"]],
  ["fleet", ["text", "json", "markdown"]],
  ["graph", ["text", "mermaid", "json"]],
  ["install", ["text", "yaml", "json", "helm-values"]],
]);

function validateOutput(line: CommandLine): readonly Problem[] {
  const formats = OUTPUT_FORMATS_BY_COMMAND.get(line.name) ?? ["text", "json"];
  const output = line.text("output") ?? "";
  if (formats.includes(output)) return [];
  const what = `invalid output format ${JSON.stringify(output)} for ${line.name}`;
  return [{ where: "--output", what, expected: `one of ${formats.join(", ")}` }];
}

function validateRbac(line: CommandLine): readonly Problem[] {
  if (line.text("rbac") === "cluster") {
    return line.exclude(["ref"], "--rbac cluster, which covers every commit");
  }
  return line.check("rbac", {
    noun: "value",
    test: (value) => RBAC_CHOICES.some((each) => each === value),
    expected: "derived, namespaces or cluster",
  });
}

function validateConfirmation(line: CommandLine, key: string, purpose: string): readonly Problem[] {
  return line.check(key, {
    noun: "commit SHA",
    test: (value) => /^[0-9a-f]{7,40}$/.test(value),
    expected: `the SHA of the commit ${purpose} (7 to 40 hex digits), as shown by lockstep status`,
  });
}

function validateAwaitedCommit(line: CommandLine): readonly Problem[] {
  if (line.has("commit")) return line.check("commit", COMMIT);
  return [{ where: "--commit", what: "is missing", expected: COMMIT.expected }];
}

/** Whether the text is a positive duration or a time. */
export function isEndTime(text: string): boolean {
  if ((parseDuration(text) ?? 0) > 0) return true;
  return /^\d{4}-\d\d-\d\dT/.test(text) && !Number.isNaN(Date.parse(text));
}

/** Validates `--agent`, which selects an installed agent whose configuration replaces the local file. */
function validateAgent(line: CommandLine): readonly Problem[] {
  if (!ON_CALL_COMMANDS.includes(line.name)) {
    const expected = `one of the commands ${ON_CALL_COMMANDS.join(", ")}`;
    return line.reject(["agent"], `does not apply to ${line.name}`, expected);
  }
  if (line.has("config")) return line.excludeWith("config", ["agent"]);
  return line.check("agent", {
    noun: "value",
    test: (value) => /^[a-z0-9][a-z0-9-]*(?:\/[a-z0-9][a-z0-9.-]*)?$/.test(value),
    expected: "<namespace> or <namespace>/<name>",
  });
}

const HOTFIX_MS_MAX = 7 * 86_400_000;

function validateHotfix(line: CommandLine): readonly Problem[] {
  if (line.has("end")) return line.excludeWith("end", ["for", "reason"]);
  const durationMs = parseDuration(line.text("for") ?? "") ?? 0;
  return line.check("for", {
    noun: "duration",
    test: () => durationMs > 0 && durationMs <= HOTFIX_MS_MAX,
    expected: "a positive duration of up to 7d, such as 30m or 2h",
  });
}

function findConflicts(line: CommandLine): readonly Problem[] {
  switch (line.name) {
    case "plan":
      return [...findFromOptionProblems(line, ["allowHost"]), ...findSourceConflicts(line)];
    case "sync":
      return [...findSourceConflicts(line), ...findReviewProblems(line)];
    case "validate":
      return findFromOptionProblems(line, ["path", "ref", "tokenEnv"]);
    case "init":
      return findInitConflicts(line);
    case "fleet":
      return findFleetConflicts(line);
    case "install":
      return line.exclude(
        ["stack", "namespace"],
        "install, which uses every stack and agent.namespace",
      );
    case "restore":
      return line.exclude(["stack", "namespace"], "restore, which reads them from the backup");
    case "check":
      return line.has("self") ? line.exclude(["as"], "--self") : [];
    case "demo":
    case "cluster":
      return line.exclude(["context", "kubeconfig", "namespace"], "the embedded cluster");
    default:
      return [];
  }
}

function findReviewProblems(line: CommandLine): readonly Problem[] {
  const { source, mayBeStack } = line.sourceOptions;
  const isNamed = source ? mayBeStack === true : line.has("stack") || line.args.length > 0;
  return isNamed
    ? validateConfirmation(line, "commit", "to approve")
    : line.reject(["commit"], "needs the name of a stack", "--stack <name>");
}

function findFleetConflicts(line: CommandLine): readonly Problem[] {
  return [
    ...line.exclude(
      ["config", "context", "kubeconfig", "namespace"],
      "fleet, which reads only Git",
    ),
    ...line.excludeWith("serve", ["wait", "output"]),
    ...(line.has("wait")
      ? line.check("wait", FULL_COMMIT)
      : line.reject(["timeout"], "needs --wait", "--wait <commit>")),
    ...(line.has("serve") ? [] : line.reject(["port"], "needs --serve", "--serve")),
    ...line.check("port", {
      noun: "port",
      test: (value) => /^\d{1,5}$/.test(value) && Number(value) < 65_536,
      expected: "a number from 0 to 65535",
    }),
    ...validateLabels(line, "label"),
  ];
}

function validateLabels(line: CommandLine, key: string): readonly Problem[] {
  const isValid = line.list(key).every((each) => /^[^=]+=/.test(each));
  return isValid ? [] : line.reject([key], "is not a label", "key=value");
}

function findStackProblems(
  line: CommandLine,
  { stackOf, requires }: CommandDefinition,
): readonly Problem[] {
  const stack = stackOf?.(line);
  if (stack !== undefined) {
    const isSame = stack === line.text("stack");
    return line.exclude(isSame ? ["all"] : ["stack", "all"], `the stack ${stack}`);
  }
  if (line.has("all")) return line.exclude(["stack"], "--all");
  if (requires === undefined || line.args.length > 0 || line.has("stack")) return [];
  const what = `${line.name} is missing the argument ${requires}`;
  return [{ where: "arguments", what, expected: `${line.name} ${requires}` }];
}

function findSourceConflicts(line: CommandLine): readonly Problem[] {
  const { source, mayBeStack } = line.sourceOptions;
  if (source !== undefined && mayBeStack !== true) {
    return line.exclude(line.has("config") ? ["config"] : ["confirmPrune"], "a URL or folder");
  }
  const urlOnlyKeys = line.name === "sync" ? ["ref", "path", "tokenEnv"] : ["tokenEnv"];
  const problems = line.exclude(urlOnlyKeys, "a configured stack");
  return problems.length > 0 ? problems : line.excludeWith("path", ["ref"]);
}

/** The options that stand in for what Flux or Argo CD knows outside Git. */
const ROOT_OPTIONS = ["values", "clusterLabel", "clusterName", "clusterServer"];
const EXPECTED_FROM_OPTION = "--from flux or --from argocd";

/**
 * Validates `--from`, which names Flux or Argo CD as the tool that a repository was written for.
 * @param optionsNeedingFrom The options that have no meaning without `--from`.
 */
function findFromOptionProblems(
  line: CommandLine,
  optionsNeedingFrom: readonly string[],
): readonly Problem[] {
  if (!line.has("from")) {
    return line.reject(
      [...optionsNeedingFrom, ...ROOT_OPTIONS],
      "needs --from",
      EXPECTED_FROM_OPTION,
    );
  }
  const expected = `${line.name} <url or folder> --path <folder> --from <tool>`;
  return [
    ...(line.tool ? [] : line.reject(["from"], describeUnknownTool(line), EXPECTED_FROM_OPTION)),
    ...validateLabels(line, "clusterLabel"),
    ...(line.args.length > 0 ? [] : line.reject(["from"], "needs a repository", expected)),
    ...(line.name === "validate" ? line.exclude(["config"], "--from") : []),
  ];
}

function describeUnknownTool(line: CommandLine): string {
  return `unknown tool ${JSON.stringify(line.text("from"))}`;
}

function findInitConflicts(line: CommandLine): readonly Problem[] {
  const isArgo = line.tool === "argocd";
  const argoKeys = ["hubContext", "root", ...(line.args.length > 0 ? ["filename"] : [])];
  const problems = isArgo ? [] : line.reject(argoKeys, "needs --from argocd", "--from argocd");
  if (line.args.length > 0) {
    return [
      ...problems,
      ...line.exclude(line.has("from") ? ["children"] : [], "--from"),
      ...findFromOptionProblems(line, []),
    ];
  }
  if (line.tool !== undefined) {
    const keys = ["ref", "path", "tokenEnv", "sshKey", "knownHosts", "stack", "children"];
    return [
      ...problems,
      ...line.exclude([...keys, ...(isArgo ? ["values"] : ROOT_OPTIONS)], "--from"),
      ...validateLabels(line, "clusterLabel"),
    ];
  }
  const what = line.has("from") ? describeUnknownTool(line) : "init has no source";
  const expected = "init <url>, init --from flux or init --from argocd";
  return [{ where: "arguments", what, expected }];
}
