import { type Playing, tellUntil } from "./playing.ts";

const BEFORE = [
  "The agent starts on an empty cluster. The repository contains two small applications; an arrow means “depends on”:",
];

const ORDER = [
  ["web → api → db                       by the annotation lockstep.dev/after"],
  ["APM Server → Kibana → Elasticsearch  by their reference fields"],
];

const WATCH = [
  "Watch the order. An object is applied only once its dependencies are running; each “waits” line shows what it waits for, and why.",
];

const AFTER = [
  "The two applications rolled out independently, each in the order of its own dependencies.",
];

/** Act 1: the agent meets an empty cluster. */
export async function playInstall(playing: Playing): Promise<undefined> {
  const { agent, narrator } = playing;
  await narrator.say(BEFORE);
  narrator.show(ORDER);
  await narrator.say(WATCH);
  narrator.mark();
  agent.start();
  await tellUntil(playing, undefined, ({ inSync }) => inSync);
  await narrator.say(AFTER);
  return undefined;
}
