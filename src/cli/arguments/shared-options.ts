/** Marks an option that may be repeated. It takes the place of the default. */
export const REPEATED = Symbol("repeated");

export type OptionDefinition = readonly [
  flags: string,
  help: string,
  fallback?: string | typeof REPEATED,
];

export const TOKEN_ENV: OptionDefinition = [
  "--token-env <name>",
  "the environment variable with the token for the URL",
];
export const LOG_FORMAT: OptionDefinition = [
  "--log-format <format>",
  "format of the lines on stderr: text or json",
];
export const FROM: OptionDefinition = [
  "--from <tool>",
  "read the URL or folder as a repository of flux or argocd",
];
export const REASON: OptionDefinition = [
  "--reason <text>",
  "the reason, shown in the stack's status",
  "",
];
export const EXTRA_REFS: OptionDefinition = [
  "--ref <ref>",
  "also cover this branch, tag or commit, such as a pull request's; may be repeated",
  REPEATED,
];
export const URL_OPTIONS: readonly OptionDefinition[] = [
  ["--ref <ref>", "the branch, tag or commit of the URL (default: its default branch)"],
  ["--path <folder>", "the folder in the repository at the URL"],
  TOKEN_ENV,
];
export const SSH_OPTIONS: readonly OptionDefinition[] = [
  ["--ssh-key <file>", "the private key for an SSH URL"],
  ["--known-hosts <file>", "the trusted host keys for an SSH URL"],
];
/** The options that stand in for what Flux or Argo CD knows outside Git. */
export const ROOT_OPTIONS: readonly OptionDefinition[] = [
  ["--values <file>", "with --from, values for a root chart; may be repeated", REPEATED],
  ["--cluster-name <name>", "with --from, Argo CD's name for the cluster"],
  [
    "--cluster-server <url>",
    "with --from, Argo CD's address for the cluster; may be repeated",
    REPEATED,
  ],
  ["--cluster-label <key=value>", "with --from, a label of the cluster; may be repeated", REPEATED],
];
