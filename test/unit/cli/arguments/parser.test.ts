import { describe, expect, test } from "vitest";
import type { Command } from "../../../../src/cli/arguments/command.ts";
import { COMMANDS as DEFINITIONS } from "../../../../src/cli/arguments/definitions.ts";
import { parseArguments } from "../../../../src/cli/arguments/parser.ts";
import { describeValidationError, type Parsed } from "../../../../src/core/model/base/problem.ts";

const HOUR_MS = 3_600_000;

/** Formats a parsed command as `name key=value …`, or else its errors joined by `|`. */
function formatParsed(parsed: Parsed<Command>): string {
  if (!parsed.ok) return parsed.problems.map(describeValidationError).join(" | ");
  return Object.entries(parsed.value)
    .filter(([, value]) => value !== undefined)
    .map(([key, value]) => (key === "name" ? `${value}` : `${key}=${value}`))
    .toSorted((a, b) => Number(a.includes("=")) - Number(b.includes("=")))
    .join(" ");
}

const DEFAULTS = "config=agent.config.yaml output=text";
const COMMANDS =
  "status, plan, sync, fetch, wait, promote, history, validate, explain, rollback, suspend, resume, hotfix, restart, retry, restore, drift, blame, graph, consumers, fleet, switch, adopt, release, disown, init, check, install, run, login, logout, completion, demo, cluster, version";

describe("a valid command line", () => {
  test.each([
    { commandLine: "run", command: `run ${DEFAULTS}` },
    { commandLine: "status", command: `status ${DEFAULTS}` },
    { commandLine: "drift", command: `drift ${DEFAULTS}` },
    { commandLine: "blame ConfigMap/a", command: `blame ${DEFAULTS} id=ConfigMap/a` },
    { commandLine: "plan", command: `plan ${DEFAULTS}` },
    { commandLine: "plan --ref topic", command: `plan ${DEFAULTS} ref=topic` },
    { commandLine: "plan --path shop", command: `plan ${DEFAULTS} folder=shop` },
    { commandLine: "suspend shop", command: `suspend ${DEFAULTS} stack=shop reason=` },
    {
      commandLine: "suspend shop --until 2h --reason freeze",
      command: `suspend ${DEFAULTS} stack=shop reason=freeze until=2h`,
    },
    { commandLine: "resume shop", command: `resume ${DEFAULTS} stack=shop endsNeedless=false` },
    {
      commandLine: "release Deployment.apps/shop/web --dry-run",
      command: `release ${DEFAULTS} target=Deployment.apps/shop/web isDryRun=true timeoutMs=60000`,
    },
    {
      commandLine: "release shop --timeout 5s --stack other",
      command: `release ${DEFAULTS} stack=other typedFlags=--stack target=shop isDryRun=false timeoutMs=5000`,
    },
    { commandLine: "cluster", command: `cluster ${DEFAULTS}` },
    {
      commandLine: "adopt",
      command: `adopt ${DEFAULTS} ids= edits= isDryRun=false includesRights=false`,
    },
    {
      commandLine: "adopt ConfigMap/shop/a Service/shop/b --dry-run --folder .. --include-rights",
      command: `adopt ${DEFAULTS} ids=ConfigMap/shop/a,Service/shop/b edits= folder=.. isDryRun=true includesRights=true`,
    },
    { commandLine: "demo", command: `demo ${DEFAULTS} isFast=false` },
    { commandLine: "demo --fast", command: `demo ${DEFAULTS} isFast=true` },
    {
      commandLine: "sync",
      command: `sync ${DEFAULTS} isOnePass=false prune=false timeoutMs=${HOUR_MS}`,
    },
    {
      commandLine: "sync --one-pass --timeout 1m30s",
      command: `sync ${DEFAULTS} isOnePass=true prune=false timeoutMs=90000`,
    },
    { commandLine: "graph", command: `graph ${DEFAULTS} format=text` },
    { commandLine: "graph --output mermaid", command: `graph ${DEFAULTS} format=mermaid` },
    {
      commandLine: "graph --output=json",
      command: "graph config=agent.config.yaml output=json format=json",
    },
    {
      commandLine: "validate",
      command: `validate ${DEFAULTS} isConfigOptional=false apiVersions=`,
    },
    {
      commandLine: "validate ./manifests",
      command: `validate ${DEFAULTS} path=./manifests isConfigOptional=true apiVersions=`,
    },
    {
      commandLine: "validate ./manifests --config agent.config.yaml",
      command: `validate ${DEFAULTS} path=./manifests isConfigOptional=false apiVersions=`,
    },
    {
      commandLine: "--config agent.config.yaml validate ./manifests",
      command: `validate ${DEFAULTS} path=./manifests isConfigOptional=false apiVersions=`,
    },
    {
      commandLine: "validate ./manifests --stack shop",
      command: `validate ${DEFAULTS} stack=shop typedFlags=--stack path=./manifests isConfigOptional=false apiVersions=`,
    },
    {
      commandLine: "status --config a.yaml --output json --stack shop",
      command:
        "status config=a.yaml output=json stack=shop typedFlags=--stack needsConfigFile=true",
    },
    {
      commandLine: "--config a.yaml --output json --stack shop status",
      command:
        "status config=a.yaml output=json stack=shop typedFlags=--stack needsConfigFile=true",
    },
    { commandLine: "version", command: "version text=0.1.0\n" },
    {
      commandLine: "status shop -ojson",
      command: "status config=agent.config.yaml output=json stack=shop typedFlags=-o",
    },
    { commandLine: "plan shop --config a", command: "plan config=a output=text stack=shop" },
    {
      commandLine: "blame deploy/web -n=shop --context a --kubeconfig b",
      command: `blame ${DEFAULTS} namespace=shop context=a kubeconfig=b typedFlags=-n id=deploy/web`,
    },
    { commandLine: "--version", command: "version text=0.1.0\n" },
    { commandLine: "sync --version", command: "version text=0.1.0\n" },
  ])("lockstep $commandLine → $command", ({ commandLine, command }) => {
    expect(formatParsed(parseArguments(commandLine.split(" "), "0.1.0"))).toBe(command);
  });
});

