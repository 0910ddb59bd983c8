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

/** Short delays that still keep the events in order. */
const FAST = { podStartMs: 50, podStopMs: 20, jobRunMs: 50, backOffMs: 200, provisionMs: 20 };

const NAMES = new Map([["embedded", "NODE"]]);

const programs = findKubectls().slice(suiteSize({ sample: -1, soak: 0 }));

/**
 * Runs a topic's transcripts concurrently against the embedded cluster, with each kubectl. The
 * output must match what was recorded from a real cluster.
 */
export function testTranscripts(theme: string): void {
  const talks = transcriptsAbout(theme);
  describe.concurrent(`kubectl on ${theme}`, () => {
    for (const program of programs) {
      // oxlint-disable-next-line vitest/valid-title -- one for each program
      describe.concurrent(program.version, () => {
        holdAll(talks, program);
      });
    }
  });
}

function holdAll(talks: readonly TranscriptFile[], program: KubectlProgram): void {
  let cluster: EmbeddedCluster;
  const defects: unknown[] = [];

  beforeAll(async () => {
    cluster = await startEmbeddedCluster({
      folder: undefined,
      listen: { host: "127.0.0.1", port: 0 },
      pace: FAST,
      onInternalError: (error) => defects.push(error),
    });
  });

  afterAll(async () => {
    await cluster.close();
    expect(defects).toEqual([]);
  });

  test.each(talks)("$name", async ({ name, path }) => {
    const turns = parseTranscript(readFileSync(path, "utf8"));
    const parties = { program, cluster, namespace: `talk-${name}`, names: NAMES };
    const said = await runSession(turns, parties);
    const { version } = program;
    const heard = turns.map((turn, at) => withOutput(turn, said[at] ?? []));
    const expected = turns.map((turn, at) =>
      withOutput(turn, outputFor(turn, { version, heard: said[at] ?? [] })),
    );
    expect(renderTranscript(heard)).toBe(renderTranscript(expected));
  });
}

function withOutput(turn: Step, lines: readonly string[]): Step {
  return { ...turn, output: new Map([["", lines]]) };
}
