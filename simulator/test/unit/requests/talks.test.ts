import { describe, expect, test } from "vitest";
import { openWorld } from "./open-world.ts";
import { readTalks, sayTalk } from "./talk.ts";

/**
 * The transcripts in `talks/` were recorded from kube-apiserver 1.34. `>` starts a request, `<` its
 * response, and `!` a warning. A request has no response where the simulator differs on purpose.
 */
describe.each(readTalks())("matches kube-apiserver: $file", ({ talks }) => {
  const place = { world: openWorld(), kept: new Map<string, string>() };
  test.each(talks.map((talk) => [talk.title, talk] as const))("%s", (_, talk) => {
    expect(sayTalk(talk, place)).toEqual(talk.turns);
  });
});