describe("an invalid command line", () => {
  test.each([
    { commandLine: [], problem: `arguments: no command given; expected one of ${COMMANDS}` },
    { commandLine: ["synk"], problem: 'arguments: unknown command "synk"; did you mean "sync"?' },
    {
      commandLine: ["webhook"],
      problem: `arguments: unknown command "webhook"; expected one of ${COMMANDS}`,
    },
    {
      commandLine: ["blame"],
      problem: "arguments: blame is missing the argument <id>; expected blame <id>",
    },
    {
      commandLine: ["resume", "shop", "--all"],
      problem:
        "--all: cannot be combined with the stack shop; expected the command without this option",
    },
    {
      commandLine: ["sync", "--timeout", "25d"],
      problem:
        '--timeout: invalid duration "25d"; expected a positive duration of up to 24 days, such as 30s, 10m or 1h30m',
    },
    {
      commandLine: ["suspend"],
      problem: "arguments: suspend is missing the argument <stack>; expected suspend <stack>",
    },
    {
      commandLine: ["help", "plam"],
      problem: 'arguments: unknown command "plam"; did you mean "plan"?',
    },
    {
      commandLine: ["sync", "--stak=a"],
      problem: 'arguments: unknown option "--stak"; did you mean "--stack"?',
    },
    {
      commandLine: ["sync", "--onepass"],
      problem: 'arguments: unknown option "--onepass"; did you mean "--one-pass"?',
    },
    {
      commandLine: ["--stack", "run", "plan", "--force"],
      problem:
        'arguments: unknown option "--force"; expected an option listed by "lockstep plan --help"',
    },
    {
      commandLine: ["status", "--timeout", "5m"],
      problem:
        'arguments: unknown option "--timeout"; expected an option listed by "lockstep status --help"',
    },
    {
      commandLine: ["run", "--fast"],
      problem:
        'arguments: unknown option "--fast"; expected an option listed by "lockstep run --help"',
    },
    {
      commandLine: ["cluster", "web"],
      problem:
        'arguments: cluster takes no arguments; expected the arguments listed by "lockstep cluster --help"',
    },
    {
      commandLine: ["sync", "shop", "web"],
      problem:
        'arguments: sync takes one argument; expected the arguments listed by "lockstep sync --help"',
    },
    {
      commandLine: ["validate", "a", "b"],
      problem:
        'arguments: validate takes one argument; expected the arguments listed by "lockstep validate --help"',
    },
    {
      commandLine: ["sync", "--config"],
      problem: "arguments: --config <file> has no value; expected a value after it",
    },
    {
      commandLine: ["sync", "--config", "", "--stack="],
      problem:
        "--config: is empty; expected a value after it | --stack: is empty; expected a value after it",
    },
    {
      commandLine: ["sync", "--output", "yaml", "--timeout", "10 m"],
      problem:
        '--output: invalid output format "yaml" for sync; expected one of text, json | --timeout: invalid duration "10 m"; expected a positive duration of up to 24 days, such as 30s, 10m or 1h30m',
    },
    {
      commandLine: ["sync", "--timeout", "0s"],
      problem:
        '--timeout: invalid duration "0s"; expected a positive duration of up to 24 days, such as 30s, 10m or 1h30m',
    },
    {
      commandLine: ["plan", "--output", "mermaid"],
      problem:
        '--output: invalid output format "mermaid" for plan; expected one of text, json, markdown',
    },
    {
      commandLine: ["plan", "--ref", "topic", "--path", "."],
      problem: "--ref: cannot be combined with --path; expected only one of the two options",
    },
  ])("lockstep $commandLine → $problem", ({ commandLine, problem }) => {
    expect(formatParsed(parseArguments(commandLine, "0.1.0"))).toBe(problem);
  });
});

