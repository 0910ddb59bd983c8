import { groupBy } from "../../model/base/group-by.ts";
import type { Mode } from "../../model/base/mode.ts";
import type { ObjectKey } from "../../model/object/object-id.ts";
import { describeGraph, type GraphDocument } from "./document.ts";
import type { Graph } from "./model/edge.ts";

type DocumentEdge = GraphDocument["edges"][number];

/**
 * Renders a graph as text grouped by tier, or as a Mermaid flowchart. Arrows lead from target to
 * dependent, and are dotted for edges that are only displayed and not waited for (`informational`).
 * Names come from manifests and are escaped.
 */
export function renderGraph(
  graph: Graph,
  format: "text" | "mermaid",
  modes?: ReadonlyMap<ObjectKey, Mode>,
): string {
  const document = describeGraph(graph, modes);
  return format === "text" ? renderText(document, graph) : renderMermaid(document);
}

function renderText({ nodes, edges }: GraphDocument, { cycles }: Graph): string {
  const idsInGit = new Set(nodes.map(({ id }) => id));
  const edgesByDependent = groupBy(edges, ({ from }) => from);
  const lines = [...groupBy(nodes, ({ tier }) => tier)].flatMap(([tier, members]) => [
    `tier ${tier}`,
    ...members.flatMap(({ id, mode }) => [
      `  ${id}${mode === undefined ? "" : ` (mode ${mode})`}`,
      ...(edgesByDependent.get(id) ?? []).map((edge) => `    ${formatEdge(edge, idsInGit)}`),
    ]),
  ]);
  return joinLines([...lines, ...cycles.map(({ text }) => `cycle: ${text}`)].map(printable));
}

function formatEdge(edge: DocumentEdge, idsInGit: ReadonlySet<string>): string {
  const { to, origin, informational } = edge;
  const notes = [
    informational ? "not waited for" : describeGate(edge),
    origin,
    ...(idsInGit.has(to) ? [] : ["not in Git"]),
  ];
  return `${informational ? "refers to" : "after"} ${to} (${notes.join("; ")})`;
}

/** Describes a gate, with a note if it needs a version that the target does not declare. */
function describeGate({ gate, unversioned }: DocumentEdge): string {
  if (!unversioned) return gate;
  return gate === "rolled-out"
    ? `${gate}: no version is declared, ready is enough`
    : `${gate}: no version is declared`;
}

/** Replaces control and format characters, which could move a terminal's cursor or hide text. */
function printable(line: string): string {
  return line.replaceAll(/[\p{C}\u2028\u2029]/gu, "\uFFFD");
}

const NOT_IN_GIT = "not in Git";

function renderMermaid({ nodes, edges, cycles }: GraphDocument): string {
  const idsInGit = new Set(nodes.map(({ id }) => id));
  const notInGit = [...new Set(edges.map(({ to }) => to))]
    .filter((id) => !idsInGit.has(id))
    .toSorted();
  const mermaidIds = new Map([...idsInGit, ...notInGit].map((id, index) => [id, `n${index}`]));
  function nodeLine(id: string, mode?: Mode): string {
    const text = mode === undefined ? id : `${id}, mode ${mode}`;
    return `    ${mermaidIds.get(id)}["${escapeLabel(text)}"]`;
  }
  const tiers = [...groupBy(nodes, ({ tier }) => tier)].flatMap(([tier, members]) => [
    `  subgraph tier${tier}["tier ${tier}"]`,
    ...members.map(({ id, mode }) => nodeLine(id, mode)),
    "  end",
  ]);
  const notInGitLines =
    notInGit.length === 0
      ? []
      : [`  subgraph outside["${NOT_IN_GIT}"]`, ...notInGit.map((id) => nodeLine(id)), "  end"];
  const arrows = edges.map((edge) => {
    const { from, to, informational } = edge;
    const arrow = informational ? "-.->" : `-->|"${escapeLabel(describeGate(edge))}"|`;
    return `  ${mermaidIds.get(to)} ${arrow} ${mermaidIds.get(from)}`;
  });
  const cycleMembers = [...new Set(cycles.flat())].map((id) => mermaidIds.get(id)).join(",");
  const styles =
    cycleMembers === ""
      ? []
      : ["  classDef cycle stroke:#c00,stroke-width:3px", `  class ${cycleMembers} cycle`];
  return joinLines(["flowchart LR", ...tiers, ...notInGitLines, ...arrows, ...styles]);
}

/**
 * Replaces every character that Mermaid, Markdown or HTML could interpret with a Mermaid character
 * code.
 */
function escapeLabel(text: string): string {
  return printable(text).replaceAll(
    /[^\p{L}\p{N} ./_-]/gu,
    (character) => `#${character.codePointAt(0) ?? 0};`,
  );
}

function joinLines(lines: readonly string[]): string {
  return lines.map((line) => `${line}\n`).join("");
}
