import { Regex } from "../../../model/base/regex.ts";
import type { ManagerEntry } from "../fields/manager-entry.ts";

/** A pattern of field manager names. A regular expression is not anchored implicitly. */
export type ManagerPattern =
  | { readonly kind: "exact" | "prefix"; readonly text: string }
  | { readonly kind: "regex"; readonly pattern: Regex };

/** Compiles `name`, `prefix*` or `/regex/`. The configuration parser has validated the text. */
export function compileManagerPattern(text: string): ManagerPattern {
  const source = regexOfManagerPattern(text);
  if (source !== undefined) return { kind: "regex", pattern: new Regex(source) };
  if (text.endsWith("*")) return { kind: "prefix", text: text.slice(0, -1) };
  return { kind: "exact", text };
}

/** The text between the slashes of `/regex/`; `undefined` for the other forms. */
export function regexOfManagerPattern(text: string): string | undefined {
  const isRegex = text.length > 2 && text.startsWith("/") && text.endsWith("/");
  return isRegex ? text.slice(1, -1) : undefined;
}

export function matchesManager(pattern: ManagerPattern, manager: string): boolean {
  if (pattern.kind === "regex") return pattern.pattern.test(manager);
  return pattern.kind === "prefix" ? manager.startsWith(pattern.text) : manager === pattern.text;
}

/** Manager name prefixes of command-line tools, consoles, browsers and scripts. */
const INTERACTIVE_TOOL_PREFIXES: readonly string[] = [
  "kubectl",
  "k9s",
  "rancher",
  "headlamp",
  "lens",
  "Mozilla",
  "node-fetch",
];

/** Whether a field manager is probably a person, going by its name and `reports.people`. */
export function isPersonLike(manager: string, people: readonly ManagerPattern[]): boolean {
  return (
    manager === "oc" ||
    INTERACTIVE_TOOL_PREFIXES.some((prefix) => manager.startsWith(prefix)) ||
    people.some((pattern) => matchesManager(pattern, manager))
  );
}

const DEPLOY_TOOLS: ReadonlySet<string> = new Set([
  "argocd-application-controller",
  "argocd-controller",
  "flux-operator",
  "helm",
  "helm-controller",
  "kapp",
  "kubectl-client-side-apply",
  "kustomize-controller",
]);

/** Whether the manager is a known tool that applies manifests, as Lockstep does. */
export function isDeployTool({ manager }: Pick<ManagerEntry, "manager">): boolean {
  return DEPLOY_TOOLS.has(manager);
}

/** The API server merges the fields of several managers into these entries. */
const MERGED_MANAGERS: readonly string[] = ["before-first-apply", "ancient-changes"];

/** Whether the entry's name identifies the writer of its fields. */
export function isAttributable(entry: ManagerEntry): boolean {
  return !MERGED_MANAGERS.includes(entry.manager);
}

/** The names that distinguish Lockstep and interactive users from other programs. */
export interface KnownManagers {
  /** Lockstep's field manager. */
  readonly manager: string;
  /**
   * Lockstep's earlier manager names. If this includes the current name, Update entries under that
   * name are migrated to Lockstep's Apply entry too.
   */
  readonly renamedFrom: readonly string[];
  /** `reports.people`: further manager names that count as people. */
  readonly people?: readonly ManagerPattern[];
}

/** Whether the entry belongs to a program other than Lockstep, such as a controller. */
export function isAutomatedManager(
  { manager }: ManagerEntry,
  knownManagers: KnownManagers,
): boolean {
  const isLockstep =
    manager === knownManagers.manager || knownManagers.renamedFrom.includes(manager);
  return !isLockstep && !isPersonLike(manager, knownManagers.people ?? []);
}
