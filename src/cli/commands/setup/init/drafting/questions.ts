import { withoutUnset } from "../../../../../core/config/values/settings.ts";
import type { ClusterChoice } from "../../../../../core/init/argocd/clusters.ts";
import { shellQuote } from "../../../../../core/model/base/shell-quote.ts";
import { escapeInvisibleCharacters } from "../../../../../core/model/base/text.ts";
import { objectAt, textAt, textsAt } from "../../../../../core/model/object/json.ts";
import { type CommandOf, DEFAULT_CONFIG } from "../../../../arguments/command.ts";
import type { CommandContext } from "../../../../context/command-context.ts";

export type InitCommand = CommandOf<"init">;

/** An answer, as the options that give it. */
interface Choice extends ClusterChoice {
  readonly root?: string;
}

/** Something that only the user knows. */
export interface Question {
  readonly topic: "cluster" | "address" | "roots";
  readonly text: string;
  readonly choices: readonly Choice[];
  /** What an empty answer means. Without it, nothing can be written until there is an answer. */
  readonly fallback?: string;
  /** Set if the fallback is so likely that only a terminal gets the question. */
  readonly isMinor?: boolean;
}

const ATTEMPTS_MAX = 3;

/** @returns the command with the user's answer, or `undefined` without one. */
export async function askQuestion(
  { topic, text, choices, fallback }: Question,
  command: InitCommand,
  { ask, stderr }: CommandContext,
): Promise<InitCommand | undefined> {
  const lines = choices.map(({ name, server, root }, index) => {
    const label = [name, server, root].filter(Boolean).join("  ");
    return `  ${index + 1}) ${escapeInvisibleCharacters(label)}\n`;
  });
  stderr.write(`${text}\n${lines.join("")}`);
  const prompt = `${topic === "roots" ? "Numbers" : "Number"}${fallback ? ` (Enter for ${fallback})` : ""}: `;
  for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt += 1) {
    const answer = await ask?.(prompt);
    const words = answer?.match(/[^\s,]+/g) ?? [];
    if (answer === undefined || (words.length === 0 && fallback !== undefined)) return undefined;
    const chosen = words.flatMap((each) => choices[Number(each) - 1] ?? []);
    const isValid = chosen.length === words.length && (topic === "roots" || words.length === 1);
    if (isValid && chosen.length > 0) return chosen.reduce(withChoice, command);
    stderr.write(`expected a number from 1 to ${choices.length}\n`);
  }
  return undefined;
}

/** One command for each answer. */
export function listCommands({ choices }: Question, command: InitCommand): readonly string[] {
  return choices.map((each) => formatCommand(withChoice(command, each)));
}

function withChoice(command: InitCommand, { name, server, root }: Choice): InitCommand {
  if (root !== undefined) return { ...command, roots: [...command.roots, root] };
  const argocd = {
    ...objectAt(command.cluster, "argocd"),
    ...withoutUnset({ name, servers: server === undefined ? undefined : [server] }),
  };
  return { ...command, cluster: { ...command.cluster, argocd } };
}

/** The command line for a shell. */
export function formatCommand(command: InitCommand): string {
  const { source, cluster } = command;
  const labels = Object.keys(objectAt(cluster, "labels") ?? {});
  const options: Readonly<Record<string, string | readonly string[] | undefined>> = {
    path: source?.path,
    ref: source?.ref,
    from: command.from,
    "token-env": source?.tokenEnv,
    "ssh-key": source?.sshKeyFile,
    "known-hosts": source?.knownHostsFile,
    "ca-file": source?.caFile,
    children: command.childFolders,
    filename: command.filenames,
    "hub-context": command.hubContext,
    root: command.roots,
    values: command.valuesFiles,
    stack: command.stack,
    namespace: command.namespace,
    context: command.context,
    kubeconfig: command.kubeconfig,
    config: command.config === DEFAULT_CONFIG ? undefined : command.config,
    output: command.output === "json" ? "json" : undefined,
    "cluster-name": textAt(cluster, "argocd", "name"),
    "cluster-server": textsAt(cluster, "argocd", "servers"),
    "cluster-label": labels.map((key) => `${key}=${textAt(cluster, "labels", key)}`),
  };
  const words = [
    ...(source === undefined ? [] : [source.location]),
    ...Object.entries(options).flatMap(([key, values = []]) =>
      [values].flat().flatMap((each) => [`--${key}`, each]),
    ),
    ...(command.isDryRun ? ["--dry-run"] : []),
    ...(command.mayReplace ? ["--force"] : []),
  ];
  return ["lockstep init", ...words.map(shellQuote)].join(" ");
}
