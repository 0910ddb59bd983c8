import { stringifyConfig } from "../config/parsing/helm-values.ts";
import type { JsonObject } from "../model/object/json.ts";
import { dnsLabelOf } from "../model/object/resource-names.ts";

/** A stack for a new configuration file. */
export interface StackDraft {
  /** The stack's keys, as they are written in the configuration file. */
  readonly settings: JsonObject;
  /** Comment lines to write above the stack. */
  readonly notes: readonly string[];
  /** The keys of `cluster.argocd` that the stack needs. */
  readonly argocd?: JsonObject | undefined;
}

export interface ClusterDraft {
  readonly context: string | undefined;
  readonly kubeconfig: string | undefined;
  readonly argocd?: JsonObject | undefined;
}

export const NAME_LENGTH_MAX = 40;

/**
 * Derives a stack name from the repository name and the path. A long name keeps its end, where
 * paths differ.
 */
export function deriveStackName(url: string, path: string): string {
  const repository =
    url
      .replace(/\/?(?:\.git)?\/?$/, "")
      .split(/[/:\\]/)
      .at(-1) ?? "";
  return dnsLabelOf(`${repository}/${path}`.slice(-NAME_LENGTH_MAX), NAME_LENGTH_MAX) || "stack";
}

/** Each comment is appended to the first line that matches its pattern. */
const COMMENTS: readonly (readonly [RegExp, string])[] = [
  [/^ {2}name: .*/m, "used in the names of report branches"],
  [/^ {2}connect: .*/m, "lockstep install changes this to in-cluster for the pod"],
  [/^withheldValuesFile: .*/m, "may hold secrets, so it stays out of Git"],
  [/^ {6}path: .*/m, "manifests, a kustomization or a Helm chart"],
  [/^ {6}credentials:$/m, "these hosts get the pod's cloud identity, so check that they are yours"],
  [/(?<=^stacks:$[\s\S]*)^ {4}namespace: .*/m, "for objects that specify none"],
  [/^ {4}decryption: \{\}$/m, "every stack below may decrypt with the agent's cloud identity"],
  [/^ {6}folders:$/m, "a child stack for each folder"],
  [/^ {6}from:(?=\n +- lockstep$)/m, "a child stack for each Stack document in source.path"],
  [/^ {4}mode: .*/m, "enforce applies, prunes and reverts; observe only reports"],
];

/** The text of a configuration file. */
export function renderDraft(
  cluster: ClusterDraft,
  stacks: readonly StackDraft[],
  withheldValuesFile?: string,
): string {
  // Cloud providers put the cluster's name at the end of a long context name.
  const name =
    dnsLabelOf(cluster.context?.split(/[/_@]/).at(-1) ?? "", NAME_LENGTH_MAX) || "default";
  const yamlOptions = { lineWidth: 0, blockQuote: false };
  const entries = stacks.map(({ settings, notes }) => {
    const comments = notes.map((note) => `# ${note.replaceAll(/[\p{C}\p{Zl}\p{Zp}]/gu, " ")}\n`);
    return (comments.join("") + stringifyConfig([settings], yamlOptions)).replaceAll(
      /(^|\n)(?=[^\n])/g,
      "$1  ",
    );
  });
  const text = [
    "# Test this file with lockstep check. lockstep explain stacks lists the keys of a stack.\n",
    stringifyConfig(
      { cluster: { name, connect: "kubeconfig", ...cluster }, withheldValuesFile },
      yamlOptions,
    ),
    "stacks:\n",
    ...entries,
  ].join("");
  return COMMENTS.reduce(
    (result, [line, comment]) => result.replace(line, `$& # ${comment}`),
    text,
  );
}
