import { stackOfEditId } from "../../core/drift/disclosure/edit-id.ts";
import { parseDuration } from "../../core/model/values/duration.ts";
import { type CommandLine, STACK_NAME } from "./command-line.ts";
import { type CommandDefinition, ON_REQUIRED_STACK, ON_STACK, readId } from "./definition.ts";
import { INCIDENT_COMMANDS } from "./incident-commands.ts";
import { readInstallChoices } from "./platform-options.ts";
import {
  EXTRA_REFS,
  FROM,
  LOG_FORMAT,
  REPEATED,
  ROOT_OPTIONS,
  SSH_OPTIONS,
  TOKEN_ENV,
  URL_OPTIONS,
} from "./shared-options.ts";

const ON_STACK_OR_SOURCE = {
  argument: ["[target]", "a stack, or a Git URL or folder to use without a configuration file"],
  stackOf: ({ args, sourceOptions }: CommandLine) => (sourceOptions.source ? undefined : args[0]),
} as const;

const SECRET_ID = [
  "<id>",
  "an object ID, such as Secret/shop/db or ConfigMap/shop/settings",
] as const;
const PAGE_URL = ["[url]", "the address of the status page (default: LOCKSTEP_SERVER)"] as const;

/** An object's id has a slash, so a plain name is a stack's. */
function stackAmongIds({ args: [first = "", ...others] }: CommandLine): string | undefined {
  return others.length === 0 && STACK_NAME.test(first) ? first : undefined;
}

