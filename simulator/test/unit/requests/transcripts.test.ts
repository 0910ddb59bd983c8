import { describe, expect, test } from "vitest";
import { openClusterContext } from "./cluster-context.ts";
import { readTranscripts, replayTranscript } from "./transcript.ts";

/**
 * The files in `transcripts/` were recorded from kube-apiserver 1.34. `>` starts a request, `<` its
 * response, and `!` a warning. A request has no response where the simulator differs on purpose.
 */
describe.each(readTranscripts())("matches kube-apiserver: $file", ({ transcripts }) => {
  const session = { context: openClusterContext(), savedValues: new Map<string, string>() };
  test.each(transcripts.map((transcript) => [transcript.title, transcript] as const))(
    "%s",
    (_, transcript) => {
      expect(replayTranscript(transcript, session)).toEqual(transcript.exchanges);
    },
  );
});
