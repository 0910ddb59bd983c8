import { readFileSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  type EmbeddedCluster,
  startEmbeddedCluster,
} from "../../../simulator/src/embedded-cluster.ts";
import { suiteSize } from "../runner/soak.ts";
import { findKubectls, type KubectlProgram } from "./kubectl-programs.ts";
import { runSession } from "./session.ts";
import { outputFor, parseTranscript, renderTranscript, type Step } from "./transcript.ts";
import { type TranscriptFile, transcriptsAbout } from "./transcript-file.ts";

/**
 * Delays for the embedded cluster's controllers. They are short, but still keep the events in
 * order.
 */
const FAST_TIMINGS = {
  podStartMs: 50,
  podStopMs: 20,
  jobRunMs: 50,
  backOffMs: 200,
  provisionMs: 20,
};

/** Masks the name of the embedded cluster's node. */
const MASKED_NAMES = new Map([["embedded", "NODE"]]);

/** Only the newest kubectl by default, and also the oldest under `test:full`. */
const programs = findKubectls().slice(suiteSize({ sample: -1, soak: 0 }));

/**
 * Runs a topic's transcripts concurrently against the embedded cluster, with each kubectl. The
 * output must match what was recorded from a real cluster.
 */
export function testTranscripts(topic: string): void {
  const transcripts = transcriptsAbout(topic);
  describe.concurrent(`kubectl on ${topic}`, () => {
    for (const program of programs) {
      // oxlint-disable-next-line vitest/valid-title -- one for each program
      describe.concurrent(program.version, () => {
        defineTests(transcripts, program);
      });
    }
  });
}

function defineTests(transcripts: readonly TranscriptFile[], program: KubectlProgram): void {
  let cluster: EmbeddedCluster;
  const internalErrors: unknown[] = [];

  beforeAll(async () => {
    cluster = await startEmbeddedCluster({
      folder: undefined,
      listen: { host: "127.0.0.1", port: 0 },
      timings: FAST_TIMINGS,
      onInternalError: (error) => internalErrors.push(error),
    });
  });

  afterAll(async () => {
    await cluster.close();
    expect(internalErrors).toEqual([]);
  });

  test.each(transcripts)("$name", async ({ name, path }) => {
    const steps = parseTranscript(readFileSync(path, "utf8"));
    // The recorded output contains the namespace, so its prefix `talk-` is fixed.
    const targets = { program, cluster, namespace: `talk-${name}`, names: MASKED_NAMES };
    const outputs = await runSession(steps, targets);
    const { version } = program;
    const actual = steps.map((step, index) => withOutput(step, outputs[index] ?? []));
    const expected = steps.map((step, index) =>
      withOutput(step, outputFor(step, { version, actual: outputs[index] ?? [] })),
    );
    expect(renderTranscript(actual)).toBe(renderTranscript(expected));
  });
}

/** The step with this output. The empty key means all kubectl versions. */
function withOutput(step: Step, lines: readonly string[]): Step {
  return { ...step, output: new Map([["", lines]]) };
}
