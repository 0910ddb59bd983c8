import { describeGraph, type GraphDocument } from "../../core/graph/describe-graph.ts";
import { changedLines } from "./changed-lines.ts";
import { findAhead } from "./find-ahead.ts";
import { type Playing, tellUntil } from "./playing.ts";
import { raiseVersions } from "./raise-versions.ts";

const MESSAGE = "Upgrade every component";

const BEFORE = [
  "One commit upgrades every component. If all were applied at once, the new web would run against the old db.",
  "Watch the order. Each object waits for the version that the pods of its dependency actually run, not just the version in its spec.",
];

/** Act 2: everything gets a new version in one commit. */
export async function playUpgrade(playing: Playing): Promise<string | undefined> {
  const { stage, narrator, repository, feed } = playing;
  await narrator.say(BEFORE);
  const edges = edgesOf(playing);
  const ahead = new Set<string>();
  let looks = 0;
  const stop = feed.follow((status) => {
    looks += 1;
    for (const id of findAhead(status, edges)) ahead.add(id);
  });
  const before = feed.current();
  const { commit, changes } = await stage.commitEdit({
    repository,
    message: MESSAGE,
    edit: raiseVersions,
  });
  narrator.mark();
  narrator.command(`git commit -am "${MESSAGE}"`);
  narrator.show(changedLines(changes));
  await tellUntil(playing, before, ({ inSync, revision }) => inSync && revision === commit);
  stop();
  if (ahead.size > 0) return `${[...ahead].join(", ")} ran a newer version than its dependency`;
  await narrator.say([
    `In ${looks} checks of the running versions, no object was ahead of its dependencies. A downgrade runs in the reverse order.`,
  ]);
  return undefined;
}

function edgesOf({ stack }: Playing): GraphDocument["edges"] {
  return stack.desired === undefined ? [] : describeGraph(stack.desired.graph).edges;
}
