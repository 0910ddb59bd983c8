import type { Line } from "../../../src/cli/terminal/line.ts";
import type { GraphDocument } from "../../../src/core/rollout/graph/document.ts";
import { isInferred } from "../../../src/core/rollout/graph/model/origin.ts";
import {
  compareVersions,
  highestOf,
  lowestOf,
  parseVersion,
  type Version,
} from "../../../src/core/rollout/versions/version.ts";
import type { ObjectStatus, StackStatus } from "../../../src/core/state/status/status-document.ts";
import type { CommittedFileEdit } from "../../../src/ports/demo-environment.ts";
import { type DemoContext, narrateUntil } from "./context.ts";

const INSTALL_INTRO = [
  "The agent starts on an empty cluster. It is configured with one stack, which makes a child stack of each application's folder, shop and elastic. An arrow means “depends on”:",
];

const DEPENDENCY_DIAGRAM = [
  ["web → api                            by the address http://api:8080, with no line added"],
  ["api → db                             by a version gate in lockstep.dev/after"],
  ["APM Server → Kibana → Elasticsearch  by their reference fields"],
];

const INSTALL_HINT = [
  "Each “held” line shows what an object waits for, and why. An address orders only releases, so web starts at once.",
];

const INSTALL_SUMMARY = [
  "The two applications rolled out independently, each in the order of its own dependencies.",
];

/** Act 1 of the demo: the agent installs the example on an empty cluster. */
export async function runInstall(demo: DemoContext): Promise<undefined> {
  const { agent, narrator } = demo;
  await narrator.printParagraphs(INSTALL_INTRO);
  narrator.printLines(DEPENDENCY_DIAGRAM);
  await narrator.printParagraphs(INSTALL_HINT);
  narrator.resetClock();
  agent.start();
  await narrateUntil(demo, undefined, ({ inSync }) => inSync);
  await narrator.printParagraphs(INSTALL_SUMMARY);
  return undefined;
}

const COMMIT_MESSAGE = "Upgrade every component";

const UPGRADE_INTRO = [
  "One commit upgrades every component. If all were applied at once, the new web would call the old api.",
  "Watch the order. web has no annotation, and waits for api because it names its Service. Each object waits for the version that the pods actually run, not just the version in the spec.",
];

/**
 * Act 2 of the demo: everything gets a new version in one commit.
 * @returns Why the act failed, or `undefined` if it succeeded.
 */
export async function runUpgrade(demo: DemoContext): Promise<string | undefined> {
  const { environment, narrator, repository, feed } = demo;
  await narrator.printParagraphs(UPGRADE_INTRO);
  const edges = demo.agent.readEdges();
  const skewedIds = new Set<string>();
  let checkCount = 0;
  const stopWatching = feed.watch((status) => {
    checkCount += 1;
    for (const id of findVersionSkew(status, edges)) skewedIds.add(id);
  });
  const statusBeforeCommit = feed.current();
  const { commit, changes } = await environment.commitEdit({
    repository,
    message: COMMIT_MESSAGE,
    edit: raiseVersions,
  });
  narrator.resetClock();
  narrator.printCommand(`git commit -am "${COMMIT_MESSAGE}"`);
  narrator.printLines(changedLines(changes));
  await narrateUntil(
    demo,
    statusBeforeCommit,
    ({ inSync, revision }) => inSync && revision === commit,
  );
  stopWatching();
  if (skewedIds.size > 0) {
    return `${[...skewedIds].join(", ")} ran a newer version than its dependency`;
  }
  await narrator.printParagraphs([
    `In ${checkCount} checks of the running versions, no object was ahead of its dependencies. A downgrade runs in the reverse order.`,
  ]);
  return undefined;
}

/**
 * Formats each line that a commit changed, for example:
 * `shop/db.yaml  image: registry.example/shop-db:1.4.0 → 1.5.0`
 */
export function changedLines(files: readonly CommittedFileEdit[]): readonly Line[] {
  const width = Math.max(0, ...files.map(({ path }) => path.length));
  return files.flatMap(({ path, before, after }) => {
    const newLines = after.split("\n");
    return before.split("\n").flatMap((line, index): readonly Line[] => {
      const newLine = newLines[index] ?? "";
      if (newLine === line) return [];
      return [
        [
          `${path.padEnd(width)}  `,
          { text: line.trim(), tone: "faint" },
          ` → ${changedSuffix(line, newLine)}`,
        ],
      ];
    });
  });
}

/** The end of `newLine`, starting after the last colon or space before the first difference. */
function changedSuffix(oldLine: string, newLine: string): string {
  let commonLength = 0;
  while (commonLength < newLine.length && newLine[commonLength] === oldLine[commonLength]) {
    commonLength += 1;
  }
  const from =
    Math.max(newLine.lastIndexOf(":", commonLength), newLine.lastIndexOf(" ", commonLength)) + 1;
  return newLine.slice(from);
}

/**
 * The ids of the objects that run a higher version than some pod of a dependency, despite a
 * `lockstep` gate or an inferred edge. The example's versions move together, so any result fails the
 * demo.
 */
export function findVersionSkew(
  { objects }: StackStatus,
  edges: GraphDocument["edges"],
): readonly string[] {
  const byId = new Map(objects.map((each) => [each.id, each] as const));
  return edges
    .filter((edge) => (edge.gate === "lockstep" || isInferred(edge)) && !edge.informational)
    .filter(({ from, to }) => runsHigherVersion(byId.get(from), byId.get(to)))
    .map(({ from }) => from);
}

function runsHigherVersion(
  dependent: ObjectStatus | undefined,
  target: ObjectStatus | undefined,
): boolean {
  const highest = highestOf(versionsOf(dependent));
  const lowest = lowestOf(versionsOf(target));
  return (
    highest !== undefined && lowest !== undefined && compareVersions(highest, lowest, "full") > 0
  );
}

function versionsOf(object: ObjectStatus | undefined): readonly Version[] {
  return (object?.version.running ?? []).flatMap((text) => parseVersion(text) ?? []);
}

const SHOP_MINOR_AND_PATCH = /(?<=^\s*image: \S+:\d+\.)\d+\.\d+$/gm;
const ELASTIC_MINOR_AND_PATCH = /(?<=^\s*version: \d+\.)\d+\.\d+$/gm;

/** Raises each version in a file of the example to the next minor version. */
export function raiseVersions(path: string, text: string): string {
  if (path.startsWith("shop/")) return text.replaceAll(SHOP_MINOR_AND_PATCH, nextMinor);
  if (path.startsWith("elastic/")) return text.replaceAll(ELASTIC_MINOR_AND_PATCH, nextMinor);
  return text;
}

/** Raises the `minor.patch` part of a version: `4.1` becomes `5.0`. */
function nextMinor(minorAndPatch: string): string {
  return `${Number.parseInt(minorAndPatch, 10) + 1}.0`;
}
