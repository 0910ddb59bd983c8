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
for (const talk of positionals.flatMap(talksIn)) {
  await record(talk);
}

/**
 * The transcripts that an argument selects: `reads` is a whole topic, and `reads/get` one
 * transcript.
 */
function talksIn(written: string): readonly TranscriptFile[] {
  const [theme = "", name] = written.split("/");
  return transcriptsAbout(theme).filter((each) => name === undefined || each.name === name);
}

async function record({ name, path }: TranscriptFile): Promise<void> {
  const turns = parseTranscript(await readFile(path, "utf8"));
  const namespace = `talk-${name}`;
  const names = new Map([["fake", "NODE"]]);
  const said = new Map<string, readonly (readonly string[])[]>();
  const ended = parseTranscript(`$ kubectl delete namespace ${namespace} --ignore-not-found`);
  for (const program of findKubectls()) {
    const endpoints = { program, cluster, namespace, names };
    await runSession(ended, { ...endpoints, namespace: "default" });
    said.set(program.version, await runSession(turns, endpoints));
  }
  const recorded = turns.map((turn, at) =>
    turn.prompt === "%" ? turn : { ...turn, output: joinOutputs(said, at) },
  );
  await writeFile(path, renderTranscript(recorded));
  process.stdout.write(`${name}: ${turns.length} commands\n`);
}