test.each([
  ["sync ./deploy --config a.yaml", "--config: cannot be combined with a URL or folder"],
  ["sync shop --ref topic", "--ref: cannot be combined with a configured stack"],
  ["sync shop --stack web", "--stack: cannot be combined with the stack shop"],
  ["install --stack shop", "--stack: cannot be combined with install"],
  ["demo --context prod", "--context: cannot be combined with the embedded cluster"],
  ["sync --context=", "--context: is empty"],
  ["install --run-as-user 0", '--run-as-user: invalid user id "0"'],
  ["install --run-as-user 2147483648", "--run-as-user: invalid user id"],
  ["install --pod-label team", '--pod-label: invalid label "team"'],
  ["install --pod-label team=a/b", '--pod-label: invalid label "team=a/b"'],
  [
    "install --pod-label app.kubernetes.io/name=a",
    "--pod-label: cannot set app.kubernetes.io/name",
  ],
  ["install --service-annotation =a", '--service-annotation: invalid annotation "=a"'],
  ["install --service-account-annotation a", "--service-account-annotation: invalid annotation"],
  ["fetch shop", "fetch needs the status page of an agent"],
  ["install --rbac all", '--rbac: invalid value "all"'],
  ["install --rbac cluster --ref topic", "--ref: cannot be combined with --rbac cluster"],
  ["check --ref=", "--ref: is empty"],
  ["init --from flux --ssh-key id", "--ssh-key: cannot be combined with --from"],
  ["init", "init has no source"],
  ["init --from fleet", 'unknown tool "fleet"'],
  ["init . --from flux -f export.yaml", "--filename: needs --from argocd"],
  ["plan --from flux", "--from: needs a repository"],
  ["plan . --from fleet", 'unknown tool "fleet"'],
  ["validate . --path clusters/prod", "--path: needs --from"],
  ["completion csh", 'unknown shell "csh"'],
])("lockstep %s is rejected instead of guessing", (commandLine, problem) => {
  expect(formatParsed(parseArguments(commandLine.split(" "), "0.1.0"))).toContain(problem);
});