/** The commands. The type `Command` is derived from what `read` returns. */
export const COMMANDS = {
  run: { ...ON_STACK, description: "run the agent until it is stopped", options: [LOG_FORMAT] },
  sync: {
    ...ON_STACK_OR_SOURCE,
    description: "sync once and wait until every object is ready or cannot progress",
    options: [
      ...URL_OPTIONS,
      LOG_FORMAT,
      ["--one-pass", "run one reconciliation pass and do not wait"],
      ["--timeout <duration>", "maximum time to wait", "1h"],
      ["--commit <commit>", "approve the named stack only if it is still as in this commit"],
      ["--prune", "let the named manual Application delete what has left Git"],
      [
        "--confirm-prune <commit>",
        "confirm the deletions and losses of data that wait at this commit",
      ],
      ["--confirm-reset <commit>", "apply this commit even if the cluster records a newer one"],
    ],
    read: (line) => ({
      ...line.sourceOptions,
      isOnePass: line.has("onePass"),
      /** The commit that the user has reviewed. It may be abbreviated. */
      reviewed: line.text("commit"),
      prune: line.has("prune"),
      /** The commit whose deletes the user confirms, as a SHA or a prefix of it. */
      confirmedPrune: line.text("confirmPrune"),
      /** The tip to apply even if the cluster records a newer commit. It may be abbreviated. */
      confirmedReset: line.text("confirmReset"),
      timeoutMs: line.timeoutMs,
    }),
  },
  fetch: {
    ...ON_REQUIRED_STACK,
    description: "make the agent at --server fetch now, without approving anything",
  },
  plan: {
    ...ON_STACK_OR_SOURCE,
    description: "show what a sync would do, without writing anything",
    options: [
      ...ROOT_OPTIONS,
      ["--ref <ref>", "plan another branch, tag or commit of the same repository"],
      [
        "--path <folder>",
        "plan a local folder instead of the stack's source; with a URL, the folder in it",
      ],
      TOKEN_ENV,
      FROM,
      [
        "--allow-host <host>",
        "with --from, a host that a secretRef may be sent to; may be repeated",
        REPEATED,
      ],
      ["--show-content", "also print the fields of new objects"],
    ],
    read(line) {
      const [ref, folder] = [line.text("ref"), line.text("path")];
      return {
        ...(ref !== undefined && { ref }),
        ...(folder !== undefined && { folder }),
        ...line.sourceOptions,
        ...(line.text("output") === "markdown" && { isMarkdown: true }),
        ...(line.has("showContent") && { showsContent: true }),
        ...(line.tool && {
          /** The tool, Flux or Argo CD, that `source` was written for. */
          from: line.tool,
          /** The hosts that may receive credentials from a `secretRef`. */
          allowedHosts: line.list("allowHost"),
        }),
      };
    },
  },
  graph: {
    ...ON_STACK,
    description: "show the dependency graph in rollout order, as text, Mermaid or JSON",
    options: [["--path <folder>", "read a local folder or file instead of the stack's source"]],
    read: (line) => ({
      path: line.text("path"),
      ...(line.has("path") &&
        !line.has("config") &&
        !(line.has("stack") || line.args.length > 0) && { isConfigOptional: true }),
      format:
        (["json", "mermaid"] as const).find((each) => each === line.text("output")) ??
        ("text" as const),
    }),
  },
  status: {
    ...ON_STACK,
    description: "show the state of each stack, or list the stacks with their versions",
    options: [
      ["--list", "print one line for each stack, with its state, commit and versions"],
      ["-w, --watch", "print that list and follow it until Ctrl-C; reads every 2 to 5 seconds"],
    ],
    read: (line) => ({
      ...(line.has("list") && { isList: true }),
      ...(line.has("watch") && { isWatching: true }),
    }),
  },
  wait: {
    ...ON_STACK,
    description: "wait until a commit or a descendant of it is rolled out",
    options: [
      ["--commit <id>", "the SHA of the commit, 7 to 40 digits (required)"],
      ["--timeout <duration>", "maximum time to wait", "10m"],
      ["--fail-fast", "exit with 1 on a failure, such as a third crash"],
    ],
    read: (line) => ({
      commit: String(line.text("commit")).toLowerCase(),
      ...(line.has("failFast") && { failsFast: true }),
      timeoutMs: line.timeoutMs,
    }),
  },
  fleet: {
    description: "show what each cluster runs, from the reports in a repository",
    argument: ["<url>", "a Git URL or a local repository"],
    options: [
      ["--cluster <name>", "limit to this cluster or pattern; may be repeated", REPEATED],
      ["--label <key=value>", "limit to the clusters with this label; may be repeated", REPEATED],
      [
        "--wait <commit>",
        "wait until the clusters run this commit or a descendant, by its full SHA",
      ],
      ["--timeout <duration>", "with --wait, the maximum time to wait", "1h"],
      ["--serve", "show the fleet as a page on loopback"],
      ["--port <number>", "with --serve, the port; 0 picks a free one", "8090"],
      TOKEN_ENV,
      ...SSH_OPTIONS,
    ],
    read(line) {
      const commit = line.text("wait")?.toLowerCase();
      return {
        repository: line.args[0] ?? "",
        tokenEnv: line.text("tokenEnv"),
        sshKeyFile: line.text("sshKey"),
        knownHostsFile: line.text("knownHosts"),
        filter: { clusters: line.list("cluster"), labels: line.pairs("label") },
        isMarkdown: line.text("output") === "markdown",
        ...(commit !== undefined && { wait: { commit, timeoutMs: line.timeoutMs } }),
        ...(line.has("serve") && { port: Number(line.text("port")) }),
      };
    },
  },
  history: {
    ...ON_STACK,
    description: "list the rollouts of each stack, and its last good commit",
    options: [["--limit <count>", "how many to list; more than 20 need the report branch", "20"]],
    read: (line) => ({ limit: Number(line.text("limit")) }),
  },
  drift: {
    ...ON_STACK,
    description: "explain each difference between the cluster and Git, without writing anything",
  },
  blame: {
    description:
      "show which field manager owns each field of an object, since when, and whether it is allowed",
    argument: [
      "<id>",
      "an object ID, such as deploy/web, ConfigMap/shop/settings or Namespace/shop",
    ],
    read: readId,
  },
  consumers: {
    description:
      "show which workloads use a Secret or ConfigMap, and whether they restart when it changes",
    argument: SECRET_ID,
    read: readId,
  },
  adopt: {
    description: "copy drift from the cluster into the manifests of a Git working tree",
    argument: [
      "[ids...]",
      "limit to these objects, such as Deployment.apps/shop/web, or to one stack",
    ],
    stackOf: (line) => stackOfEditId(line.list("edit")[0] ?? "") ?? stackAmongIds(line),
    options: [
      [
        "--edit <id>",
        "adopt a withheld edit that a report or pull request names, also after its revert",
        REPEATED,
      ],
      [
        "--folder <folder>",
        "the root of the working tree (default: the local source, or the current folder)",
      ],
      ["--include-rights", "also adopt changes to RBAC and admission webhooks"],
      ["--dry-run", "show the diff without editing files"],
    ],
    read: (line) => ({
      /** Object ids as typed. Empty selects all objects. */
      ids: stackAmongIds(line) === undefined ? line.args : [],
      /** More than one is refused. */
      edits: line.list("edit"),
      folder: line.text("folder"),
      isDryRun: line.has("dryRun"),
      includesRights: line.has("includeRights"),
    }),
  },
  promote: {
    ...ON_REQUIRED_STACK,
    description:
      "open a pull request that copies a stack's healthy versions to the next environment",
    options: [
      ["--to <target>", "a stack, or a folder or file of the repository (default: promote.to)"],
      [
        "--after <duration>",
        "how long the versions must have been healthy (default: promote.after)",
      ],
      ["--dry-run", "show the diff without opening a pull request"],
    ],
    read: (line) => ({
      to: line.text("to"),
      afterMs: parseDuration(line.text("after") ?? ""),
      isDryRun: line.has("dryRun"),
    }),
  },
  validate: {
    description: "check the configuration and the manifests; needs no cluster",
    argument: ["[path]", "a stack, or a manifest file or folder to check instead of its source"],
    options: [
      ...ROOT_OPTIONS,
      FROM,
      ["--path <folder>", "with --from, the folder that the tool follows"],
      ["--ref <ref>", "with --from, the branch, tag or commit to read"],
      TOKEN_ENV,
      ["--offline", "do not download the charts and repositories of child stacks"],
      [
        "--api-versions <list>",
        "APIs that charts may assume, such as monitoring.coreos.com/v1/ServiceMonitor; comma-separated or repeated",
        REPEATED,
      ],
    ],
    read(line) {
      const [path, tool, source] = [line.args[0], line.tool, line.sourceOptions.source];
      return {
        path,
        /** Whether `path` names a stack if there is no such file or folder. */
        ...(STACK_NAME.test(path ?? "") && !tool && !line.has("stack") && { mayBeStack: true }),
        /** With a path, the configuration file is optional unless the user names it or one of its stacks. */
        isConfigOptional: path !== undefined && !line.has("config") && !line.has("stack"),
        /** The APIs that charts see besides Helm's built-in ones. */
        apiVersions: apiVersionsOf(line),
        // With `--from`, a Flux or Argo CD repository is checked instead of `path` and a configuration file.
        ...(tool && source && { repository: { tool, source } }),
        ...(line.has("offline") && { isOffline: true }),
      };
    },
  },
  ...INCIDENT_COMMANDS,
  login: {
    description: "log in to an agent's status page with a browser, for commands with --server",
    argument: PAGE_URL,
    options: [
      ["--no-browser", "only print the address to open"],
      ["--port <number>", "the port on loopback that the browser returns to; 0 picks one", "0"],
      ["--timeout <duration>", "maximum time to wait for the browser", "5m"],
    ],
    read: (line) => ({
      opensBrowser: !line.has("browser"),
      port: Number(line.text("port")),
      timeoutMs: line.timeoutMs,
    }),
  },
  logout: { description: "end the login to an agent's status page", argument: PAGE_URL },
  switch: {
    ...ON_STACK,
    argument: ["[stack]", "limit to this application, and those that it declares"],
    description: "take over from Flux or Argo CD, or hand back to it",
    options: [
      ["--back", "hand back to Flux or Argo CD"],
      ["--hub-context <name>", "the kubeconfig context of an Argo CD in another cluster"],
      ["--dry-run", "only show what would happen"],
      ["--yes", "do not ask"],
      ["--timeout <duration>", "maximum time to wait, after the question", "15m"],
    ],
    read: (line) => ({
      isBack: line.has("back"),
      hubContext: line.text("hubContext"),
      isDryRun: line.has("dryRun"),
      isConfirmed: line.has("yes"),
      /** Not `timeoutMs`, which would also limit the time that a person takes to answer. */
      waitMs: line.timeoutMs,
    }),
  },
  release: {
    description: "stop managing an object or a stack, without deleting it",
    argument: ["[id]", "an object such as Deployment.apps/shop/web, or the name of a stack"],
    requires: "<id>",
    options: [
      ["--dry-run", "only show what Lockstep would stop managing"],
      ["--timeout <duration>", "maximum time to wait for a running agent", "1m"],
    ],
    read: (line) => ({
      target: line.args[0] ?? line.text("stack") ?? "",
      // The stack to release may have left the configuration, so it selects nothing.
      ...(line.args.length === 0 && { stack: undefined }),
      isDryRun: line.has("dryRun"),
      timeoutMs: line.timeoutMs,
    }),
  },
  restore: {
    description: "create the missing objects of a backup, data and Secrets first",
    argument: ["<file...>", "the output of kubectl get --show-managed-fields -o json"],
    options: [
      [
        "--accept <id>",
        "go on although this claim may be empty, or this Secret differs; may be repeated",
        REPEATED,
      ],
      ["--copy-to <namespace>", "restore a copy into this namespace"],
      ["--dry-run", "only show what would be restored"],
    ],
    read: (line) => ({
      files: line.args,
      accepted: line.list("accept"),
      copyNamespace: line.text("copyTo"),
      isDryRun: line.has("dryRun"),
    }),
  },
  disown: {
    description:
      "remove the owner references that the Wave controller added to a Secret or ConfigMap",
    argument: SECRET_ID,
    options: [["--dry-run", "only show which owner references would be removed"]],
    read: (line) => ({ ...readId(line), isDryRun: line.has("dryRun") }),
  },
  explain: {
    description: "show what a configuration key, an annotation or a code means, and what to do",
    argument: [
      "[name...]",
      "such as apply.manual, lockstep.dev/after or VersionBehind (default: list the names)",
    ],
    read: ({ args }) => ({ topic: args.length === 0 ? undefined : args.join(" ") }),
  },
  cluster: { description: "run only the embedded cluster, for kubectl, until it is stopped" },
  demo: {
    description: "demonstrate an upgrade, drift and a fight over a field on an embedded cluster",
    options: [["--fast", "skip the pauses for reading"]],
    read: (line) => ({ isFast: line.has("fast") }),
  },
  init: {
    description: "write a configuration file for a repository, or from Flux or Argo CD",
    argument: ["[url]", "a Git URL or a local repository"],
    options: [
      ...ROOT_OPTIONS,
      ...URL_OPTIONS,
      ...SSH_OPTIONS,
      [
        "--children <pattern>",
        'a child stack for each matching folder, such as "/apps/*"; may be repeated',
        REPEATED,
      ],
      [
        "--from <tool>",
        "flux or argocd: run that tool's repository; without a URL, import its objects from the cluster",
      ],
      [
        "-f, --filename <file>",
        "read those objects from a file instead of the cluster; may be repeated",
        REPEATED,
      ],
      ["--hub-context <name>", "the kubeconfig context of an Argo CD in another cluster"],
      [
        "--root <name>",
        "import only this Application or ApplicationSet; may be repeated",
        REPEATED,
      ],
      ["--force", "replace the file if it exists"],
      ["--dry-run", "print the configuration instead of writing it"],
    ],
    read: (line) => ({
      ...line.sourceOptions,
      /**
       * The tool, Flux or Argo CD, that `source` was written for. Without `source`, the tool's
       * objects (such as Kustomizations) are imported from the cluster or from `filenames`.
       */
      from: line.tool,
      filenames: line.list("filename"),
      hubContext: line.text("hubContext"),
      roots: line.list("root"),
      mayReplace: line.has("force"),
      /** The patterns for `children.folders`. */
      childFolders: line.list("children"),
      isDryRun: line.has("dryRun"),
    }),
  },
  check: {
    ...ON_STACK,
    description: "test the cluster, Git, the forge token, rendering and permissions",
    options: [
      ["--as <user>", "test this user (default: the installed agent, or else you)"],
      ["--self", "test your own permissions, even if the agent is installed"],
      EXTRA_REFS,
    ],
    read: (line) => ({ user: line.text("as"), isSelf: line.has("self"), refs: line.list("ref") }),
  },
  install: {
    description: "print the manifests and roles that run the agent in the cluster",
    options: [
      ["--image <image>", "the agent's container image"],
      ["--rbac <roles>", "derived (at first), namespaces (any kind in them) or cluster (all)"],
      ["--ingress <class>", "add an Ingress of this class for agent.pageUrl; needs agent.auth"],
      ["--record-users", "add an admission policy, so that drift names the person who made it"],
      ["--run-as-user <id>", "the pod's user id and fsGroup; none lets OpenShift assign them"],
      ["--pod-label <key=value>", "a label for the pod; may be repeated", REPEATED],
      [
        "--service-account-annotation <key=value>",
        "an annotation for the ServiceAccount; may be repeated",
        REPEATED,
      ],
      [
        "--service-annotation <key=value>",
        "an annotation for the Service; may be repeated",
        REPEATED,
      ],
      ["--reset", "keep none of the installed agent's options"],
      EXTRA_REFS,
    ],
    read: (line) => ({
      choices: readInstallChoices(line),
      isReset: line.has("reset"),
      format: String(line.text("output")),
      refs: line.list("ref"),
    }),
  },
} satisfies Record<string, CommandDefinition>;

/** The value of `--api-versions`. `apps/v1/Deployment` also adds `apps/v1`, because a cluster reports both. */
function apiVersionsOf(line: CommandLine): readonly string[] {
  const names = line.list("apiVersions").flatMap((list) => list.match(/[^\s,]+/g) ?? []);
  return [...new Set(names.flatMap((name) => [name.replace(/\/[A-Z]\w*$/, ""), name]))];
}
