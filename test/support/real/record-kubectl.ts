import { readFile, writeFile } from "node:fs/promises";
import { parseArgs } from "node:util";
import { readAddress } from "../cluster/read-address.ts";
import { findKubectls } from "../kubectl/kubectl-programs.ts";
import { runSession } from "../kubectl/session.ts";
import { joinOutputs, parseTranscript, renderTranscript } from "../kubectl/transcript.ts";
import { type TranscriptFile, transcriptsAbout } from "../kubectl/transcript-file.ts";

// Runs the transcripts in `simulator/test/fixtures/kubectl-transcripts` against a real cluster
// (`npm run testbed`) and records the output.

const { values, positionals } = parseArgs({
  options: { kubeconfig: { type: "string" } },
  allowPositionals: true,
});
const cluster = await readAddress(values.kubeconfig ?? "");
for (const transcript of positionals.flatMap(selectTranscripts)) {
  await record(transcript);
}

/**
 * The transcripts that an argument selects: `reads` is a whole topic, and `reads/get` one
 * transcript.
 */
function selectTranscripts(argument: string): readonly TranscriptFile[] {
  const [topic = "", name] = argument.split("/");
  return transcriptsAbout(topic).filter((each) => name === undefined || each.name === name);
}

async function record({ name, path }: TranscriptFile): Promise<void> {
  const steps = parseTranscript(await readFile(path, "utf8"));
  const namespace = `talk-${name}`;
  // The recorded output shows the Node `fake` as `NODE`.
  const names = new Map([["fake", "NODE"]]);
  const outputsByVersion = new Map<string, readonly (readonly string[])[]>();
  const cleanupSteps = parseTranscript(
    `$ kubectl delete namespace ${namespace} --ignore-not-found`,
  );
  for (const program of findKubectls()) {
    const targets = { program, cluster, namespace, names };
    await runSession(cleanupSteps, { ...targets, namespace: "default" });
    outputsByVersion.set(program.version, await runSession(steps, targets));
  }
  // A `%` step has handwritten output, which is kept.
  const recorded = steps.map((step, index) =>
    step.prompt === "%" ? step : { ...step, output: joinOutputs(outputsByVersion, index) },
  );
  await writeFile(path, renderTranscript(recorded));
  process.stdout.write(`${name}: ${steps.length} commands\n`);
}