describe("the help", () => {
  test("lists the commands and the global options", () => {
    expect(formatParsed(parseArguments(["--help"], "0.1.0"))).toBe(`help text=${HELP}`);
    expect(formatParsed(parseArguments(["help"], "0.1.0"))).toBe(`help text=${HELP}`);
  });

  test("has a group for every command", () => {
    expect(Object.keys(DEFINITIONS).filter((name) => !HELP.includes(`\n  ${name} `))).toEqual([]);
  });

  test.each([[["sync", "--help"]], [["sync", "-h"]], [["help", "sync"]]])(
    "of a command: %j",
    (commandLine) => {
      expect(formatParsed(parseArguments(commandLine, "0.1.0"))).toBe(`help text=${SYNC_HELP}`);
    },
  );
});

const HELP = `Usage: lockstep [options] [command]

Syncs a Kubernetes cluster with a Git repository, in dependency order.

Every day:
  status [options] [stack]     show the state of each stack, or list the stacks with their versions
  plan [options] [target]      show what a sync would do, without writing anything
  sync [options] [target]      sync once and wait until every object is ready or cannot progress
  fetch [stack]                make the agent at --server fetch now, without approving anything
  wait [options] [stack]       wait until a commit or a descendant of it is rolled out
  promote [options] [stack]    open a pull request that copies a stack's healthy versions to the
                               next environment
  history [options] [stack]    list the rollouts of each stack, and its last good commit
  validate [options] [path]    check the configuration and the manifests; needs no cluster
  explain [name...]            show what a configuration key, an annotation or a code means, and
                               what to do

During an incident:
  rollback [options] [stack]   return a stack to its last good commit, until Git has a fix
  suspend [options] [stack]    suspend a stack: keep watching it, but apply no changes
  resume [options] [stack]     resume a suspended stack, or end its rollback
  hotfix [options] <id>        let manual edits of one object stay live for a while, and propose
                               them to Git
  restart [options] <id>       replace the pods of a workload, without applying a held change
  retry [options] [stack]      run a stack's failed hooks and tests again
  restore [options] <file...>  create the missing objects of a backup, data and Secrets first

Look closer:
  drift [stack]                explain each difference between the cluster and Git, without writing
                               anything
  blame <id>                   show which field manager owns each field of an object, since when,
                               and whether it is allowed
  graph [options] [stack]      show the dependency graph in rollout order, as text, Mermaid or JSON
  consumers <id>               show which workloads use a Secret or ConfigMap, and whether they
                               restart when it changes
  fleet [options] <url>        show what each cluster runs, from the reports in a repository

Change what Lockstep manages:
  switch [options] [stack]     take over from Flux or Argo CD, or hand back to it
  adopt [options] [ids...]     copy drift from the cluster into the manifests of a Git working tree
  release [options] [id]       stop managing an object or a stack, without deleting it
  disown [options] <id>        remove the owner references that the Wave controller added to a
                               Secret or ConfigMap

Set up:
  init [options] [url]         write a configuration file for a repository, or from Flux or Argo CD
  check [options] [stack]      test the cluster, Git, the forge token, rendering and permissions
  install [options]            print the manifests and roles that run the agent in the cluster
  run [options] [stack]        run the agent until it is stopped
  login [options] [url]        log in to an agent's status page with a browser, for commands with
                               --server
  logout [url]                 end the login to an agent's status page
  completion <shell>           print a shell completion script

Try it without a cluster:
  demo [options]               demonstrate an upgrade, drift and a fight over a field on an embedded
                               cluster
  cluster                      run only the embedded cluster, for kubectl, until it is stopped

About Lockstep:
  version                      print the version
  help [command]               print help for a command

Options:
  --version                    print the version
  --config <file>              path to the configuration file (default: "agent.config.yaml")
  -o, --output <format>        text or json; markdown for plan and fleet; mermaid for graph;
                               helm-values for install (default: "text")
  --stack <name>               limit the command to this stack
  -n, --namespace <name>       the namespace of an object or source, or of the stacks to select
  --context <name>             the kubeconfig context to use
  --kubeconfig <file>          the kubeconfig file to use
  --agent <namespace>          use the agent installed there, or namespace/name, instead of a file
  --server <url>               use an agent's status page, instead of a file and a kubeconfig
  --ca-file <file>             more CA certificates, for --server or init
  -h, --help                   print this help
`;

