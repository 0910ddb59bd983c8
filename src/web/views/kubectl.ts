import { shellQuote } from "../../core/model/base/shell-quote.ts";
import { parseObjectId } from "../../core/model/object/object-id.ts";
import type { LogSource } from "../../core/report/inspection.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import type { PageNode } from "../html/node.ts";
import { html } from "../html/tags.ts";

/** Whether a link to the logs of a namespace would work for the visitor. If not, show `logCommand`. */
export function mayReadLogs({ logNamespaces = [] }: PageStack, namespace = ""): boolean {
  return logNamespaces.includes("") || logNamespaces.includes(namespace);
}

/** @param source An empty container stands for all. */
export function logCommand({ namespace, pod, container }: LogSource, isPrevious = false): PageNode {
  const containers = container === "" ? ["--all-containers"] : ["-c", container];
  return kubectl("logs", namespace, pod, ...containers, ...(isPrevious ? ["--previous"] : []));
}

export function manifestCommand(id: string): PageNode {
  const { group = "", kind = "", name = "", namespace = "" } = parseObjectId(id) ?? {};
  // A manifest may have any kind and name, and neither must pass for a flag.
  const resource = [kind.toLowerCase(), group].filter(Boolean).join(".").replace(/^-+/, "");
  return kubectl("get", namespace, `${resource}/${name}`, "-o", "yaml");
}

function kubectl(verb: string, namespace: string, ...rest: readonly string[]): PageNode {
  const words = ["kubectl", verb, ...(namespace === "" ? [] : ["-n", namespace]), ...rest];
  return html.code(words.map(shellQuote).join(" "));
}