const SYNC_HELP = `Usage: lockstep sync [options] [target]

sync once and wait until every object is ready or cannot progress

Arguments:
  target                    a stack, or a Git URL or folder to use without a configuration file

Options:
  --ref <ref>               the branch, tag or commit of the URL (default: its default branch)
  --path <folder>           the folder in the repository at the URL
  --token-env <name>        the environment variable with the token for the URL
  --log-format <format>     format of the lines on stderr: text or json
  --one-pass                run one reconciliation pass and do not wait
  --timeout <duration>      maximum time to wait (default: "1h")
  --commit <commit>         approve the named stack only if it is still as in this commit
  --prune                   let the named manual Application delete what has left Git
  --confirm-prune <commit>  confirm the deletions and losses of data that wait at this commit
  --confirm-reset <commit>  apply this commit even if the cluster records a newer one
  -h, --help                print this help

Global Options:
  --version                 print the version
  --config <file>           path to the configuration file (default: "agent.config.yaml")
  -o, --output <format>     text or json; markdown for plan and fleet; mermaid for graph;
                            helm-values for install (default: "text")
  --stack <name>            limit the command to this stack
  -n, --namespace <name>    the namespace of an object or source, or of the stacks to select
  --context <name>          the kubeconfig context to use
  --kubeconfig <file>       the kubeconfig file to use
  --agent <namespace>       use the agent installed there, or namespace/name, instead of a file
  --server <url>            use an agent's status page, instead of a file and a kubeconfig
  --ca-file <file>          more CA certificates, for --server or init
`;

function parse(name: string, ...words: readonly string[]): Parsed<Command> {
  const required = name === "wait" ? ["--commit", "abcdef0"] : [];
  return parseArguments([name, ...words, ...required], "0");
}

describe("a stack as the argument or as --stack", () => {
  /** The commands whose argument is something else, or that have none. */
  const OTHERS =
    "fetch fleet blame consumers hotfix restart login logout disown restore explain cluster demo init install".split(
      " ",
    );
  /** Their argument may also be a folder, which only the command can tell. */
  const WITH_FOLDER = ["plan", "sync", "validate"];
  const names = Object.keys(DEFINITIONS).filter((name) => !OTHERS.includes(name));

  test.each(names)("means the same for %s", (name) => {
    const { typedFlags: _, ...expected } = parse(name, "--stack", "blog").value;
    expect(expected.stack ?? expected.target).toBe("blog");
    expect(parse(name, "blog").value).toMatchObject(
      WITH_FOLDER.includes(name) ? { mayBeStack: true } : expected,
    );
  });

  test.each(names.filter((name) => !["release", "validate"].includes(name)))(
    "must agree for %s",
    (name) => {
      expect(parse(name, "blog", "--stack", "blog").ok).toBe(true);
      expect(formatParsed(parse(name, "blog", "--stack", "shop"))).toContain("cannot be combined");
    },
  );

  test.each(["suspend", "resume", "rollback", "retry", "release"])("is required by %s", (name) => {
    expect(formatParsed(parse(name))).toContain(`${name} is missing the argument`);
  });
});
